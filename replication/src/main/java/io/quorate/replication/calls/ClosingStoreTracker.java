package io.quorate.replication.calls;

import io.quorate.core.Environment;
import io.quorate.core.EventLoop;
import io.quorate.core.RefusedException;
import io.quorate.core.Registration;
import io.quorate.core.future.FutureCombinators;
import io.quorate.core.lifecycle.ClosingStage;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.function.Supplier;

/**
 * Tracks the stores of one node that are closing. They hold their directories and names until they
 * have closed, so a store that is reopened right after {@code close} waits for them. Thread-safe.
 */
public final class ClosingStoreTracker {
  /** Limit for the wait. Stores close within about a second, unless their disk hangs. */
  private static final long TIMEOUT_NANOS = 5_000_000_000L;

  private final List<CompletableFuture<?>> underWay = new CopyOnWriteArrayList<>();

  private ClosingStoreTracker() {}

  /** Returns the closing stores of a node. */
  public static ClosingStoreTracker of(Environment environment) {
    return environment.shared(ClosingStoreTracker.class, ClosingStoreTracker::new);
  }

  /**
   * Adds a store that has begun to close, and completes {@code ending} when it has released all
   * resources.
   */
  public void begun(CompletableFuture<?> ending) {
    underWay.add(ending);
    ending.whenComplete((ended, failure) -> underWay.remove(ending));
  }

  /** Completes when all stores that are closing now have closed, usually at once. */
  public CompletableFuture<Void> ended(EventLoop loop) {
    CompletableFuture<?>[] now = underWay.toArray(CompletableFuture<?>[]::new);
    CompletableFuture<Void> ended = new CompletableFuture<>();
    if (now.length > 0) {
      loop.schedule(TIMEOUT_NANOS, () -> ended.complete(null));
    }
    CompletableFuture.allOf(now).whenComplete((all, failure) -> ended.complete(null));
    return ended;
  }

  /**
   * Returns the result of {@code opening}; fails once the environment closes, since its loops could
   * no longer complete the future.
   *
   * @param opening starts to open a store; not called if the environment has closed
   */
  public static <T> CompletableFuture<T> untilClosed(
      Environment environment, Supplier<CompletableFuture<T>> opening) {
    CompletableFuture<T> result = new CompletableFuture<>();
    Registration end =
        ClosingStage.COMPONENTS.add(
            environment,
            () -> {
              result.completeExceptionally(new RefusedException("the environment is closed"));
              return CompletableFuture.completedFuture(null);
            });
    result.whenComplete((store, failure) -> end.close());
    if (!result.isDone()) {
      FutureCombinators.orFail(result, () -> FutureCombinators.pipe(opening.get(), result));
    }
    return result;
  }
}
