package io.quorate.consensus.topic;

import io.quorate.core.Clock;
import io.quorate.core.pubsub.broker.protocol.BrokerCommand;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;

/**
 * Supplies the wall time to a group with delayed messages. Log time stands still without a leader,
 * so each new leader logs the wall time, and repeats this every five minutes and whenever its own
 * clock is set. The time is the median of the members' clocks: with three members, one wrong clock
 * has no effect.
 *
 * <p>Owned by one loop.
 */
final class GroupClock {
  private static final long INTERVAL_NANOS = TimeUnit.MINUTES.toNanos(5);
  private static final long RETRY_NANOS = TimeUnit.SECONDS.toNanos(1);

  /** A smaller change of the wall clock is left to the next regular entry. */
  private static final long STEP_MILLIS = 100;

  /** A greater difference between the two middle clocks means that one of them is wrong. */
  private static final long DOUBT_MILLIS = 2_000;

  /** The interval while other clocks may be set as well, or a missing clock would decide. */
  private static final long SOON_NANOS = TimeUnit.SECONDS.toNanos(5);

  /** An entry that takes longer is repeated soon. */
  private static final long SLOW_NANOS = TimeUnit.MILLISECONDS.toNanos(100);

  /** A member's clock and the log time are both rounded, and no message may be early. */
  private static final long ROUNDING_MILLIS = 2;

  private final RaftBroker broker;
  private final TopicFeatureGate featureGate;
  private long toldTerm = -1;
  private volatile long tellAgainNanos;

  /** The difference between the wall clock and the monotonic clock at the last entry. */
  private long toldOffsetMillis;

  GroupClock(RaftBroker broker, TopicFeatureGate featureGate) {
    this.broker = broker;
    this.featureGate = featureGate;
  }

  /** Records that this node leads in {@code term}. */
  void leads(long term, Clock clock) {
    long nowNanos = clock.monotonicNanos();
    long offsetMillis = clock.wallMillis() - TimeUnit.NANOSECONDS.toMillis(nowNanos);
    boolean stepped = term == toldTerm && Math.abs(offsetMillis - toldOffsetMillis) > STEP_MILLIS;
    if (term == toldTerm && !stepped && nowNanos - tellAgainNanos < 0) {
      return;
    }
    toldTerm = term;
    toldOffsetMillis = offsetMillis;
    tellAgainNanos = nowNanos + (stepped ? SOON_NANOS : INTERVAL_NANOS);
    featureGate
        .clocks()
        .thenCompose(clocks -> logInTime(clocks, clock))
        .whenComplete((exact, failure) -> {
          if (failure != null) {
            tellAgainNanos = nowNanos + RETRY_NANOS;
          } else if (!exact) {
            tellAgainNanos = nowNanos + SOON_NANOS;
          }
        });
  }

  /** Logs the present time. */
  CompletableFuture<?> tell() {
    return featureGate.clocks().thenCompose(this::log);
  }

  private CompletableFuture<?> log(List<Long> clocks) {
    return broker.submitNow(new BrokerCommand.Clock(median(clocks) - ROUNDING_MILLIS));
  }

  /**
   * Logs the time, and returns whether it can be relied on. If the entry has waited behind others,
   * all messages are late by that wait until the next entry.
   */
  private CompletableFuture<Boolean> logInTime(List<Long> clocks, Clock clock) {
    long beganNanos = clock.monotonicNanos();
    return log(clocks)
        .thenApply(
            done -> clock.monotonicNanos() - beganNanos <= SLOW_NANOS && !isDoubtful(clocks));
  }

  private static boolean isDoubtful(List<Long> clocks) {
    long later = clocks.stream().sorted().toList().get(clocks.size() / 2);
    return later - median(clocks) > DOUBT_MILLIS;
  }

  /** The median; the earlier of the two middle ones, since no message may be delivered early. */
  static long median(List<Long> clocks) {
    return clocks.stream().sorted().toList().get((clocks.size() - 1) / 2);
  }
}
