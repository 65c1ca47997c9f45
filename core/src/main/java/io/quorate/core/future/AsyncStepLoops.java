package io.quorate.core.future;

import java.io.IOException;
import java.util.Collection;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.stream.IntStream;

/**
 * Loops of asynchronous steps. Neither the stack nor a chain of futures grows with their length.
 */
public final class AsyncStepLoops {
  private AsyncStepLoops() {}

  /** One step, which may use a stream that blocks. */
  @FunctionalInterface
  public interface Step<T, R> {
    CompletableFuture<R> take(T input) throws IOException;
  }

  /** Runs {@code step} on {@code executor}, after {@code before}. */
  public static <T, R> CompletableFuture<R> then(
      Executor executor, CompletableFuture<T> before, Step<T, R> step) {
    return before.thenComposeAsync(
        input -> {
          try {
            return step.take(input);
          } catch (IOException e) {
            return CompletableFuture.failedFuture(e);
          }
        },
        executor);
  }

  /** Calls {@code step} repeatedly with its previous result, until the result is empty. */
  public static <T> CompletableFuture<Void> repeat(
      Executor executor, T first, Step<T, Optional<T>> step) {
    CompletableFuture<Void> end = new CompletableFuture<>();
    repeat(executor, first, step, end);
    return end;
  }

  private static <T> void repeat(
      Executor executor, T input, Step<T, Optional<T>> step, CompletableFuture<Void> end) {
    FutureCombinators.onSuccess(
        then(executor, CompletableFuture.completedFuture(input), step),
        end,
        next ->
            next.ifPresentOrElse(
                more -> repeat(executor, more, step, end), () -> end.complete(null)));
  }

  /** Runs {@code step} for one item after another. */
  public static <T> CompletableFuture<Void> each(
      Executor executor, Collection<T> items, Step<T, Void> step) {
    return repeat(
        executor,
        items.iterator(),
        left ->
            left.hasNext()
                ? step.take(left.next()).thenApply(done -> Optional.of(left))
                : CompletableFuture.completedFuture(Optional.empty()));
  }

  /** Divides {@code items} into views of at most {@code size} items. */
  public static <T> List<List<T>> batches(List<T> items, int size) {
    return IntStream.iterate(0, from -> from < items.size(), from -> from + size)
        .mapToObj(from -> items.subList(from, Math.min(items.size(), from + size)))
        .toList();
  }
}
