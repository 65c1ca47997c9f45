package io.quorate.core.flow;

/**
 * Tells from the answers to transfers whether a long link is full. A link becomes full with a round
 * trip in which all answers are late, and stays so while it has a queue. Lost packets delay all
 * answers too, so a link with retransmissions never counts as full. Not thread-safe.
 */
final class FullLinkDetector {
  /** The time for which a queue or a retransmission is remembered. */
  private static final long MEMORY_NANOS = 3_000_000_000L;

  /** Shorter delays are no queue, and on shorter paths calls regain their limit quickly. */
  private static final long SHORT_NANOS = 20_000_000;

  /** A sudden delay below this or below one round trip may come from a burst of calls. */
  private static final long MIN_RESEND_NANOS = 150_000_000;

  /** The time of the last answer that was not late. */
  private long punctualNanos;

  private long fullUntilNanos;
  private long lossyUntilNanos;
  private long roundTripNanos;

  FullLinkDetector(long nowNanos) {
    punctualNanos = nowNanos;
    fullUntilNanos = nowNanos;
    lossyUntilNanos = nowNanos;
  }

  boolean isFull(long nowNanos) {
    return nowNanos - fullUntilNanos < 0 && nowNanos - lossyUntilNanos >= 0;
  }

  /** The round trip of the last answer that ended a late round. */
  long roundTripNanos() {
    return roundTripNanos;
  }

  /**
   * Records an answer.
   *
   * @param resendNanos the smoothed delay of retransmissions, which is half of a first one
   */
  void answered(
      boolean isLate, long distanceNanos, long tookNanos, long resendNanos, long nowNanos) {
    if (isFull(nowNanos) && tookNanos - distanceNanos > SHORT_NANOS) {
      fullUntilNanos = nowNanos + MEMORY_NANOS;
    }
    if (2 * resendNanos > Math.max(distanceNanos, MIN_RESEND_NANOS)) {
      lossyUntilNanos = nowNanos + MEMORY_NANOS;
    }
    if (!isLate || distanceNanos <= SHORT_NANOS) {
      punctualNanos = nowNanos;
    } else if (nowNanos - punctualNanos > tookNanos) {
      fullUntilNanos = nowNanos + MEMORY_NANOS;
      roundTripNanos = tookNanos;
    }
  }
}
