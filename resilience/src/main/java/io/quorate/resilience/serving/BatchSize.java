package io.quorate.resilience.serving;

/**
 * Finds the batch size that a model can compute within the target time, and estimates the duration
 * of a batch. Not thread-safe: owned by the thread that computes.
 */
final class BatchSize {
  private static final double SMALLER = 0.9;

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

  /** Lets an estimate of zero grow. */
  private static final long LEAST_NANOS = 100_000;

  private final BatchOptions options;

  /** Rows for the next batch; at least 1. */
  private double rows = 1;

  /** Batches of this size and above fail, although their halves do not. */
  private int tooLarge = Integer.MAX_VALUE;

  /** The largest batch that has succeeded lately. */
  private int largest;

  private long batches;
  private double typicalNanos;

  /** An upper bound for the time that one request takes: that of the last single one, or less. */
  private long singleNanos = Long.MAX_VALUE;

  BatchSize(BatchOptions options) {
    this.options = options;
  }

  /** The largest number of rows for the next batch, at most {@code most}. */
  int rows(int most) {
    return Math.min((int) rows, most);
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
    singleNanos = requests == 1 ? tookNanos : Math.min(singleNanos, tookNanos);
    int perRequest = count / requests;
    if (tookNanos > limitNanos()) {
      rows = Math.max(1, rows * SMALLER);
    } else if (count > rows(most) - perRequest) {
      rows = Math.min(Math.min(options.maxRows(), tooLarge - 1), rows + perRequest);
    }
  }

  /**
   * The time that a batch may take. A model may need more than the target for a single request.
   * Smaller batches would not help then: requests would only wait longer for their turn.
   */
  private long limitNanos() {
    return Math.max(options.target().toNanos(), 2 * Math.min(singleNanos, Long.MAX_VALUE / 2));
  }

  /**
   * A batch has failed, and both its halves have succeeded: its size was the cause, unless such a
   * batch has succeeded lately.
   */
  void tooLarge(int count) {
    if (count <= largest) {
      return;
    }
    tooLarge = Math.max(2, count);
    rows = Math.max(1, Math.min(rows, count / 2));
  }
}
