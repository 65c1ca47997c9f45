package io.quorate.examples.conditions;

import io.quorate.consensus.coordination.Coordination;
import io.quorate.consensus.coordination.SharedLimit;
import io.quorate.consensus.raft.Raft;
import io.quorate.core.Environment;
import io.quorate.core.NodeId;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.function.Function;

/** All members take as many permits of a {@link SharedLimit} as they can get. */
final class LimitWorkload extends Workload implements Workload.Reversible {
  private static final long PERMITS = 60;
  private static final long RAISED_PERMITS = 600;
  private static final Duration PERIOD = Duration.ofSeconds(5);

  /** The period in global time, less the tolerated error of the clocks. */
  private static final long WINDOW_NANOS = PERIOD.toNanos() / 100 * 97;

  /** The times of the grants within the last window. */
  private final Deque<Long> grantNanos = new ArrayDeque<>();

  private Function<NodeId, Member> members;
  private long permitsInForce = PERMITS;

  private record Member(Coordination shared, SharedLimit limit) {}

  LimitWorkload(Cluster cluster) {
    super(cluster);
  }

  @Override
  void start() {
    members = cluster.start(cluster.members(), this::open);
  }

  private Member open(Environment environment) {
    Coordination shared = Coordination.open(Raft.open(environment), cluster.members());
    return new Member(shared, shared.limit("provider", PERMITS, PERIOD));
  }

  @Override
  Optional<Cost> cost() {
    return Optional.empty();
  }

  @Override
  long term() {
    return members.apply(cluster.victim()).shared().node().status().term();
  }

  @Override
  CompletableFuture<?> operate(int number) {
    return cluster.when("permit", () -> takeAll() > 0, PERIOD.multipliedBy(3));
  }

  /** Demand for three more periods stays within the limit. Each grant is checked at once. */
  @Override
  void verify() {
    long granted = 0;
    for (int i = 0; i < 150; i++) {
      granted += takeAll();
      cluster.run(PERIOD.dividedBy(50));
    }
    if (granted < PERMITS) {
      throw new StalledException("three periods yield only " + granted + " permits");
    }
  }

  @Override
  public void goBack(Runnable work) {
    permitsInForce = RAISED_PERMITS;
    Map<NodeId, SharedLimit> raised = new TreeMap<>();
    for (NodeId node : cluster.members()) {
      raised.put(node, members.apply(node).shared().limit("provider", RAISED_PERMITS, PERIOD));
    }
    work.run();
    raised.forEach((node, limit) ->
        cluster.sim().node(node).environment().callbackExecutor().execute(limit::close));
    // A lower limit is observed after a period, once the group has heard of it.
    cluster.run(PERIOD.multipliedBy(3));
    permitsInForce = PERMITS;
  }

  private long takeAll() {
    long taken = 0;
    for (NodeId node : cluster.callers()) {
      while (taken <= permitsInForce && members.apply(node).limit().tryAcquire()) {
        taken++;
        granted();
      }
    }
    return taken;
  }

  private void granted() {
    long nowNanos = cluster.sim().nowNanos();
    grantNanos.addLast(nowNanos);
    while (nowNanos - grantNanos.getFirst() >= WINDOW_NANOS) {
      grantNanos.removeFirst();
    }
    cluster.requireSafe(
        grantNanos.size() <= permitsInForce, "a period has more permits than " + permitsInForce);
  }
}
