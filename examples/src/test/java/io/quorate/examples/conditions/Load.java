package io.quorate.examples.conditions;

import io.quorate.core.NodeId;
import io.quorate.core.sim.SimNode;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.function.Supplier;
import java.util.stream.Stream;

/**
 * Stores large items at a steady rate, without waiting for their answers. The links of each node
 * carry {@link Workload.Storing#capacity} items a second to two other nodes. A component that
 * stores no large items does its ordinary work beside a {@link Neighbour} that does.
 */
final class Load {
  /** The first items may create topics, and are stored one by one. */
  private static final int FIRST_ITEMS = 10;

  private static final long UNLIMITED_BITS = 100_000_000_000L;

  private final Cluster cluster;
  private final Workload workload;
  private final Workload.Storing storing;
  private final double capacity;
  private final Supplier<CompletableFuture<?>> ordinary;
  private int nextItem;

  /** The latest ordinary operation beside a neighbour. */
  private CompletableFuture<?> operation = CompletableFuture.completedFuture(null);

  /** The calls that were begun in one phase. */
  private record Calls(List<CompletableFuture<?>> items, List<CompletableFuture<?>> operations) {}

  Load(Workload workload, Supplier<CompletableFuture<?>> ordinary) {
    this.cluster = workload.cluster;
    this.workload = workload;
    this.ordinary = ordinary;
    cluster.fault();
    this.storing = workload instanceof Workload.Storing own ? own : new Neighbour(cluster);
    this.capacity = storing.capacity();
    while (nextItem < FIRST_ITEMS) {
      int item = nextItem++;
      cluster.retry("an item", () -> storing.store(item));
    }
    cluster.sim().network().bandwidth((long) (capacity * 2 * storing.itemBytes() * Byte.SIZE));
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
    Calls calls = run(3, 60);
    long done = successes(calls.items());
    cluster.require(
        Check.PROGRESS,
        done >= 0.7 * capacity * 60,
        "an overload lets " + done + " of " + capacity * 60 + " possible items succeed");
    if (storing != workload) {
      long worked = successes(calls.operations());
      int begun = calls.operations().size();
      cluster.require(
          Check.PROGRESS,
          worked >= 0.7 * begun,
          "beside an overload, " + worked + " of " + begun + " operations succeed");
    }
    run(0.5, 5);
    requireNormal(run(0.5, 10));
    cluster.require(Check.PROGRESS, workload.term() == term, "the overload has caused an election");
  }

  /** The bytes of all items that were begun. */
  long bytes() {
    return (long) nextItem * storing.itemBytes();
  }

  private static long successes(List<CompletableFuture<?>> calls) {
    return calls.stream().filter(call -> call.isDone() && !call.isCompletedExceptionally()).count();
  }

  private Calls run(double share, int seconds) {
    Calls calls = new Calls(new ArrayList<>(), new ArrayList<>());
    for (int i = 0; i < share * capacity * seconds; i++) {
      int item = nextItem++;
      calls.items().add(cluster.begin(() -> storing.store(item)));
      if (storing != workload && operation.isDone()) {
        operation = cluster.begin(ordinary::get);
        calls.operations().add(operation);
      }
      cluster.run(Duration.ofNanos((long) (1e9 / (share * capacity))));
    }
    return calls;
  }

  private void requireNormal(Calls calls) {
    cluster.run(Duration.ofSeconds(2));
    long late = calls.items().stream().filter(call -> !call.isDone()).count();
    cluster.sim().network().bandwidth(UNLIMITED_BITS);
    List<Throwable> failures =
        Stream.concat(calls.items().stream(), calls.operations().stream())
            .flatMap(call -> cluster.failureOf(call).stream())
            .toList();
    cluster.require(Check.PROGRESS, late == 0, late + " items still wait");
    cluster.require(
        Check.PROGRESS,
        failures.isEmpty(),
        failures.size() + " calls fail 5 s after the trouble: " + failures.stream().findFirst());
  }
}
