package io.quorate.consensus.store.access;

import io.quorate.core.RefusedException;
import io.quorate.core.future.FailureInspector;
import java.util.concurrent.CompletableFuture;
import java.util.function.Supplier;

/**
 * Repeats the refused writes of a restore. A restore writes at full speed, so a store on disk may
 * refuse it until a flush has freed memory.
 */
public final class RestoreWrites {
  /** Attempts need no pause: a write that may succeed later is refused only after its timeout. */
  private static final int ATTEMPTS = 5;

  private RestoreWrites() {}

  /** Calls {@code write} until it is not refused; fails with the last refusal. */
  public static <T> CompletableFuture<T> retrying(Supplier<CompletableFuture<T>> write) {
    CompletableFuture<T> result = write.get();
    for (int attempt = 1; attempt < ATTEMPTS; attempt++) {
      result =
          result.exceptionallyCompose(failure ->
              FailureInspector.cause(failure) instanceof RefusedException
                  ? write.get()
                  : CompletableFuture.failedFuture(failure));
    }
    return result;
  }
}
