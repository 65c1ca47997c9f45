package io.quorate.examples.conditions;

import io.quorate.core.Environment;
import io.quorate.core.NodeId;
import io.quorate.core.codec.Codec;
import io.quorate.replication.quorum.Consistency;
import io.quorate.replication.quorum.Placement;
import io.quorate.replication.quorum.QuorumOptions;
import io.quorate.replication.quorum.QuorumStore;
import io.quorate.replication.quorum.WriteOptions;
import java.time.Duration;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.function.Function;

/** Uses a {@link QuorumStore} with three replicas. Hints and repair are its bulk transfer. */
final class QuorumStoreWorkload extends KeyValueWorkload
    implements Workload.Bulk, Workload.Reversible {
  private static final int HINTS = 20;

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

  @Override
  void probe(Condition condition) {
    switch (condition) {
      case FAR -> deliverHints(Duration.ZERO);
      case SLOW_DISK -> deliverHints(Duration.ofSeconds(20));
      case PAUSES -> writeExpiringValuesAfterPauses();
      default -> {}
    }
  }

  /** The last member misses 2 MB, and its disk hangs for {@code stall} after its return. */
  private void deliverHints(Duration stall) {
    NodeId absent = cluster.lastMember();
    QuorumStore<String, byte[]> writer = cluster.await(stores.apply(cluster.members().get(1)));
    cluster.stop(absent);
    for (int i = 0; i < HINTS; i++) {
      String key = "missed-" + i;
      cluster.retry("a write with one member down", () -> writer.put(key, payload(0, itemBytes())));
    }
    cluster.run(Duration.ofSeconds(5));
    cluster.restart(absent);
    cluster.await(stores.apply(absent));
    long before = cluster.sim().network().sentBytes();
    cluster.stallDisk(absent, stall);
    cluster.run(stall);
    long bytes = cluster.sim().network().sentBytes() - before;
    cluster.require(
        Check.BOUNDS,
        bytes <= 2L * HINTS * itemBytes(),
        bytes + " bytes wait for a disk that hangs");
    cluster.run(Duration.ofMinutes(1));
    int left = cluster.await(writer.status()).hints();
    cluster.require(Check.PROGRESS, left == 0, left + " hints remain after a minute");
  }

  /** After a short pause, overdue questions leave at once. A long pause then ages their answers. */
  private void writeExpiringValuesAfterPauses() {
    QuorumStore<String, byte[]> paused = cluster.await(stores.apply(cluster.victim()));
    WriteOptions expiring = WriteOptions.at(Consistency.ONE).withTimeToLive(Duration.ofSeconds(20));
    for (int seconds = 5; seconds < 10; seconds++) {
      String key = "session-" + seconds;
      cluster.run(Duration.ofSeconds(seconds));
      cluster.pause(cluster.victim(), Duration.ofSeconds(2));
      cluster.run(Duration.ofSeconds(2).plusNanos(190_000));
      cluster.pause(cluster.victim(), Duration.ofSeconds(30));
      cluster.run(Duration.ofSeconds(30).plusNanos(100_000));
      cluster.retry("a write after a pause", () -> paused.put(key, new byte[1], expiring));
      cluster.run(Duration.ofSeconds(10));
      Optional<byte[]> found = cluster.retry("a read", () -> get(cluster.victim(), key));
      cluster.requireSafe(found.isPresent(), "a value with 20 s to live has expired within 10 s");
    }
  }
}
