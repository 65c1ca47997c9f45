package io.quorate.core.pubsub;

import java.time.Duration;

/**
 * The delays after which a subscriber gets a message again for which it has thrown, for
 * implementations of a bus. A delay depends on the attempts of its message alone.
 *
 * <p>The replicated state of a broker depends on {@link #delay} and on the limits here.
 *
 * @hidden
 * @since 0.4.0
 */
public final class RetryBackoff {
  private static final int DEFAULT_LIMIT = 5;

  /** Outlasts ten minutes even if four of the deliveries are lost, and so have no delay. */
  private static final int MOST_DELIVERIES_BY_DEFAULT = 20;

  /** Outlasts 16 hours even with short delays. */
  private static final int AMPLE_LIMIT = 1_000;

  private static final long MAX_NANOS = Duration.ofMinutes(10).toNanos();
  private static final long MINUTE_NANOS = Duration.ofMinutes(1).toNanos();
  private static final int MAX_GROWTH = 60;

  private RetryBackoff() {}

  /** Returns whether exceptions have more attempts than {@code maxDeliveries}. */
  public static boolean hasDefaultLimit(Redelivery redelivery) {
    return redelivery.maxDeliveries() == DEFAULT_LIMIT;
  }

  /** The limit for the failures of all kinds together. */
  public static int mostDeliveries(Redelivery redelivery) {
    return hasDefaultLimit(redelivery) ? MOST_DELIVERIES_BY_DEFAULT : redelivery.maxDeliveries();
  }

  /** The delay after exception number {@code count}, from 1. */
  public static Duration delay(Redelivery redelivery, Duration first, int count) {
    return hasDefaultLimit(redelivery) || redelivery.maxDeliveries() >= AMPLE_LIMIT
        ? grown(first, count, 2, longestNanos(first))
        : tenfold(first, count);
  }

  /** The deliveries that a message has missed by waiting for a busy group. */
  public static int missedDeliveries(Redelivery redelivery, Duration first, long waitedMillis) {
    long eachMillis = Duration.ofNanos(Math.max(longestNanos(first), MINUTE_NANOS)).toMillis();
    return hasDefaultLimit(redelivery)
        ? Math.clamp(waitedMillis / eachMillis, 0, MOST_DELIVERIES_BY_DEFAULT)
        : 0;
  }

  private static long longestNanos(Duration first) {
    return Math.min(MAX_GROWTH * first.toNanos(), MAX_NANOS);
  }

  /** The delay for few attempts, and at a broker of 0.4.0, after {@code attempt}, from 1. */
  public static Duration tenfold(Duration first, int attempt) {
    return grown(first, attempt, 10, MAX_NANOS);
  }

  private static Duration grown(Duration first, int count, int factor, long maxNanos) {
    long nanos = first.toNanos();
    for (int i = 1; i < count && nanos > 0 && nanos < maxNanos; i++) {
      nanos = Math.min(nanos * factor, maxNanos);
    }
    return Duration.ofNanos(nanos);
  }
}
