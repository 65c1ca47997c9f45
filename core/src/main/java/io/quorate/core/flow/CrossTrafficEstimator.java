package io.quorate.core.flow;

import java.util.HashMap;
import java.util.Map;

/**
 * Estimates the part of a transfer's delay that other senders cause. On a narrow link, a piece is
 * late by its own transmission. The quickest recent answer for a similar number of bytes shows that
 * time. Not thread-safe.
 */
final class CrossTrafficEstimator {
  /** An answer counts for one or two periods, since the link may have become narrower. */
  private static final long PERIOD_NANOS = 5_000_000_000L;

  /** The least delay per byte in this period, for each power of two of the bytes. */
  private Map<Long, Double> least = new HashMap<>();

  private Map<Long, Double> formerLeast = Map.of();
  private long periodStartNanos;

  CrossTrafficEstimator(long nowNanos) {
    periodStartNanos = nowNanos;
  }

  /** Records a round trip in which the link has carried {@code bytes}; returns the others' part. */
  long answered(long bytes, long delayNanos, long nowNanos) {
    if (nowNanos - periodStartNanos > PERIOD_NANOS) {
      formerLeast = least;
      least = new HashMap<>();
      periodStartNanos = nowNanos;
    }
    least.merge(Long.highestOneBit(bytes), (double) delayNanos / Math.max(1, bytes), Math::min);
    return delayNanos - ownNanos(bytes);
  }

  /**
   * The delay that {@code bytes} cause themselves; 0 if no recent round trip had a similar size.
   */
  long ownNanos(long bytes) {
    long size = Long.highestOneBit(bytes);
    double nanosPerByte = least.getOrDefault(size, formerLeast.getOrDefault(size, 0.0));
    return (long) (bytes * Math.min(nanosPerByte, formerLeast.getOrDefault(size, nanosPerByte)));
  }
}
