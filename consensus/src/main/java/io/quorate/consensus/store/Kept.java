package io.quorate.consensus.store;

import io.quorate.core.Registration;
import java.util.concurrent.CompletableFuture;

/**
 * A value that exists while this process keeps it. The value is renewed regularly, deleted when
 * this is closed, and expires some time after the process has ended. Thread-safe.
 */
public interface Kept extends Registration {
  /** The first version of the value; each renewal increases it. */
  long version();

  /**
   * A token that is higher than that of every earlier value of the key, even if the store was
   * restored from a backup in between. Resources protected by the value should refuse lower tokens.
   */
  default long fencingToken() {
    return version();
  }

  /** Returns whether the value certainly still exists, and its user has not been asked to stop. */
  boolean isKept();

  /**
   * Completes when the value is no longer kept: because it was closed, overwritten, or not renewed
   * in time. In the last case it completes a tenth of the time to live before the value can expire,
   * if no clock runs more than a tenth faster than another. A suspended process is notified later.
   * For the permits of a {@link SharedSemaphore}, it also completes when closing asks their holder
   * to stop.
   */
  CompletableFuture<Void> lost();

  /** Deletes the value. Returns at once. Idempotent. */
  @Override
  void close();
}
