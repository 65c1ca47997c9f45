package io.quorate.core.flow;

/**
 * Spreads the bytes in flight over the round trip of a long path. Answers often arrive together. If
 * their room were used at once, the link would alternate between a long queue and idleness. Not
 * thread-safe.
 */
final class SendPacer {
  /** Bursts on shorter paths are shorter than the queue that a link may have. */
  private static final long MIN_BASE_NANOS = 80_000_000;

  /** The credit that an idle sender can save; more than the interval at which senders poll. */
  private static final long BURST_NANOS = 60_000_000;

  /** The parts of a round trip in which a limit may leave: while it doubles, and afterwards. */
  private static final double GROWING_PART = 0.5;

  private static final double STEADY_PART = 0.8;

  /** The means of the latest round, weighted by bytes, since paths differ. */
  private double baseNanos;

  private double tookNanos;
  private double creditBytes;
  private long creditNanos;

  void answered(int bytes, long flyingBytes, long pathNanos, long nanos) {
    double weight = tookNanos == 0 ? 1 : (double) bytes / flyingBytes;
    baseNanos += weight * (pathNanos - baseNanos);
    tookNanos += weight * (Math.min(nanos, 2 * pathNanos) - tookNanos);
  }

  void sent(int bytes) {
    creditBytes -= bytes;
  }

  /** The bytes that may leave now; 0 or less after a burst. */
  long roomBytes(AdaptiveByteLimit limit, long flyingBytes, long nowNanos) {
    double mostBytes = Long.MAX_VALUE;
    if (baseNanos >= MIN_BASE_NANOS) {
      double part = limit.isGrowing() ? GROWING_PART : STEADY_PART;
      double rate = Math.max(limit.bytes(), flyingBytes) / (part * tookNanos);
      mostBytes = Math.max(2 * AdaptiveByteLimit.MIN_BYTES, rate * BURST_NANOS);
      creditBytes = Math.max(-flyingBytes, creditBytes) + rate * (nowNanos - creditNanos);
    }
    creditBytes =
        flyingBytes == 0 || baseNanos < MIN_BASE_NANOS
            ? mostBytes
            : Math.min(mostBytes, creditBytes);
    creditNanos = nowNanos;
    return (long) creditBytes;
  }
}
