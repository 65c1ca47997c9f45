package io.quorate.examples.conditions;

import io.quorate.consensus.raft.Raft;
import io.quorate.consensus.store.ConsistentStore;
import io.quorate.consensus.store.StoreOptions;
import io.quorate.core.Environment;
import io.quorate.core.NodeId;
import io.quorate.core.codec.Codec;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.function.Function;

/** Uses a {@link ConsistentStore} on its members. The bulk transfer is a follower's catch-up. */
class ConsistentStoreWorkload extends KeyValueWorkload
    implements Workload.Bulk, Workload.Reversible {
  private final StoreOptions options;
  private Function<NodeId, ConsistentStore<String, byte[]>> stores;

  ConsistentStoreWorkload(Cluster cluster, boolean onDisk) {
    super(cluster);
    options = StoreOptions.defaults().withOnDisk(onDisk);
  }

  @Override
  void start() {
    stores = cluster.start(cluster.members(), this::open);
  }

  private ConsistentStore<String, byte[]> open(Environment environment) {
    return ConsistentStore.open(
        Raft.open(environment), "data", cluster.members(), Codec.STRING, Codec.BYTES, options);
  }

  /** A write and a read each go to the leader, and from there to a majority. */
  @Override
  Optional<Cost> cost() {
    return Optional.of(Cost.trips(0, 4));
  }

  @Override
  CompletableFuture<?> put(NodeId node, String key, byte[] value) {
    return stores.apply(node).put(key, value);
  }

  @Override
  CompletableFuture<Optional<byte[]>> get(NodeId node, String key) {
    return stores.apply(node).get(key).thenApply(found -> found.map(item -> item.value()));
  }

  @Override
  CompletableFuture<?> delete(NodeId node, String key) {
    return stores.apply(node).delete(key);
  }

  @Override
  public Transfer beginTransfer() {
    long bytes = storeWithoutLastMember();
    for (NodeId node : cluster.callers()) {
      cluster.retry("a snapshot", () -> stores.apply(node).node().snapshot());
    }
    long index = appliedIndex(cluster.victim());
    NodeId follower = cluster.lastMember();
    cluster.restart(follower);
    return new Transfer(
        bytes, () -> CompletableFuture.completedFuture(appliedIndex(follower) >= index));
  }

  @Override
  public void goBack(Runnable work) {
    ConsistentStore<String, byte[]> store = stores.apply(cluster.victim());
    restoreOlderBackup(store::backup, work, store::restore);
  }

  @Override
  long term() {
    return stores.apply(cluster.victim()).node().status().term();
  }

  private long appliedIndex(NodeId node) {
    return stores.apply(node).node().status().appliedIndex();
  }
}
