package io.quorate.examples.conditions;

import io.quorate.core.NodeId;
import io.quorate.core.sim.SimNode;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;

/**
 * Stores large items at a steady rate, without waiting for their answers. The links of each node
 * carry {@link #CAPACITY} items a second to two other nodes.
 */
final class Load {
  private static final int CAPACITY = 8;

  /** The first items may create topics, and are stored one by one. */
  private static final int FIRST_ITEMS = 10;

  private static final long UNLIMITED_BITS = 100_000_000_000L;

  private final Cluster cluster;
  private final Workload workload;
  private final Workload.Filling filling;
  private int nextItem;

  Load(Workload workload) {
    this.cluster = workload.cluster;
    this.workload = workload;
    this.filling = (Workload.Filling) workload;
    cluster.fault();
    while (nextItem < FIRST_ITEMS) {
      int item = nextItem++;
      cluster.retry("an item", () -> filling.store(item));
    }
    cluster.sim().network().bandwidth(CAPACITY * 2L * filling.itemBytes() * Byte.SIZE);
  }

  /** Runs at 80 % of the capacity. Errors must end within 5 s of a stall of all links. */
  void busy() {
    run(0.8, 10);
    List<NodeId> nodes = cluster.sim().nodes().stream().map(SimNode::id).toList();
    for (NodeId from : nodes) {
      for (NodeId to : nodes) {
        if (!from.equals(to)) {
          cluster.sim().network().clog(from, to, Duration.ofSeconds(1));
        }
      }
    }
    run(0.8, 6);
    requireNormal(run(0.8, 15));
  }

  /** Runs at three times the capacity, which must stay in use, and then at half of it. */
  void overloaded() {
    long term = workload.term();
    List<CompletableFuture<?>> calls = run(3, 60);
    long done =
        calls.stream().filter(call -> call.isDone() && !call.isCompletedExceptionally()).count();
    cluster.require(
        Check.PROGRESS,
        done >= 0.7 * CAPACITY * 60,
        "an overload lets " + done + " of " + CAPACITY * 60 + " possible items succeed");
    run(0.5, 5);
    requireNormal(run(0.5, 10));
    cluster.require(Check.PROGRESS, workload.term() == term, "the overload has caused an election");
  }

  /** The bytes of all items that were begun. */
  long bytes() {
    return (long) nextItem * filling.itemBytes();
  }

  private List<CompletableFuture<?>> run(double share, int seconds) {
    List<CompletableFuture<?>> calls = new ArrayList<>();
    for (int i = 0; i < share * CAPACITY * seconds; i++) {
      int item = nextItem++;
      calls.add(cluster.begin(() -> filling.store(item)));
      cluster.run(Duration.ofNanos((long) (1e9 / (share * CAPACITY))));
    }
    return calls;
  }

  private void requireNormal(List<CompletableFuture<?>> calls) {
    cluster.run(Duration.ofSeconds(2));
    long late = calls.stream().filter(call -> !call.isDone()).count();
    cluster.sim().network().bandwidth(UNLIMITED_BITS);
    List<Throwable> failures =
        calls.stream().flatMap(call -> cluster.failureOf(call).stream()).toList();
    cluster.require(Check.PROGRESS, late == 0, late + " items still wait");
    cluster.require(
        Check.PROGRESS,
        failures.isEmpty(),
        failures.size() + " items fail 5 s after the trouble: " + failures.stream().findFirst());
  }
}
