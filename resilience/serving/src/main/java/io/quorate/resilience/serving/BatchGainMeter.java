package io.quorate.resilience.serving;

/**
 * Measures whether joining requests lowers the time for a row. A model that already fills the
 * processor with one request gains nothing, and loses once a batch outgrows the cache.
 *
 * <p>The meter compares only consecutive batches, one of a single request and one of several. A
 * change in the speed of the model or the machine therefore affects both sides. Occasional trials
 * of the other way keep the comparison current. Not thread-safe.
 */
final class BatchGainMeter {
  /** The cost of a batch outside the model, such as waking threads. It decides for cheap models. */
  private static final double OVERHEAD_NANOS = 100_000;

  /** Joining must lower the time to this share, since it also delays the first request. */
  private static final double GAIN = 0.97;

  /** Below this share, a trial of a single request is costly, and unlikely to change the result. */
  private static final double CLEAR_GAIN = 0.6;

  private static final int TRIAL_BATCHES = 16;
  private static final int CLEAR_TRIAL_BATCHES = 1_024;

  /** The comparisons that are needed to stop joining, and those that the averages cover. */
  private static final int MIN_PAIRS = 6;

  private static final int WINDOW_PAIRS = 16;

  /** Limits the weight of a pause, or of a model's warm-up, in one comparison. */
  private static final double MAX_FACTOR = 4;

  /** The average time for a row on each side of the comparisons. */
  private double singleNanos;

  private double joinedNanos;

  /** At most {@link #WINDOW_PAIRS}. */
  private int pairs;

  /** The requests of the last joined batch. A trial of that size takes as long as so many. */
  private long joinedRequests;

  private boolean wasJoined;
  private int lastRows;
  private double lastRowNanos;

  /** The consecutive batches of the same kind as the last one, including it. */
  private long streak;

  /** Records a batch of {@code requests} with {@code rows} in all. */
  void computed(int requests, int rows, long tookNanos) {
    boolean isJoined = requests > 1;
    double rowNanos = (tookNanos + OVERHEAD_NANOS) / rows;
    // A bulk request says nothing about joining smaller ones.
    if (isJoined && !wasJoined && lastRows > 0 && rows > lastRows) {
      compare(lastRowNanos, rowNanos);
    } else if (!isJoined && wasJoined && lastRows > rows) {
      compare(rowNanos, lastRowNanos);
    }
    streak = isJoined == wasJoined ? streak + 1 : 1;
    joinedRequests = isJoined ? requests : joinedRequests;
    wasJoined = isJoined;
    lastRows = rows;
    lastRowNanos = rowNanos;
  }

  private void compare(double single, double joined) {
    pairs = Math.min(pairs + 1, WINDOW_PAIRS);
    singleNanos += (Math.min(single, MAX_FACTOR * joined) - singleNanos) / pairs;
    joinedNanos += (Math.min(joined, MAX_FACTOR * single) - joinedNanos) / pairs;
  }

  private boolean gains() {
    return pairs < MIN_PAIRS || joinedNanos <= GAIN * singleNanos;
  }

  /** Returns whether the next batch may have several requests. */
  boolean mayJoin() {
    return gains() || (!wasJoined && streak >= TRIAL_BATCHES * joinedRequests);
  }

  /** Returns whether the next batch should be a single request, for a new comparison. */
  boolean needsSingle() {
    boolean isClear = pairs >= MIN_PAIRS && joinedNanos <= CLEAR_GAIN * singleNanos;
    return wasJoined && streak >= (isClear ? CLEAR_TRIAL_BATCHES : TRIAL_BATCHES);
  }
}
