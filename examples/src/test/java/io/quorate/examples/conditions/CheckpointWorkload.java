package io.quorate.examples.conditions;

import io.quorate.core.Environment;
import io.quorate.core.NodeId;
import io.quorate.replication.checkpoint.CheckpointInfo;
import io.quorate.replication.checkpoint.CheckpointOptions;
import io.quorate.replication.checkpoint.CheckpointStore;
import io.quorate.replication.checkpoint.SaveProgress;
import io.quorate.replication.checkpoint.ShardSource;
import java.io.ByteArrayOutputStream;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.function.Function;

/** The last member saves checkpoints, and waits for a copy on one of its peers. */
final class CheckpointWorkload extends Workload implements Workload.Bulk, Workload.Filling {
  private static final String SHARD = "weights";
  private static final int ITEM_BYTES = 2_000_000;
  private static final int TRANSFER_BYTES = 32_000_000;

  /** The size of each checkpoint whose save has begun, by step. */
  private final List<Integer> sizes = new ArrayList<>();

  private final Map<Integer, CheckpointInfo> pinned = new TreeMap<>();
  private Function<NodeId, CheckpointStore> stores;
  private long acknowledgedStep = -1;

  CheckpointWorkload(Cluster cluster) {
    super(cluster);
  }

  @Override
  void start() {
    stores = cluster.start(cluster.members(), this::open);
  }

  private CheckpointStore open(Environment node) {
    List<NodeId> peers = cluster.members().stream().filter(id -> !id.equals(node.self())).toList();
    return CheckpointStore.open(
        node, CheckpointOptions.in("checkpoints").withPeers(peers, peers.isEmpty() ? 1 : 2));
  }

  /** A copy is offered, sent and committed. */
  @Override
  Optional<Cost> cost() {
    return Optional.of(Cost.trips(0, 3));
  }

  @Override
  CompletableFuture<?> operate(int number) {
    CheckpointStore store = saver();
    return save(10_000).thenCompose(saved -> store.collect());
  }

  @Override
  void verify() {
    for (NodeId node : cluster.members()) {
      CheckpointStore store = stores.apply(node);
      Optional<CheckpointInfo> latest = cluster.retry("latest on " + node, () -> store.latest());
      long step = latest.map(CheckpointInfo::step).orElse(-1L);
      cluster.requireSafe(
          step >= acknowledgedStep, node + " finds step " + step + ", not " + acknowledgedStep);
      latest.ifPresent(checkpoint -> verifyContent(store, checkpoint));
    }
    pinned.values().forEach(checkpoint -> verifyContent(saver(), checkpoint));
  }

  @Override
  public Transfer beginTransfer() {
    // A checkpoint goes to every peer, so the link of the saver carries it once for each.
    int members = cluster.members().size();
    CompletableFuture<Boolean> everywhere = new CompletableFuture<>();
    SaveProgress progress =
        new SaveProgress() {
          @Override
          public void copied(NodeId peer, int copies) {
            if (copies == members) {
              everywhere.complete(true);
            }
          }
        };
    CompletableFuture<Boolean> copied =
        save(TRANSFER_BYTES, progress).thenCompose(saved -> everywhere);
    return new Transfer((members - 1L) * TRANSFER_BYTES, () -> copied);
  }

  @Override
  public int itemBytes() {
    return ITEM_BYTES;
  }

  /** At a higher rate, the option maxSavesInFlight would refuse saves before the link is full. */
  @Override
  public double capacity() {
    return 0.4;
  }

  /** Pins the item, since the store would otherwise delete old checkpoints to make room. */
  @Override
  public CompletableFuture<?> store(int item) {
    return save(ITEM_BYTES)
        .thenCompose(saved -> saver().pin(saved.id()).thenRun(() -> pinned.put(item, saved)));
  }

  @Override
  public void deleteNineTenths(int count) {
    for (int item = 0; item < count; item++) {
      if (item % 10 != 0) {
        CheckpointInfo checkpoint = pinned.remove(item);
        cluster.retry("unpinning on a full disk", () -> saver().unpin(checkpoint.id()));
      }
    }
    cluster.retry("collecting on a full disk", () -> saver().collect());
  }

  private CheckpointStore saver() {
    return stores.apply(cluster.lastMember());
  }

  private CompletableFuture<CheckpointInfo> save(int size) {
    return save(size, SaveProgress.NONE);
  }

  private CompletableFuture<CheckpointInfo> save(int size, SaveProgress progress) {
    int step = sizes.size();
    sizes.add(size);
    Map<String, ShardSource> shards = Map.of(SHARD, ShardSource.of(payload(step, size)));
    return saver()
        .save(step, Map.of(), shards, progress)
        .thenApply(saved -> {
          acknowledgedStep = step;
          return saved;
        });
  }

  private void verifyContent(CheckpointStore store, CheckpointInfo checkpoint) {
    int step = Math.toIntExact(checkpoint.step());
    ByteArrayOutputStream content = new ByteArrayOutputStream();
    Optional<Throwable> failure = cluster.failureOf(store.read(checkpoint, SHARD, content));
    cluster.requireSafe(
        failure.isEmpty() && Arrays.equals(content.toByteArray(), payload(step, sizes.get(step))),
        "the checkpoint of step " + step + " is lost or wrong: " + failure);
  }
}
