package io.quorate.core.flow;

/**
 * Distinguishes the delay of lost packets from queueing delay on a long path. A connection hides a
 * loss, but then delivers the data behind it at once, which a full link cannot do. Not thread-safe.
 */
final class RetransmissionDetector {
  /** Shorter paths repair a loss within the delay that a queue may have. */
  private static final long MIN_NANOS = 50_000_000;

  /** The longest delay that a retransmission explains. Any further delay counts as a queue. */
  private static final long MAX_NANOS = 250_000_000;

  /** Answers that arrive this close together after a silence show a retransmission. */
  private static final long TOGETHER_NANOS = 300_000;

  private static final long MEMORY_NANOS = 3_000_000_000L;

  /** Smaller batches may arrive together even on a narrow link. */
  private static final int MIN_BYTES = 4 << 10;

  private final long minGapNanos;
  private long answeredNanos;

  /** The silence before the last answer. */
  private long gapNanos;

  private long seenNanos;
  private long delayNanos;
  private long punctualNanos;
  private long quickNanos;

  /** Creates a detector that ignores silences below {@code minGapNanos}. */
  RetransmissionDetector(long minGapNanos, long nowNanos) {
    this.minGapNanos = minGapNanos;
    answeredNanos = nowNanos;
    punctualNanos = nowNanos;
    quickNanos = nowNanos;
  }

  /** Records an answer, and returns the delay that recent losses explain. */
  long answered(int bytes, long baseNanos, long tookNanos, long nowNanos) {
    long silenceNanos = nowNanos - answeredNanos;
    if (nowNanos - seenNanos > MEMORY_NANOS) {
      delayNanos = 0;
    }
    if (silenceNanos < TOGETHER_NANOS
        && bytes >= MIN_BYTES
        && baseNanos >= MIN_NANOS
        && gapNanos >= minGapNanos) {
      delayNanos = Math.max(delayNanos - delayNanos / 8, Math.min(MAX_NANOS, gapNanos));
      seenNanos = nowNanos;
    }
    gapNanos = Math.min(silenceNanos, tookNanos - baseNanos);
    answeredNanos = nowNanos;
    // Between two losses, some answers wait less than one retransmission. A growing queue soon
    // delays all answers for longer.
    if (tookNanos - baseNanos < Math.max(AdaptiveByteLimit.QUEUE_NANOS, delayNanos)) {
      quickNanos = nowNanos;
    }
    return nowNanos - quickNanos < 3 * tookNanos ? delayNanos : 0;
  }

  /** Returns whether an answer is late, although one of the round before was not. */
  boolean isIsolated(long quietNanos, long tookNanos, long nowNanos) {
    if (tookNanos - quietNanos <= AdaptiveByteLimit.queueNanos(quietNanos)) {
      punctualNanos = nowNanos;
      return false;
    }
    return quietNanos >= MIN_NANOS && nowNanos - punctualNanos < tookNanos + tookNanos / 4;
  }
}
