package io.quorate.core.callback;

import io.quorate.core.Environment;
import io.quorate.core.future.UninterruptibleWait;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.function.Supplier;

/** Waits for futures, and rejects waits on threads that must not wait for them. */
public final class BlockingWaitGuard {
  private final Supplier<String> problem;

  /** {@code problem} returns an empty string if the calling thread may wait. */
  public BlockingWaitGuard(Supplier<String> problem) {
    this.problem = problem;
  }

  /** Returns the check for {@code environment}, on whose event loops no thread may wait. */
  static BlockingWaitGuard of(Environment environment) {
    return environment.shared(
        BlockingWaitGuard.class,
        () ->
            new BlockingWaitGuard(() ->
                environment.inEventLoop()
                    ? "an event loop of node "
                        + environment.self()
                        + " must not wait for a future: use thenApply or thenCompose instead"
                    : ""));
  }

  /** Returns whether the calling thread may wait for futures of {@code environment}. */
  public static boolean areAllowed(Environment environment) {
    return of(environment).problem.get().isEmpty();
  }

  /**
   * Waits at most {@code nanos} for {@code future}, even if the thread is interrupted.
   *
   * @return whether the future has completed, in whatever way
   */
  public static boolean await(CompletableFuture<?> future, long nanos) {
    return UninterruptibleWait.await(
        nanos,
        left -> {
          try {
            future.handle((value, failure) -> true).get(left, TimeUnit.NANOSECONDS);
            return true;
          } catch (TimeoutException e) {
            return false;
          } catch (ExecutionException e) {
            throw new AssertionError("completed with an unexpected failure", e);
          }
        });
  }

  /**
   * Refuses a wait that cannot end.
   *
   * @throws IllegalStateException with the reason
   */
  void require(Environment environment) {
    String reason = problem.get();
    if (!reason.isEmpty()) {
      IllegalStateException refusal = new IllegalStateException(reason);
      CallbackObserver.of(environment).waitRefused(refusal);
      throw refusal;
    }
  }
}
