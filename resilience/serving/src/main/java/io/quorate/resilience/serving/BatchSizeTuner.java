package io.quorate.resilience.serving;

import java.util.function.LongSupplier;

/**
 * Finds the batch size that a model can compute within the target time, and estimates the duration
 * of a batch. Not thread-safe: owned by the thread that computes.
 *
 * <p>A batch that exceeds its time has either too many rows, or a model that has become slower for
 * any number of rows. While the batches shrink, the tuner tells these cases apart in one of two
 * ways. It compares batches with each other if they have many requests, because a batch of one
 * would delay all the others. Varying times can make that comparison overestimate the fixed time,
 * and batches then grow too long. Small batches and an overloaded queue cannot tolerate this error,
 * so the tuner measures a single request for them instead.
 *
 * <p>Batches grow up to fourfold at a time while the number of rows hardly changes their duration.
 * They are used only while the {@link BatchGainMeter} finds that they lower the time for a row.
 *
 * <p>Batches of more than six requests may stop shrinking if half as many rows take nearly the same
 * time.
 */
final class BatchSizeTuner {
  private static final double SMALLER = 0.9;

  /** A batch within this factor of the fixed time shows that rows cost little. */
  private static final double FLAT = 1.5;

  /** The first batches of a model may include its warm-up. */
  private static final int FIRST_BATCHES = 3;

  /**
   * Under overload, the oldest requests are always close to their deadlines. Without a margin, each
   * batch that takes longer than usual would be wasted.
   */
  private static final double OVERLOAD_MARGIN = 1.5;

  /** Batches that must have been computed before the estimate is used. */
  private static final int MIN_BATCHES = 10;

  /**
   * Batches after which a size that has failed is tried again: the failure may have been transient.
   */
  private static final int RETRY_BATCHES = 100;

  /** A single request is measured after this many consecutive reductions of the size. */
  private static final int SHRINKS_IN_A_ROW = 2;

  /** The same for any reductions: a size can settle at a limit whose fixed time is out of date. */
  private static final int SHRINKS_IN_ALL = 6;

  /** The time of a batch under overload, as a multiple of the fixed time. */
  private static final int OVERLOAD_FACTOR = 6;

  /** The share of the callers' timeout beyond which an overload does not extend a batch. */
  private static final double TIMEOUT_SHARE = 0.33;

  /** Lets an estimate of zero grow. */
  private static final long LEAST_NANOS = 100_000;

  private final BatchOptions options;
  private BatchGainMeter gain = new BatchGainMeter();

  /** The callers' timeout while the queue is overloaded, and 0 at other times. */
  private final LongSupplier overloadTimeoutNanos;

  /** Rows for the next batch; at least 1. */
  private double rows = 1;

  /** Batches of this size and above fail, although their halves do not. */
  private int tooLarge = Integer.MAX_VALUE;

  /** True once a batch was too large. From then on, batches grow by one request at a time. */
  private boolean hasFailed;

  /** The largest batch that has succeeded lately. */
  private int largest;

  private long batches;
  private double typicalNanos;

  /** The mean duration of about the last eight batches. */
  private double meanNanos;

  /** The part of a batch's duration that smaller batches would not save; an upper bound. */
  private double fixedNanos;

  /** The size and duration of the batches when they began to shrink; 0 while they do not. */
  private int shrunkFromRows;

  private double shrunkFromNanos;

  /** How often the batches have shrunk since they last grew. */
  private int shrinksInARow;

  /** How often the batches have shrunk since the last measurement. */
  private int shrinksInAll;

  /** True if the next batch is a single request, which measures the fixed time. */
  private boolean isMeasuring;

  /** True if the last batch had more requests than would fit into an extended batch one by one. */
  private boolean sharesFixedTime;

  BatchSizeTuner(BatchOptions options, LongSupplier overloadTimeoutNanos) {
    this.options = options;
    this.overloadTimeoutNanos = overloadTimeoutNanos;
  }

  /** Discards the comparisons of the former model. The size adapts by itself. */
  void modelReplaced() {
    gain = new BatchGainMeter();
  }

  /** The largest number of rows for the next batch, at most {@code most}. */
  int rows(int most) {
    return isMeasuring || !gain.mayJoin() ? 1 : Math.min((int) rows, most);
  }

  /**
   * Returns whether a batch is likely to take longer than {@code remainingNanos}.
   *
   * @param waiting the number of other requests that could take the place in the batch
   */
  boolean isTooSlowFor(long remainingNanos, int waiting) {
    double margin = waiting >= rows ? OVERLOAD_MARGIN : 1;
    return batches >= MIN_BATCHES && remainingNanos <= margin * typicalNanos;
  }

  /**
   * Records a batch.
   *
   * @param count the number of rows in all requests
   * @param most the largest number of rows that the model takes
   */
  void computed(int requests, int count, long tookNanos, int most) {
    gain.computed(requests, count, tookNanos);
    if (isMeasuring && requests == 1) {
      // The typical time remains that of full batches, which the next requests will wait for.
      isMeasuring = false;
      shrinksInAll = 0;
      fixedNanos = (fixedNanos + tookNanos) / 2;
      meanNanos = Math.max(meanNanos, fixedNanos);
      return;
    }
    isMeasuring |= gain.needsSingle();
    sharesFixedTime = requests > OVERLOAD_FACTOR;
    // One slow batch, such as the first of a model or one during a pause of the JVM, changes
    // little.
    double sample = batches == 0 ? tookNanos : Math.min(tookNanos, 2 * typicalNanos + LEAST_NANOS);
    typicalNanos = batches == 0 ? sample : (typicalNanos + sample) / 2;
    batches++;
    if (batches % RETRY_BATCHES == 0) {
      tooLarge = Integer.MAX_VALUE;
      largest = 0;
    }
    largest = Math.max(largest, count);
    estimateFixedTime(requests, count, tookNanos, sample);
    int perRequest = count / requests;
    if (tookNanos > limitNanos()) {
      if (typicalNanos > limitNanos()) {
        shrink(count);
      }
    } else if (count > Math.min((int) rows, most) - perRequest) {
      shrunkFromRows = 0;
      shrinksInARow = 0;
      rows = Math.min(Math.min(options.maxRows(), tooLarge - 1), grown(requests, count, tookNanos));
    }
  }

  private void estimateFixedTime(int requests, int count, long tookNanos, double sample) {
    boolean isEarly = batches <= FIRST_BATCHES;
    meanNanos = isEarly ? sample : meanNanos + (sample - meanNanos) / 8;
    if (requests == 1) {
      fixedNanos = isEarly ? tookNanos : (fixedNanos + tookNanos) / 2;
    } else if (comparesBatches()
        && 2 * count <= shrunkFromRows
        && typicalNanos > 0.8 * shrunkFromNanos) {
      // Half the rows take as long: the model has become slower, whatever the size.
      fixedNanos = typicalNanos;
      meanNanos = typicalNanos;
      shrunkFromRows = 0;
    } else {
      double bound = isEarly ? FLAT * tookNanos : meanNanos;
      fixedNanos = batches == 1 ? tookNanos : Math.min(fixedNanos, bound);
    }
  }

  /** Returns whether the fixed time comes from comparing batches, instead of a single request. */
  private boolean comparesBatches() {
    return sharesFixedTime && overloadTimeoutNanos.getAsLong() == 0;
  }

  private void shrink(int count) {
    if (shrunkFromRows < count || typicalNanos > FLAT * shrunkFromNanos) {
      shrunkFromRows = count;
      shrunkFromNanos = typicalNanos;
    }
    shrinksInARow++;
    shrinksInAll++;
    isMeasuring |=
        !comparesBatches()
            && (shrinksInARow % SHRINKS_IN_A_ROW == 0 || shrinksInAll >= SHRINKS_IN_ALL);
    rows = Math.max(1, Math.min(rows, 2 * count) * SMALLER);
  }

  /**
   * Records that a batch has outlasted all its callers. If the limit allowed that, the fixed time
   * may stem from a slowness that has passed, and no batch would shrink to correct it.
   */
  void outlastedCallers(long tookNanos) {
    isMeasuring |= !exceedsLimit(tookNanos);
  }

  /** Returns whether a batch that was stopped after {@code spentNanos} was too large by then. */
  boolean exceedsLimit(long spentNanos) {
    return spentNanos > limitNanos();
  }

  /** The size after a full batch: a multiple while the time stays flat, else one request more. */
  private double grown(int requests, int count, long tookNanos) {
    boolean isFlat = tookNanos <= FLAT * fixedNanos;
    double factor = isFlat && requests > 1 ? 4 : 2 * tookNanos <= limitNanos() ? 2 : 1;
    return Math.max(hasFailed ? 0 : factor * count, rows + (double) count / requests);
  }

  /**
   * The time that a batch may take. A model may need more than the target for a single request.
   * Smaller batches would not help then: requests would only wait longer for their turn. Under
   * overload, throughput matters more than latency, and longer batches spread the fixed time.
   */
  private double limitNanos() {
    double usualNanos = Math.max(options.target().toNanos(), 2 * fixedNanos);
    double extendedNanos =
        Math.min(OVERLOAD_FACTOR * fixedNanos, TIMEOUT_SHARE * overloadTimeoutNanos.getAsLong());
    return sharesFixedTime ? Math.max(usualNanos, extendedNanos) : usualNanos;
  }

  /**
   * A batch has failed, and both its halves have succeeded: its size was the cause, unless such a
   * batch has succeeded lately.
   */
  void tooLarge(int count) {
    if (count <= largest) {
      return;
    }
    hasFailed = true;
    tooLarge = Math.max(2, count);
    rows = Math.max(1, Math.min(rows, count / 2));
  }
}
