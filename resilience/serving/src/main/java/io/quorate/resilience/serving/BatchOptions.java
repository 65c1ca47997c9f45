package io.quorate.resilience.serving;

import java.time.Duration;

/**
 * The options of a {@link Batcher}.
 *
 * <p>Batches grow beyond the target while more rows cost hardly any time.
 *
 * @param maxRows the largest number of rows that are computed together; at least 1. A larger
 *     request is computed alone; {@link Model#maxRows} limits its size
 * @param maxWaiting the largest number of waiting requests; further ones are refused; at least 1
 * @param target desired time for a batch: if one takes longer, the next batches are smaller. Keep
 *     it below a third of the deadlines. A model that needs longer for a single request gets twice
 *     the time of one request
 */
public record BatchOptions(int maxRows, int maxWaiting, Duration target) {
  public BatchOptions {
    if (maxRows < 1) {
      throw new IllegalArgumentException("maxRows must be at least 1, was " + maxRows);
    }
    if (maxWaiting < 1) {
      throw new IllegalArgumentException("maxWaiting must be at least 1, was " + maxWaiting);
    }
    if (target.isNegative() || target.isZero()) {
      throw new IllegalArgumentException("target must be positive, was " + target);
    }
  }

  /** Up to 64 rows in 20 ms; 4,096 waiting requests. */
  public static BatchOptions defaults() {
    return new BatchOptions(64, 4_096, Duration.ofMillis(20));
  }

  public BatchOptions withMaxRows(int maxRows) {
    return new BatchOptions(maxRows, maxWaiting, target);
  }

  public BatchOptions withMaxWaiting(int maxWaiting) {
    return new BatchOptions(maxRows, maxWaiting, target);
  }

  public BatchOptions withTarget(Duration target) {
    return new BatchOptions(maxRows, maxWaiting, target);
  }
}
