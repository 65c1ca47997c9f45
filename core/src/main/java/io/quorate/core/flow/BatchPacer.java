package io.quorate.core.flow;

/**
 * Decides when a batch that is not full may follow batches that have no answer yet. Not
 * thread-safe.
 *
 * <p>Waiting for an answer lets the next batch grow, which saves work where work is the cause of
 * the latency. Where distance is the cause, the wait only adds half a round trip. So while the
 * latency is close to its recent minimum, batches leave at even intervals, eight in a round trip.
 * Under load and during an outage, they wait for an answer.
 */
public final class BatchPacer {
  /** The wait of a batch that leaves only after the next answer. */
  public static final long UNTIL_ANSWERED = Long.MAX_VALUE;

  private static final int BATCHES_PER_TRIP = 8;

  /** A shorter interval would save less time than its timer and its batch cost. */
  private static final long MIN_INTERVAL_NANOS = 500_000;

  /** The minimum covers this period and the one before, so it follows a change of the leader. */
  private static final long PERIOD_NANOS = 2_000_000_000;

  private long periodBeganNanos;
  private long leastNanos = Long.MAX_VALUE;
  private long formerLeastNanos = Long.MAX_VALUE;

  /** 0 before the first answer. */
  private long latencyNanos;

  /** Creates an instance whose batches wait for answers until it knows the latency. */
  public BatchPacer() {}

  /** Records the answer to a batch. */
  public void answered(long sentNanos, long nowNanos) {
    if (latencyNanos == 0 || nowNanos - periodBeganNanos > PERIOD_NANOS) {
      periodBeganNanos = nowNanos;
      formerLeastNanos = leastNanos;
      leastNanos = Long.MAX_VALUE;
    }
    latencyNanos = Math.max(1, nowNanos - sentNanos);
    leastNanos = Math.min(leastNanos, latencyNanos);
  }

  /** The latency of the last batch; 0 before the first answer. */
  public long latencyNanos() {
    return latencyNanos;
  }

  /**
   * The time for which the next batch should still wait: 0, a delay or {@link #UNTIL_ANSWERED}.
   *
   * @param oldestNanos the time at which the oldest unanswered batch was sent
   * @param newestNanos the same for the newest one
   */
  public long waitNanos(long oldestNanos, long newestNanos, long nowNanos) {
    long baseNanos = Math.min(leastNanos, formerLeastNanos);
    if (latencyNanos == 0 || Math.max(latencyNanos, nowNanos - oldestNanos) > 2 * baseNanos) {
      return UNTIL_ANSWERED;
    }
    long intervalNanos = Math.max(MIN_INTERVAL_NANOS, baseNanos / BATCHES_PER_TRIP);
    return Math.max(0, newestNanos + intervalNanos - nowNanos);
  }
}
