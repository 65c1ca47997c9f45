package io.quorate.examples.conditions;

import io.quorate.core.Environment;
import io.quorate.core.NodeId;
import io.quorate.core.codec.Codec;
import io.quorate.replication.eventual.EventualOptions;
import io.quorate.replication.eventual.EventualStore;
import java.time.Duration;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.function.Function;

/** Uses an {@link EventualStore} on all members. Anti-entropy is its bulk transfer. */
final class EventualStoreWorkload extends KeyValueWorkload
    implements Workload.Bulk, Workload.Reversible {
  private Function<NodeId, CompletableFuture<EventualStore<String, byte[]>>> stores;

  EventualStoreWorkload(Cluster cluster) {
    super(cluster);
  }

  @Override
  void start() {
    stores = cluster.start(cluster.members(), this::open);
  }

  private CompletableFuture<EventualStore<String, byte[]>> open(Environment environment) {
    return EventualStore.open(
        environment, cluster.members(), Codec.STRING, Codec.BYTES, EventualOptions.in("data"));
  }

  @Override
  Optional<Cost> cost() {
    return Optional.of(Cost.trips(0, 0));
  }

  /** Each member has its own keys, since only the writes through one node keep their order. */
  @Override
  String key(NodeId caller, int number) {
    return caller + "-" + number % 2;
  }

  @Override
  void settle() {
    cluster.run(Duration.ofSeconds(30));
  }

  @Override
  CompletableFuture<?> put(NodeId node, String key, byte[] value) {
    return stores.apply(node).thenCompose(store -> store.put(key, value));
  }

  @Override
  CompletableFuture<Optional<byte[]>> get(NodeId node, String key) {
    return stores.apply(node).thenCompose(store -> store.get(key)).thenApply(item -> item.value());
  }

  @Override
  CompletableFuture<?> delete(NodeId node, String key) {
    return stores.apply(node).thenCompose(store -> store.delete(key));
  }

  @Override
  public Transfer beginTransfer() {
    long bytes = storeWithoutLastMember();
    // Local writes outrun the link. Otherwise the other member would share it with the transfer.
    settle();
    int keys = ledger.keys().size();
    cluster.restart(cluster.lastMember());
    EventualStore<String, byte[]> replica = cluster.await(stores.apply(cluster.lastMember()));
    return new Transfer(bytes, () -> replica.count().thenApply(count -> count >= keys));
  }

  @Override
  public void goBack(Runnable work) {
    EventualStore<String, byte[]> store = cluster.await(stores.apply(cluster.victim()));
    restoreOlderBackup(store::backup, work, store::restore);
  }
}
