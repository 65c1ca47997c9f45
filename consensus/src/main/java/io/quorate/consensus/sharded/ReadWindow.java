package io.quorate.consensus.sharded;

import io.quorate.core.future.FailureInspector;
import java.util.ArrayDeque;
import java.util.Collection;
import java.util.Queue;
import java.util.concurrent.CancellationException;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.BiPredicate;
import java.util.function.Function;
import java.util.function.Supplier;
import java.util.function.ToLongFunction;

/**
 * Limits the reads that one operation has in flight. The size of a value is unknown until it has
 * arrived, so the window begins small and follows the largest value so far. Thread-safe.
 */
final class ReadWindow {
  private static final int FIRST_READS = 16;
  private static final int MAX_READS = 1_024;
  private static final long MAX_BYTES = 4L << 20;

  /** Ends the steps whose result is not needed. No caller sees it, so all of them share it. */
  private static final CompletionException SKIPPED =
      new CompletionException(new CancellationException());

  private final Queue<Runnable> waiting = new ArrayDeque<>();
  private int size = FIRST_READS;
  private long largestBytes = 1;
  private int inFlight;

  /** True while a thread starts reads; a read that fails at once would otherwise recurse. */
  private boolean starting;

  /**
   * Starts {@code read} as soon as the window has room.
   *
   * @param bytes returns the size of a result
   */
  <T> CompletableFuture<T> read(Supplier<CompletableFuture<T>> read, ToLongFunction<T> bytes) {
    CompletableFuture<Void> admitted = new CompletableFuture<>();
    CompletableFuture<T> result =
        admitted
            .thenCompose(room -> read.get())
            .whenComplete(
                (value, failure) -> ended(failure == null ? bytes.applyAsLong(value) : 0));
    synchronized (this) {
      waiting.add(() -> admitted.complete(null));
    }
    start();
    return result;
  }

  /**
   * Applies {@code step} to the keys in their order, through a window of its own. No further step
   * begins after one has failed or returned false.
   *
   * @return whether all steps returned true
   */
  static <T> CompletableFuture<Boolean> all(
      Collection<byte[]> keys,
      Function<byte[], CompletableFuture<T>> step,
      ToLongFunction<T> bytes,
      BiPredicate<byte[], T> test) {
    ReadWindow window = new ReadWindow();
    CompletableFuture<Boolean> result = new CompletableFuture<>();
    AtomicInteger left = new AtomicInteger(keys.size());
    for (byte[] key : keys) {
      window
          .read(
              () -> result.isDone() ? CompletableFuture.failedFuture(SKIPPED) : step.apply(key),
              bytes)
          .thenApply(value -> test.test(key, value))
          .whenComplete((passed, failure) -> {
            if (failure != null) {
              result.completeExceptionally(FailureInspector.cause(failure));
            } else if (!passed || left.decrementAndGet() == 0) {
              result.complete(passed);
            }
          });
    }
    return keys.isEmpty() ? CompletableFuture.completedFuture(true) : result;
  }

  private void ended(long bytes) {
    synchronized (this) {
      inFlight--;
      largestBytes = Math.max(largestBytes, bytes);
      size = (int) Math.max(1, Math.min(Math.min(size + 3, MAX_READS), MAX_BYTES / largestBytes));
    }
    start();
  }

  private void start() {
    synchronized (this) {
      if (starting) {
        return;
      }
      starting = true;
    }
    for (Runnable next = next(); next != null; next = next()) {
      next.run();
    }
  }

  private synchronized Runnable next() {
    Runnable next = inFlight < size ? waiting.poll() : null;
    if (next == null) {
      starting = false;
    } else {
      inFlight++;
    }
    return next;
  }
}
