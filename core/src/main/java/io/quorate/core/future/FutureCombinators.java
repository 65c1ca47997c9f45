package io.quorate.core.future;

import io.quorate.core.lifecycle.Scope;
import java.util.Collection;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.function.BiConsumer;
import java.util.function.Consumer;
import java.util.function.Function;
import java.util.function.Supplier;

/**
 * Connects futures. Each step runs on the thread that completes its future; {@link Scope#then}
 * moves a step to the loop. Failures keep their type, so a refusal stays distinguishable from an
 * unknown outcome. The methods that take a {@code result} {@linkplain FailureInspector#cause
 * unwrap} them.
 */
public final class FutureCombinators {
  private FutureCombinators() {}

  /** Completes {@code result} with {@code failure}, or with {@code value} if that is null. */
  public static <T> void settle(CompletableFuture<T> result, T value, Throwable failure) {
    if (failure == null) {
      result.complete(value);
    } else {
      result.completeExceptionally(FailureInspector.cause(failure));
    }
  }

  /** Completes {@code result} as {@code outcome} does. */
  public static <T> void pipe(CompletableFuture<T> outcome, CompletableFuture<T> result) {
    outcome.whenComplete((value, failure) -> settle(result, value, failure));
  }

  /**
   * Passes the value of {@code step} to {@code next}, which completes {@code result} now or later.
   * A failure of the step, or an exception from {@code next}, fails {@code result}.
   */
  public static <T> void onSuccess(
      CompletableFuture<T> step, CompletableFuture<?> result, Consumer<? super T> next) {
    onOutcome(
        step,
        result,
        (value, failure) -> {
          if (failure == null) {
            next.accept(value);
          } else {
            result.completeExceptionally(failure);
          }
        });
  }

  /** As {@link #onSuccess}, but {@code next} also handles a failure of the step. */
  public static <T> void onOutcome(
      CompletableFuture<T> step,
      CompletableFuture<?> result,
      BiConsumer<? super T, Throwable> next) {
    step.whenComplete((value, failure) -> {
      try {
        next.accept(value, FailureInspector.cause(failure));
      } catch (RuntimeException e) {
        result.completeExceptionally(e);
      }
    });
  }

  /** Completes once all {@code futures} have; fails then if any of them has failed. */
  public static CompletableFuture<Void> all(Collection<? extends CompletableFuture<?>> futures) {
    return CompletableFuture.allOf(futures.toArray(CompletableFuture<?>[]::new));
  }

  /** Begins {@code work} for each item in order, and waits as {@link #all} does. */
  public static <T> CompletableFuture<Void> each(
      Collection<T> items, Function<? super T, CompletableFuture<?>> work) {
    return CompletableFuture.allOf(items.stream().map(work).toArray(CompletableFuture<?>[]::new));
  }

  /** As {@link #all}, with the values in the order of {@code futures}. */
  public static <T> CompletableFuture<List<T>> values(List<CompletableFuture<T>> futures) {
    return all(futures).thenApply(done -> futures.stream().map(CompletableFuture::join).toList());
  }

  /** Runs {@code work}, which completes {@code result} later; an exception fails {@code result}. */
  public static void orFail(CompletableFuture<?> result, Runnable work) {
    try {
      work.run();
    } catch (RuntimeException e) {
      result.completeExceptionally(e);
    }
  }

  /** Completes {@code result} with the value or the exception of {@code work}. */
  public static <T> void complete(CompletableFuture<T> result, Supplier<T> work) {
    T value;
    try {
      value = work.get();
    } catch (RuntimeException e) {
      result.completeExceptionally(e);
      return;
    }
    result.complete(value);
  }

  /** Returns the future of {@code work}; a failed future if {@code work} throws. */
  public static <T> CompletableFuture<T> begun(Supplier<? extends CompletableFuture<T>> work) {
    try {
      return work.get();
    } catch (RuntimeException e) {
      return CompletableFuture.failedFuture(e);
    }
  }

  /**
   * Returns the result of {@code opening}. If that fails, the future fails only after {@code end}
   * has released the resources.
   */
  public static <T> CompletableFuture<T> endingOnFailure(
      CompletableFuture<T> opening, Supplier<CompletableFuture<Void>> end) {
    CompletableFuture<T> result = new CompletableFuture<>();
    opening.whenComplete((value, failure) -> {
      if (failure == null) {
        result.complete(value);
      } else {
        end.get()
            .whenComplete((v, e) -> result.completeExceptionally(FailureInspector.cause(failure)));
      }
    });
    return result;
  }
}
