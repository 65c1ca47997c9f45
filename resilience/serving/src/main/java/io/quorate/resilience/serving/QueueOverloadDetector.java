package io.quorate.resilience.serving;

/**
 * Decides when a {@link BatchQueue} is overloaded, from the losses of its oldest requests. A
 * request is lost if it expires or is cancelled before its answer. Not thread-safe.
 *
 * <p>An overload begins after losses during several batches, so that one pause or one burst does
 * not count. It ends after a limited time even if losses continue, because serving the newest first
 * causes losses itself: workers that each wait for their answer overtake one another for ever. An
 * overload that returns while the queue keeps growing lasts longer, since each detection wastes a
 * few batches. Any overload ends when the load falls.
 */
final class QueueOverloadDetector {
  private static final int LOSSY_BATCHES = 5;
  private static final int LOSSY_BATCHES_IN_RELAPSE = 2;
  private static final int LOSSY_BATCHES_TO_RAISE = 3;
  private static final int MAX_LOSS_GAP_BATCHES = 2;
  private static final long MIN_PERIOD_NANOS = 1_000_000_000;

  /** Losses within this share of the timeout form a series, however short the batches are. */
  private static final double RAISE_GAP = 0.1;

  /** Periods without a loss after which earlier losses no longer count. */
  private static final int CALM_PERIODS = 2;

  /** Periods without growth of the queue after which the next overload is no relapse. */
  private static final int RELAPSE_PERIODS = 3;

  private static final long MIN_RELAPSE_NANOS = 15_000_000_000L;
  private static final int MIN_RELAPSE_BATCHES = 100;

  private boolean isOverloaded;
  private boolean isRelapse;
  private long timeoutNanos;
  private long batches;

  /** Batches with a loss since the last overload or calm. */
  private int lossyBatches;

  private long lastLossBatch = -1;
  private long lastLossNanos;
  private long longerWaitBatch;
  private long longerWaitNanos;

  /** Batches in a series, up to {@link #longerWaitBatch}, with a loss after the timeout. */
  private int longerWaits;

  private long beganBatch;
  private long beganNanos;
  private long relapseUntilNanos;

  /** The greatest length of the queue since the last overload, while a relapse is possible. */
  private int longestQueue;

  /** The arrivals of the present or last overload; null before the first. */
  private ArrivalRateMonitor arrivals;

  QueueOverloadDetector(long nowNanos) {
    lastLossNanos = nowNanos;
    relapseUntilNanos = nowNanos;
  }

  boolean isOverloaded() {
    return isOverloaded;
  }

  /** The time after which callers have left in the present or last overload. */
  long timeoutNanos() {
    return timeoutNanos;
  }

  void arrived(int queueLength, long nowNanos) {
    if (isOverloaded) {
      arrivals.arrived(nowNanos);
    } else if (queueLength > longestQueue && nowNanos - relapseUntilNanos < 0) {
      longestQueue = queueLength;
      relapseUntilNanos = nowNanos + RELAPSE_PERIODS * periodNanos(timeoutNanos);
    }
  }

  /** Records the loss of a request that no older one was waiting ahead of. */
  void lost(long waitedNanos, long nowNanos) {
    if (isOverloaded) {
      raiseTimeout(waitedNanos, nowNanos);
    } else if (lastLossBatch != batches) {
      lossyBatches = isIsolated(waitedNanos, nowNanos) ? 1 : lossyBatches + 1;
      isRelapse = nowNanos - relapseUntilNanos < 0;
      if (lossyBatches >= (isRelapse ? LOSSY_BATCHES_IN_RELAPSE : LOSSY_BATCHES)) {
        isOverloaded = true;
        timeoutNanos = waitedNanos;
        beganBatch = batches;
        beganNanos = nowNanos;
        arrivals = new ArrivalRateMonitor(nowNanos);
      }
    }
    lastLossBatch = batches;
    lastLossNanos = nowNanos;
  }

  /**
   * Returns whether a loss is unrelated to the previous one. Batches without a loss prove little
   * within seconds, since a distant caller's cancellation can arrive after its answer has left.
   */
  private boolean isIsolated(long waitedNanos, long nowNanos) {
    boolean followsLossyBatch = batches - lastLossBatch <= MAX_LOSS_GAP_BATCHES;
    return isCalm(followsLossyBatch ? waitedNanos : MIN_PERIOD_NANOS, nowNanos);
  }

  /** Ignores single callers that leave late: each rise delays all patient callers further. */
  private void raiseTimeout(long waitedNanos, long nowNanos) {
    if (waitedNanos > timeoutNanos && longerWaitBatch != batches) {
      boolean follows =
          longerWaitBatch == batches - 1 || nowNanos - longerWaitNanos <= RAISE_GAP * timeoutNanos;
      longerWaits = follows ? longerWaits + 1 : 1;
      longerWaitNanos = nowNanos;
      longerWaitBatch = batches;
      if (longerWaits >= LOSSY_BATCHES_TO_RAISE) {
        timeoutNanos = waitedNanos;
      }
    }
  }

  /** Counts a batch. Returns true if an overload ends now although losses continue. */
  boolean beginBatch(long nowNanos) {
    batches++;
    if (!isOverloaded) {
      return false;
    }
    boolean isCalm = isCalm(timeoutNanos, nowNanos);
    if (!isCalm && !arrivals.hasFallen() && !hasLastedLongEnough(nowNanos - beganNanos)) {
      return false;
    }
    isOverloaded = false;
    lossyBatches = 0;
    longestQueue = 0;
    relapseUntilNanos = lastLossNanos + RELAPSE_PERIODS * periodNanos(timeoutNanos);
    return !isCalm;
  }

  private boolean hasLastedLongEnough(long nanos) {
    return nanos >= periodNanos(timeoutNanos)
        && (!isRelapse
            || (nanos >= MIN_RELAPSE_NANOS && batches - beganBatch >= MIN_RELAPSE_BATCHES));
  }

  private boolean isCalm(long waitedNanos, long nowNanos) {
    return nowNanos - lastLossNanos > CALM_PERIODS * periodNanos(waitedNanos);
  }

  /** The unit of time for callers that wait this long. */
  private static long periodNanos(long waitedNanos) {
    return Math.max(MIN_PERIOD_NANOS, waitedNanos);
  }
}
