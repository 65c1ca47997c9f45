package io.quorate.core.flow;

/**
 * A limit on the bytes in flight that keeps a queue short. It follows the measured rate, times the
 * latency without a queue plus the allowed delay. Not thread-safe.
 */
final class AdaptiveByteLimit {
  static final long MIN_BYTES = 32 << 10;

  /** The delay that a full limit adds: less than half of the default election timeout. */
  static final long QUEUE_NANOS = 120_000_000;

  /** A larger item's own transmission does not count as a queue, up to {@link #MAX_OWN_NANOS}. */
  private static final int MAX_ITEM_BYTES = 128 << 10;

  /** The limit before the first answer. Sudden load waits until the limit has grown. */
  private static final long FIRST_BYTES = 128 << 10;

  /** On a narrow link, a second large item in flight would delay the renewal of leases. */
  private static final long MAX_OWN_NANOS = 2 * QUEUE_NANOS;

  private static final double GROWING_FACTOR = 1.25;

  private final long maxQueueBytes;

  /** At least {@link #MIN_BYTES}. */
  private double limitBytes = FIRST_BYTES;

  private boolean isGrowing = true;

  /** Creates a limit that lets about {@code maxQueueBytes} wait, however fast the link is. */
  AdaptiveByteLimit(long maxQueueBytes) {
    this.maxQueueBytes = maxQueueBytes;
  }

  /** The allowed delay, which is longer on very long paths, since their latency varies more. */
  static long queueNanos(long baseNanos) {
    return Math.max(QUEUE_NANOS, Math.min(4 * QUEUE_NANOS, baseNanos - QUEUE_NANOS));
  }

  long bytes() {
    return (long) limitBytes;
  }

  /** Returns whether the last answer has shown much unused room. */
  boolean isGrowing() {
    return isGrowing;
  }

  boolean isSmall() {
    return limitBytes <= 2 * MIN_BYTES;
  }

  /**
   * Records the answer to {@code bytes}, which left with a total of {@code flyingBytes} in flight.
   * Each answer counts by its size, so the limit at most doubles or halves in one round trip.
   */
  void answered(int bytes, long flyingBytes, long baseNanos, long tookNanos) {
    long queueNanos = queueNanos(baseNanos);
    // A large item is late by its own transmission, even if the link is idle most of the time.
    // Its part of the bytes in flight is its part of the latency.
    double ownPart =
        (double) Math.min(bytes, Math.max(MAX_ITEM_BYTES, flyingBytes / 2)) / flyingBytes;
    double ownDelayNanos = bytes > MAX_ITEM_BYTES ? (tookNanos - baseNanos) * ownPart : 0;
    double ownNanos = baseNanos * ownPart + Math.min(MAX_OWN_NANOS, ownDelayNanos);
    double forDelay =
        tookNanos - baseNanos < queueNanos / 4
            ? 2
            : (baseNanos + ownNanos + queueNanos) / tookNanos;
    double forMemory = (double) baseNanos / tookNanos + (double) maxQueueBytes / flyingBytes;
    double factor = Math.min(2, Math.min(forDelay, forMemory));
    isGrowing = factor > GROWING_FACTOR;
    double change = factor * flyingBytes - limitBytes;
    // A sender that does not use its limit learns nothing about it from a quick answer.
    if (factor >= 1 && change > 0) {
      limitBytes += Math.min(change, bytes);
    } else if (factor < 1 && change < 0) {
      limitBytes = Math.max(MIN_BYTES, limitBytes + Math.max(change, -bytes / 2.0));
    }
  }
}
