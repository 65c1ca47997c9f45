package io.quorate.examples.conditions;

import io.quorate.core.Environment;
import io.quorate.core.NodeId;
import io.quorate.core.codec.Codec;
import io.quorate.replication.quorum.Placement;
import io.quorate.replication.quorum.QuorumOptions;
import io.quorate.replication.quorum.QuorumStore;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.function.Function;

/** Uses a {@link QuorumStore} with three replicas. Hints and repair are its bulk transfer. */
final class QuorumStoreWorkload extends KeyValueWorkload
    implements Workload.Bulk, Workload.Reversible {
  private Function<NodeId, CompletableFuture<QuorumStore<String, byte[]>>> stores;

  QuorumStoreWorkload(Cluster cluster) {
    super(cluster);
  }

  @Override
  void start() {
    stores = cluster.start(cluster.members(), this::open);
  }

  private CompletableFuture<QuorumStore<String, byte[]>> open(Environment environment) {
    Placement placement = Placement.everywhere(1, cluster.members());
    return QuorumStore.open(
        environment, placement, Codec.STRING, Codec.BYTES, QuorumOptions.in("data"));
  }

  /** A write reads the tags first, and a read may have to write its result back. */
  @Override
  Optional<Cost> cost() {
    return Optional.of(Cost.trips(0, 4));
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
    int keys = ledger.keys().size();
    cluster.restart(cluster.lastMember());
    QuorumStore<String, byte[]> replica = cluster.await(stores.apply(cluster.lastMember()));
    return new Transfer(bytes, () -> replica.status().thenApply(status -> status.keys() >= keys));
  }

  @Override
  public void goBack(Runnable work) {
    QuorumStore<String, byte[]> store = cluster.await(stores.apply(cluster.victim()));
    restoreOlderBackup(store::backup, work, store::restore);
  }
}
