package io.quorate.replication.training.node;

import io.quorate.core.future.FutureCombinators;
import io.quorate.core.lifecycle.Scope;
import java.util.concurrent.Callable;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;

/** Runs blocking reads of the training data, and repeats those that fail. */
record DataReader(Scope scope, Executor executor, int maxFailures) {
  private static final long PAUSE_NANOS = 500_000_000L;
  private static final int MAX_DOUBLINGS = 6;

  /** Completes on the scope; fails with the last of {@code maxFailures} failures. */
  <T> CompletableFuture<T> read(Callable<T> work) {
    CompletableFuture<T> result = new CompletableFuture<>();
    attempt(work, 1, result);
    return result;
  }

  private <T> void attempt(Callable<T> work, int number, CompletableFuture<T> result) {
    scope.then(
        scope.<T>blocking(executor, work),
        (value, failure) -> {
          if (failure == null || number >= maxFailures || scope.isClosed()) {
            FutureCombinators.settle(result, value, failure);
          } else {
            scope.finishAfter(
                PAUSE_NANOS << Math.min(number - 1, MAX_DOUBLINGS),
                () -> attempt(work, number + 1, result));
          }
        });
  }
}
