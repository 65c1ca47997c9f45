package io.quorate.benchmarks;

import com.sun.management.OperatingSystemMXBean;
import com.sun.management.ThreadMXBean;
import java.lang.management.ManagementFactory;
import java.util.Arrays;
import java.util.HashMap;
import java.util.Map;
import java.util.concurrent.ArrayBlockingQueue;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.IntFunction;

/**
 * Keeps a fixed number of operations in flight, as a simple caller does: one thread issues them,
 * and each completion returns its slot through a blocking queue. Shares no code with the modules'
 * own drivers, so that figures that depend on a driver are detected.
 */
final class ClosedLoop {
  private static final int MOST_TIMES = 1 << 22;

  private ClosedLoop() {}

  static Outcome run(int depth, double seconds, IntFunction<CompletionStage<?>> operation)
      throws InterruptedException {
    OperatingSystemMXBean system =
        (OperatingSystemMXBean) ManagementFactory.getOperatingSystemMXBean();
    BlockingQueue<Integer> free = new ArrayBlockingQueue<>(depth);
    for (int slot = 0; slot < depth; slot++) {
      free.add(slot);
    }
    long[] nanos = new long[MOST_TIMES];
    AtomicInteger done = new AtomicInteger();
    AtomicLong failed = new AtomicLong();
    Map<Long, Long> allocatedBefore = allocated();
    long cpuBefore = system.getProcessCpuTime();
    long begin = System.nanoTime();
    long end = begin + (long) (seconds * 1e9);
    while (System.nanoTime() - end < 0) {
      int slot = free.take();
      long issued = System.nanoTime();
      operation
          .apply(slot)
          .whenComplete(
              (result, failure) -> {
                if (failure == null) {
                  nanos[done.getAndIncrement() % MOST_TIMES] = System.nanoTime() - issued;
                } else {
                  failed.incrementAndGet();
                }
                free.add(slot);
              });
    }
    int count = done.get();
    double elapsed = (System.nanoTime() - begin) / 1e9;
    double cpu = (system.getProcessCpuTime() - cpuBefore) / 1e3 / Math.max(1, count);
    double bytes = (double) allocatedSince(allocatedBefore) / Math.max(1, count);
    for (int slot = 0; slot < depth; slot++) {
      free.take();
    }
    long[] sorted = Arrays.copyOf(nanos, Math.min(count, MOST_TIMES));
    Arrays.sort(sorted);
    return new Outcome(
        count / elapsed, at(sorted, 0.5) / 1e3, at(sorted, 0.99) / 1e3, cpu, bytes, failed.get());
  }

  /** The bytes that each living thread has allocated, by its id. */
  private static Map<Long, Long> allocated() {
    ThreadMXBean threads = (ThreadMXBean) ManagementFactory.getThreadMXBean();
    Map<Long, Long> bytes = new HashMap<>();
    for (long id : threads.getAllThreadIds()) {
      bytes.put(id, threads.getThreadAllocatedBytes(id));
    }
    return bytes;
  }

  /** Misses the allocations of threads that have ended meanwhile. */
  private static long allocatedSince(Map<Long, Long> before) {
    return allocated().entrySet().stream()
        .mapToLong(now -> Math.max(0, now.getValue() - before.getOrDefault(now.getKey(), 0L)))
        .sum();
  }

  private static long at(long[] sorted, double quantile) {
    return sorted.length == 0 ? 0 : sorted[(int) (quantile * (sorted.length - 1))];
  }
}
