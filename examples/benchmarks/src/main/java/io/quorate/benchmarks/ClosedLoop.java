package io.quorate.benchmarks;

import java.util.Arrays;
import java.util.Collections;
import java.util.concurrent.ArrayBlockingQueue;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.Callable;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.Supplier;

/**
 * Keeps a fixed number of operations in flight, as a simple caller does: a thread issues them, and
 * each completion returns its slot through a blocking queue.
 */
final class ClosedLoop {
  private static final int MOST_TIMES = 1 << 22;
  private static final int TIMEOUT_SECONDS = 60;

  private final long[] nanos = new long[MOST_TIMES];
  private final AtomicInteger done = new AtomicInteger();
  private final AtomicLong failed = new AtomicLong();
  private final Supplier<CompletionStage<?>> operation;

  private ClosedLoop(Supplier<CompletionStage<?>> operation) {
    this.operation = operation;
  }

  /** Runs {@code callers} threads, each with {@code depth} operations in flight. */
  static SpeedMeasurement run(
      int callers, int depth, double seconds, Supplier<CompletionStage<?>> operation)
      throws InterruptedException, ExecutionException {
    ClosedLoop loop = new ClosedLoop(operation);
    ExecutorService threads = Executors.newFixedThreadPool(callers);
    try {
      ProductResourceUsage before = ProductResourceUsage.now();
      long begin = System.nanoTime();
      Callable<Void> caller = () -> loop.call(depth, begin + (long) (seconds * 1e9));
      long limit = (long) seconds + TIMEOUT_SECONDS;
      for (Future<Void> ended :
          threads.invokeAll(Collections.nCopies(callers, caller), limit, TimeUnit.SECONDS)) {
        if (ended.isCancelled()) {
          throw new IllegalStateException("operations have not completed within " + limit + " s");
        }
        ended.get();
      }
      return loop.outcome((System.nanoTime() - begin) / 1e9, before, ProductResourceUsage.now());
    } finally {
      threads.shutdown();
    }
  }

  private Void call(int depth, long end) throws InterruptedException {
    BlockingQueue<Boolean> free = new ArrayBlockingQueue<>(depth);
    free.addAll(Collections.nCopies(depth, true));
    while (System.nanoTime() - end < 0) {
      free.take();
      long issued = System.nanoTime();
      operation
          .get()
          .whenComplete((result, failure) -> {
            if (failure == null) {
              nanos[done.getAndIncrement() % MOST_TIMES] = System.nanoTime() - issued;
            } else if (failed.getAndIncrement() == 0) {
              failure.printStackTrace();
            }
            free.add(true);
          });
    }
    for (int slot = 0; slot < depth; slot++) {
      free.take();
    }
    return null;
  }

  private SpeedMeasurement outcome(
      double seconds, ProductResourceUsage before, ProductResourceUsage after) {
    int count = Math.max(1, done.get());
    long[] sorted = Arrays.copyOf(nanos, Math.min(count, MOST_TIMES));
    Arrays.sort(sorted);
    return new SpeedMeasurement(
        done.get() / seconds,
        sorted[sorted.length / 2] / 1e3,
        sorted[(int) (0.99 * (sorted.length - 1))] / 1e3,
        (after.cpuNanos() - before.cpuNanos()) / 1e3 / count,
        after.bytesSince(before) / count,
        after.switchesSince(before) / count,
        after.writtenSince(before) / count,
        failed.get());
  }
}
