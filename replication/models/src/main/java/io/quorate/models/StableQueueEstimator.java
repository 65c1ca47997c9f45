package io.quorate.models;

/**
 * Estimates the queue that the stable version would have if it received the calls of the version on
 * trial. Pure, and not thread-safe.
 *
 * <p>Each call adds the version's own cost, divided by its slowdown in recent pairs, and time
 * drains the queue (Lindley's recursion). For an equally fast version, this queue grows with the
 * traffic just as the real one does.
 *
 * <p>A call is <i>late</i> if it takes {@code maxSlowdown} times as long as it would in this queue.
 * Late calls are not independent, so they count only once the sign test has shown that the version
 * needs 20 % more computing time.
 */
final class StableQueueEstimator {
  /** Limits the effect of one pair, in which a pause may have hit one version. */
  private static final double MAX_LOG_RATIO = 1.5;

  /** The number of recent pairs that determine the slowdown. */
  private static final int PAIRS = 16;

  /** A call waits for the running batch, and then for its own. */
  private static final int BATCHES_OF_A_CALL = 2;

  /**
   * The expected times of one call.
   *
   * @param backlogNanos the work ahead of the call, and its own
   * @param latencyNanos an upper estimate of its latency
   */
  record Estimate(long backlogNanos, long latencyNanos) {}

  private final long maxNanos;
  private int pairs;
  private double logSlowdown;
  private double backlogNanos;
  private long lastNanos;

  /** The backlog ends at {@code maxNanos}, as a real one does through the deadlines of callers. */
  StableQueueEstimator(long maxNanos, long nowNanos) {
    this.maxNanos = maxNanos;
    this.lastNanos = nowNanos;
  }

  /** Records the computing times of one input. */
  void compare(long ownNanos, long stableNanos) {
    double logRatio = Math.log((ownNanos + 1.0) / (stableNanos + 1.0));
    pairs = Math.min(PAIRS, pairs + 1);
    logSlowdown +=
        (Math.max(-MAX_LOG_RATIO, Math.min(MAX_LOG_RATIO, logRatio)) - logSlowdown) / pairs;
  }

  /** Adds a call to the version on trial, whose batches have the times {@code own}. */
  Estimate add(BatchTimeTracker own, long nowNanos) {
    double slowdown = Math.exp(Math.max(0, logSlowdown));
    // Threads read the clock before they take their turn, so times can arrive out of order.
    long passedNanos = Math.max(0, nowNanos - lastNanos);
    lastNanos += passedNanos;
    backlogNanos =
        Math.min(maxNanos, Math.max(0, backlogNanos - passedNanos) + own.nanosPerCall() / slowdown);
    return new Estimate(
        (long) backlogNanos,
        (long) (backlogNanos + BATCHES_OF_A_CALL * own.longestNanos() / slowdown));
  }
}
