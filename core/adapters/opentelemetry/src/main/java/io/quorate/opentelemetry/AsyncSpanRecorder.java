package io.quorate.opentelemetry;

import io.opentelemetry.api.trace.Span;
import io.opentelemetry.api.trace.SpanBuilder;
import io.opentelemetry.api.trace.StatusCode;
import io.opentelemetry.context.Context;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.function.Supplier;

/** Records spans around asynchronous operations. */
final class AsyncSpanRecorder {
  private AsyncSpanRecorder() {}

  /** Runs {@code operation} within a span that ends when the future completes. */
  static <T> CompletableFuture<T> around(
      SpanBuilder builder, Supplier<CompletableFuture<T>> operation) {
    Context caller = Context.current();
    Span span = builder.startSpan();
    try {
      return TracedFuture.of(caller.with(span).wrapSupplier(operation).get(), span, caller);
    } catch (RuntimeException | Error e) {
      end(span, e);
      throw e;
    }
  }

  /** Ends {@code span}, as failed unless {@code failure} is null. */
  static void end(Span span, Throwable failure) {
    if (failure != null) {
      Throwable cause =
          failure instanceof CompletionException && failure.getCause() != null
              ? failure.getCause()
              : failure;
      span.recordException(cause);
      fail(span, cause.getClass().getName(), Objects.toString(cause.getMessage(), ""));
      return;
    }
    span.end();
  }

  /**
   * Ends the span of an operation that failed. Does nothing if the span has ended.
   *
   * @param type the value of {@code error.type}: the name of an exception, or a word
   */
  static void fail(Span span, String type, String reason) {
    markFailed(span, type, reason);
    span.end();
  }

  /** As {@link #fail}, but the span stays open. */
  static void markFailed(Span span, String type, String reason) {
    span.setAttribute("error.type", type).setStatus(StatusCode.ERROR, reason);
  }
}
