package io.quorate.resilience.serving;

import java.time.Duration;
import java.util.Objects;

/**
 * The options of a {@link ModelServer}.
 *
 * @param maxBytes limit for the sum of {@link Model#bytes} of all loaded models; at least 1
 * @param batches options for the batches of each model
 * @param retryAfter the time after a failed load before the next request tries again
 * @param loadTimeout the time after which a loader that has not returned is interrupted, and the
 *     load has failed
 */
public record ServingOptions(
    long maxBytes, BatchOptions batches, Duration retryAfter, Duration loadTimeout) {
  public ServingOptions {
    if (maxBytes < 1) {
      throw new IllegalArgumentException("maxBytes must be at least 1, was " + maxBytes);
    }
    Objects.requireNonNull(batches, "batches");
    if (retryAfter.isNegative()) {
      throw new IllegalArgumentException("retryAfter must not be negative, was " + retryAfter);
    }
    if (loadTimeout.isNegative() || loadTimeout.isZero()) {
      throw new IllegalArgumentException("loadTimeout must be positive, was " + loadTimeout);
    }
  }

  /**
   * Up to {@code maxBytes} for all models, default batches, 5 s between failed loads, and 10 min
   * for a load.
   */
  public static ServingOptions memory(long maxBytes) {
    return new ServingOptions(
        maxBytes, BatchOptions.defaults(), Duration.ofSeconds(5), Duration.ofMinutes(10));
  }

  public ServingOptions withBatches(BatchOptions batches) {
    return new ServingOptions(maxBytes, batches, retryAfter, loadTimeout);
  }

  public ServingOptions withRetryAfter(Duration retryAfter) {
    return new ServingOptions(maxBytes, batches, retryAfter, loadTimeout);
  }

  public ServingOptions withLoadTimeout(Duration loadTimeout) {
    return new ServingOptions(maxBytes, batches, retryAfter, loadTimeout);
  }
}
