package io.quorate.core.flow;

import io.quorate.core.Environment;
import io.quorate.core.NodeId;
import java.util.HashMap;
import java.util.Map;
import java.util.OptionalLong;
import java.util.function.LongSupplier;

/**
 * The shortest recent round trip of a node's control requests to each peer. A transfer that starts
 * behind a queue cannot measure its distance itself. Thread-safe.
 *
 * <p>Training, model downloads and hints start from this time. The catch-up of a Raft log does not,
 * since it must pass a standing queue. Nor do checkpoint copies and repairs, whose round trips
 * include a disk.
 */
public final class RoundTripHistory {
  /** A round trip counts for one or two periods, since the path may become longer. */
  private static final long PERIOD_NANOS = 60_000_000_000L;

  private final LongSupplier clock;
  private Map<NodeId, Long> shortest = new HashMap<>();
  private Map<NodeId, Long> formerShortest = new HashMap<>();
  private long periodStartNanos;

  RoundTripHistory(LongSupplier clock) {
    this.clock = clock;
    this.periodStartNanos = clock.getAsLong();
  }

  /** The history of the node. */
  public static RoundTripHistory of(Environment environment) {
    return environment.shared(
        RoundTripHistory.class, () -> new RoundTripHistory(environment.clock()::monotonicNanos));
  }

  /** Records a round trip; returns the shortest recent one, which may be this one. */
  public synchronized long add(NodeId peer, long roundTripNanos) {
    long periods = (clock.getAsLong() - periodStartNanos) / PERIOD_NANOS;
    if (periods > 0) {
      formerShortest = periods == 1 ? shortest : new HashMap<>();
      shortest = new HashMap<>();
      periodStartNanos += periods * PERIOD_NANOS;
    }
    long nanos = shortest.merge(peer, roundTripNanos, Math::min);
    return Math.min(nanos, formerShortest.getOrDefault(peer, nanos));
  }

  /** The shortest recent round trip, without recording one. */
  synchronized OptionalLong shortest(NodeId peer) {
    long nanos = add(peer, Long.MAX_VALUE);
    return nanos == Long.MAX_VALUE ? OptionalLong.empty() : OptionalLong.of(nanos);
  }

  /** Drops the round trips of a peer that may have moved. */
  synchronized void remove(NodeId peer) {
    shortest.remove(peer);
    formerShortest.remove(peer);
  }
}
