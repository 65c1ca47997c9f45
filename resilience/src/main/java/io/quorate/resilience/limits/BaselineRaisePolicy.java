package io.quorate.resilience.limits;

/**
 * Decides when an adaptive limit may accept a higher latency as its baseline. Each raise is a trial
 * that fails if the callee does not keep up with the additional calls. The pause after a failed
 * trial doubles, so that many clients of an overloaded callee keep its queue short most of the
 * time.
 *
 * <p>Not thread-safe: owned by a {@link AdaptiveLimitCore}.
 *
 * <p>After a failed trial, the former limit returns for 10 s, or for up to 5 min if this recurs.
 */
final class BaselineRaisePolicy {
  /** A callee that has a queue fills a raised limit within this number of latencies. */
  private static final int LATENCIES = 5;

  private static final long PAUSE_NANOS = 10_000_000_000L;
  private static final long MEMORY_NANOS = 300_000_000_000L;

  private long raisedNanos;
  private long allowedNanos;
  private int failed;

  BaselineRaisePolicy(long nowNanos) {
    allowedNanos = nowNanos;
  }

  boolean isAllowed(long nowNanos) {
    return nowNanos - allowedNanos >= 0;
  }

  void begin(long nowNanos) {
    raisedNanos = nowNanos;
  }

  /** True if a latency that rises now shows that the last raise was wrong. */
  boolean isOnTrial(long nowNanos, long windowNanos, double latencyNanos) {
    return nowNanos - raisedNanos < LATENCIES * latencyNanos + 2 * windowNanos;
  }

  void fail(long nowNanos) {
    failed = nowNanos - allowedNanos > MEMORY_NANOS ? 0 : failed;
    allowedNanos = nowNanos + (PAUSE_NANOS << Math.min(5, failed));
    failed++;
  }

  /** The reduction that has to leave the latency unchanged before the next raise. */
  int divisor() {
    return 2 << Math.min(4, failed);
  }

  void setBack(long nowNanos) {
    raisedNanos = nowNanos;
    allowedNanos = nowNanos;
  }
}
