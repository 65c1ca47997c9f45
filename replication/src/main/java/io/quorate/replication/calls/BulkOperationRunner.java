package io.quorate.replication.calls;

import io.quorate.core.IndeterminateException;
import io.quorate.core.OperationException;
import io.quorate.core.future.FailureInspector;
import java.util.Iterator;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.Function;
import java.util.function.IntPredicate;

/**
 * Runs many operations, a limited number at a time: when an operation ends, the next one starts.
 * Thread-safe.
 */
public final class BulkOperationRunner<T> {
  private static final int AT_ONCE = 256;

  private final Iterator<? extends T> rest;
  private final Function<T, CompletableFuture<?>> operation;
  private final IntPredicate hasRoom;
  private final CompletableFuture<Void> done = new CompletableFuture<>();
  private final AtomicInteger inFlight = new AtomicInteger();

  /** Above 0 while a thread starts operations; other threads leave the work to it. */
  private final AtomicInteger asked = new AtomicInteger();

  private volatile Throwable failure;

  /** True if the operations change the store. Set before the first one starts. */
  private boolean writes;

  /** True once an operation has succeeded, or has ended with an unknown outcome. */
  private volatile boolean tookEffect;

  private BulkOperationRunner(
      Iterator<? extends T> all,
      IntPredicate hasRoom,
      Function<T, CompletableFuture<?>> operation) {
    this.hasRoom = hasRoom;
    this.rest = all;
    this.operation = operation;
  }

  private CompletableFuture<Void> run() {
    more();
    return done;
  }

  private CompletableFuture<Void> runWrites() {
    writes = true;
    return run();
  }

  private Throwable overallFailure() {
    if (!writes || !tookEffect || !OperationException.hadNoEffect(failure)) {
      return failure;
    }
    Throwable cause = FailureInspector.cause(failure);
    return new IndeterminateException(
        "some entries may have been written, and another was refused: " + cause.getMessage(),
        cause);
  }

  private void more() {
    if (asked.getAndIncrement() != 0) {
      return;
    }
    int answered = 1;
    do {
      while (failure == null && hasRoom.test(inFlight.get()) && rest.hasNext()) {
        inFlight.incrementAndGet();
        begin(rest.next()).whenComplete(this::ended);
      }
      if (inFlight.get() == 0 && failure != null) {
        done.completeExceptionally(overallFailure());
      } else if (inFlight.get() == 0 && !rest.hasNext()) {
        done.complete(null);
      }
      answered = asked.addAndGet(-answered);
    } while (answered != 0);
  }

  private CompletableFuture<?> begin(T next) {
    try {
      return operation.apply(next);
    } catch (RuntimeException e) {
      // The store has rejected an argument.
      return CompletableFuture.failedFuture(e);
    }
  }

  private void ended(Object value, Throwable problem) {
    if (problem == null || !OperationException.hadNoEffect(problem)) {
      tookEffect = true;
    }
    if (problem != null && failure == null) {
      failure = problem;
    }
    inFlight.decrementAndGet();
    more();
  }

  /**
   * Runs {@code operation} for each of {@code all}; completes when all have ended. After a failure
   * no further operation starts, and the future fails with it.
   *
   * @param all must not change until the future completes
   */
  public static <T> CompletableFuture<Void> each(
      Iterable<? extends T> all, Function<T, CompletableFuture<?>> operation) {
    return new BulkOperationRunner<T>(all.iterator(), count -> count < AT_ONCE, operation).run();
  }

  /**
   * As {@link #each(Iterable, Function)}, for writes. If any write may have taken effect, a refusal
   * of another one is reported as an {@link IndeterminateException}.
   */
  public static <T> CompletableFuture<Void> write(
      Iterable<? extends T> all, Function<T, CompletableFuture<?>> operation) {
    return new BulkOperationRunner<T>(all.iterator(), count -> count < AT_ONCE, operation)
        .runWrites();
  }

  /** As {@link #write(Iterable, Function)}, for writes that {@code pace} counts. */
  public static <T> CompletableFuture<Void> write(
      Iterator<? extends T> all,
      BulkOperationPacer pace,
      Function<T, CompletableFuture<?>> operation) {
    return new BulkOperationRunner<T>(all, count -> count == 0 || pace.hasRoom(count), operation)
        .runWrites();
  }

  /** As {@link #each(Iterable, Function)}, for operations that {@code pace} counts. */
  public static <T> CompletableFuture<Void> each(
      Iterator<? extends T> all,
      BulkOperationPacer pace,
      Function<T, CompletableFuture<?>> operation) {
    return new BulkOperationRunner<T>(all, count -> count == 0 || pace.hasRoom(count), operation)
        .run();
  }

  /** The failure of an operation that the store does not support. */
  public static <T> CompletableFuture<T> unsupported(String what) {
    return CompletableFuture.failedFuture(
        new UnsupportedOperationException(what + " is not supported by this store"));
  }
}
