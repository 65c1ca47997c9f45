package io.quorate.consensus.store.access;

import io.quorate.core.Environment;
import io.quorate.core.RefusedException;
import io.quorate.core.future.FailureInspector;
import java.util.BitSet;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.Executor;
import java.util.concurrent.RejectedExecutionException;
import java.util.function.Function;

/**
 * Gives each backup and restore of a node an executor of its own, because a user's stream may wait
 * for another one. Executors are reused, since an environment never releases a named executor.
 * Thread-safe.
 */
final class BackupExecutorPool {
  private final Environment environment;
  private final BitSet used = new BitSet();

  private BackupExecutorPool(Environment environment) {
    this.environment = environment;
  }

  static BackupExecutorPool of(Environment environment) {
    return environment.shared(BackupExecutorPool.class, () -> new BackupExecutorPool(environment));
  }

  /** Calls {@code work} with an executor that has no other user until the result is complete. */
  <T> CompletableFuture<T> use(Function<Executor, CompletableFuture<T>> work) {
    int number = acquire();
    Executor executor =
        task -> environment.blockingExecutor("store-backup-" + number).execute(task);
    return CompletableFuture.completedFuture(executor)
        .thenCompose(work)
        .handle((result, failure) -> {
          release(number);
          if (FailureInspector.cause(failure) instanceof RejectedExecutionException closed) {
            throw new RefusedException("the environment is closed", closed);
          } else if (failure != null) {
            throw new CompletionException(FailureInspector.cause(failure));
          }
          return result;
        });
  }

  private synchronized int acquire() {
    int number = used.nextClearBit(0);
    used.set(number);
    return number;
  }

  private synchronized void release(int number) {
    used.clear(number);
  }
}
