package io.quorate.resilience.limits;

/**
 * Compares the present rate of calls with the rate that the callee has served at a low latency. If
 * the rate is the usual one, the calls are not the reason for a higher latency.
 *
 * <p>Not thread-safe: owned by a {@link AdaptiveLimitCore}.
 */
final class DemandRate {
  private static final double PRESENT_NANOS = 2e9;
  private static final double USUAL_NANOS = 60e9;

  /** Variation of the rate that does not count as growth. */
  private static final double TOLERANCE = 1.1;

  /** Calls per nanosecond of the last seconds, with those refused. */
  private double present;

  /** Calls per nanosecond that were answered at a low latency, over the last minute of them. */
  private double usual;

  private double learnedNanos;

  void learn(AdaptiveLimitCore.Window window, long leastNanos, boolean isQuick) {
    double nanos = Math.max(leastNanos, window.nowNanos() - window.startNanos());
    double rate = (window.samples() + window.refused()) / nanos;
    present += (rate - present) * (1 - Math.exp(-nanos / PRESENT_NANOS));
    if (isQuick) {
      learnedNanos = Math.min(USUAL_NANOS, learnedNanos + nanos);
      usual += (window.samples() / nanos - usual) * Math.min(1, nanos / learnedNanos);
    }
  }

  boolean isUsual() {
    return present <= TOLERANCE * usual;
  }

  double perNano() {
    return present;
  }
}
