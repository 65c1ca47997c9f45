package io.quorate.resilience.serving;

/**
 * Measures whether joining requests lowers the time for a row. A model that already fills the
 * processor with one request gains nothing, and loses once a batch outgrows the cache.
 *
 * <p>The meter compares only consecutive batches, one of a single request and one of several. A
 * change in the speed of the model or the machine therefore affects both sides. Occasional trials
 * of the other way keep the comparison current. Needless batches cost little, but missing ones can
 * overload the model. So requests are joined for as long as noise could hide a gain. Not
 * thread-safe.
 */
final class BatchGainMeter {
  /** The cost of a batch outside the model, such as waking threads. It decides for cheap models. */
  private static final double OVERHEAD_NANOS = 100_000;

  /** Joining must lower the time to this share, since it also delays the first request. */
  private static final double GAIN = 0.97;

  /** Below this share, a trial of a single request would only delay the waiting requests. */
  private static final double CLEAR_GAIN = 0.6;

  /** A trial follows this many joined batches, or single requests that took as long. */
  private static final int TRIAL_BATCHES = 16;

  /** The comparisons that are needed to stop joining, and those that the averages cover. */
  private static final int MIN_PAIRS = 6;

  private static final int WINDOW_PAIRS = 32;

  /** Limits the weight of a pause, or of a model's warm-up, in one comparison. */
  private static final double MAX_FACTOR = 4;

  /** The average time for a row on each side of the comparisons. */
  private double singleNanos;

  private double joinedNanos;

  /** The variance of {@link #excess} among the comparisons. */
  private double variance;

  /** At most {@link #WINDOW_PAIRS}. */
  private int pairs;

  /** The time for single requests that remains until the next trial of a joined batch. */
  private double untilTrialNanos;

  private int mostJoinedRows;
  private boolean wasJoined;
  private int lastRows;
  private double lastRowNanos;

  /** The consecutive batches of the same kind as the last one, including it. */
  private long streak;

  /** Records a batch of {@code requests} with {@code rows} in all. */
  void computed(int requests, int rows, long tookNanos) {
    boolean isJoined = requests > 1;
    if (isJoined && rows > mostJoinedRows) {
      // A runtime may allocate or compile for a larger batch, so its first time is no sample.
      mostJoinedRows = rows;
      return;
    }
    double batchNanos = tookNanos + OVERHEAD_NANOS;
    double rowNanos = batchNanos / rows;
    // A bulk request says nothing about joining smaller ones.
    if (isJoined && !wasJoined && lastRows > 0 && rows > lastRows) {
      compare(lastRowNanos, rowNanos);
    } else if (!isJoined && wasJoined && lastRows > rows) {
      compare(rowNanos, lastRowNanos);
    }
    streak = isJoined == wasJoined ? streak + 1 : 1;
    untilTrialNanos = isJoined ? TRIAL_BATCHES * batchNanos : untilTrialNanos - batchNanos;
    wasJoined = isJoined;
    lastRows = rows;
    lastRowNanos = rowNanos;
  }

  private void compare(double single, double joined) {
    pairs = Math.min(pairs + 1, WINDOW_PAIRS);
    double singleStep = Math.min(single, MAX_FACTOR * joined) - singleNanos;
    double joinedStep = Math.min(joined, MAX_FACTOR * single) - joinedNanos;
    singleNanos += singleStep / pairs;
    joinedNanos += joinedStep / pairs;
    double deviation = excess(singleStep, joinedStep);
    variance = (1 - 1.0 / pairs) * (variance + deviation * deviation / pairs);
  }

  /** The time by which a joined row misses the required gain. */
  private static double excess(double single, double joined) {
    return joined - GAIN * single;
  }

  /** False only if the comparisons miss the gain by more than their standard error. */
  private boolean gains() {
    return pairs < MIN_PAIRS || excess(singleNanos, joinedNanos) <= Math.sqrt(variance / pairs);
  }

  /** Returns whether the next batch may have several requests. */
  boolean mayJoin() {
    return gains() || untilTrialNanos <= 0;
  }

  /** Returns whether the next batch should be a single request, for a new comparison. */
  boolean needsSingle() {
    boolean isClear = pairs >= MIN_PAIRS && joinedNanos <= CLEAR_GAIN * singleNanos;
    return wasJoined && !isClear && streak >= TRIAL_BATCHES;
  }
}
