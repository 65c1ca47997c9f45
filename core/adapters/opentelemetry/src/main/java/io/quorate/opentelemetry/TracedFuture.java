package io.quorate.opentelemetry;

import io.opentelemetry.api.trace.Span;
import io.opentelemetry.context.Context;
import java.util.concurrent.CancellationException;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;

/**
 * The result of a traced operation, whose dependent stages run in the caller's context.
 *
 * <p>Completing or cancelling it, as {@code orTimeout} does, acts on the operation. Threads wait on
 * the operation's own future first, because that future refuses to block an event loop.
 */
final class TracedFuture<T> extends CompletableFuture<T> {
  private final CompletableFuture<T> operation;

  private TracedFuture(CompletableFuture<T> operation) {
    this.operation = operation;
  }

  /** Returns a future that completes after {@code operation} has ended {@code span}. */
  static <T> CompletableFuture<T> of(CompletableFuture<T> operation, Span span, Context caller) {
    TracedFuture<T> traced = new TracedFuture<>(operation);
    operation.whenComplete((value, failure) -> {
      try {
        AsyncSpanRecorder.end(span, failure);
      } finally {
        caller.wrap(() -> traced.settle(value, failure)).run();
      }
    });
    return traced;
  }

  private void settle(T value, Throwable failure) {
    if (failure == null) {
      super.complete(value);
    } else {
      super.completeExceptionally(failure);
    }
  }

  @Override
  public boolean complete(T value) {
    return operation.complete(value);
  }

  @Override
  public boolean completeExceptionally(Throwable failure) {
    return operation.completeExceptionally(failure);
  }

  @Override
  public boolean cancel(boolean mayInterruptIfRunning) {
    return operation.cancel(mayInterruptIfRunning);
  }

  @Override
  public T get() throws InterruptedException, ExecutionException {
    try {
      operation.get();
    } catch (ExecutionException | CancellationException e) {
      // This future reports the failure once the span has ended.
    }
    return super.get();
  }

  @Override
  public T get(long timeout, TimeUnit unit)
      throws InterruptedException, ExecutionException, TimeoutException {
    try {
      operation.get(timeout, unit);
    } catch (ExecutionException | CancellationException e) {
      // This future reports the failure once the span has ended.
    }
    return super.get(timeout, unit);
  }

  @Override
  public T join() {
    try {
      operation.join();
    } catch (CompletionException | CancellationException e) {
      // This future reports the failure once the span has ended.
    }
    return super.join();
  }
}
