package io.quorate.benchmarks.features;

import com.sun.management.ThreadMXBean;
import java.lang.management.ManagementFactory;
import java.util.Arrays;
import java.util.Map;
import java.util.concurrent.Callable;
import java.util.function.Function;
import java.util.function.LongSupplier;
import java.util.stream.Collectors;

/**
 * The cost of one operation. CPU time and allocation are those of the Java threads of this process,
 * without the garbage collector and the JIT compiler.
 */
record OperationCost(double seconds, double cpuSeconds, double bytes, double frames) {
  private static final ThreadMXBean THREADS = (ThreadMXBean) ManagementFactory.getThreadMXBean();

  /** Runs {@code work}, which returns its number of operations. */
  static OperationCost of(LongSupplier frames, Callable<Long> work) throws Exception {
    Map<Long, Long> cpu = byThread(THREADS::getThreadCpuTime);
    Map<Long, Long> bytes = byThread(THREADS::getThreadAllocatedBytes);
    long framesBefore = frames.getAsLong();
    long beganNanos = System.nanoTime();
    double count = work.call();
    return new OperationCost(
        (System.nanoTime() - beganNanos) / 1e9 / count,
        growth(cpu, byThread(THREADS::getThreadCpuTime)) / 1e9 / count,
        growth(bytes, byThread(THREADS::getThreadAllocatedBytes)) / count,
        (frames.getAsLong() - framesBefore) / count);
  }

  /** The cost of work in another process, of which only the CPU time is known. */
  static OperationCost ofCpu(double cpuSeconds) {
    return new OperationCost(Double.NaN, cpuSeconds, Double.NaN, Double.NaN);
  }

  double perSecond() {
    return 1 / seconds;
  }

  double millis() {
    return seconds * 1e3;
  }

  double cpuMillis() {
    return cpuSeconds * 1e3;
  }

  double cpuMicros() {
    return cpuSeconds * 1e6;
  }

  private static Map<Long, Long> byThread(Function<Long, Long> figure) {
    return Arrays.stream(THREADS.getAllThreadIds())
        .boxed()
        .collect(Collectors.toMap(id -> id, figure));
  }

  private static long growth(Map<Long, Long> before, Map<Long, Long> after) {
    return after.entrySet().stream()
        .mapToLong(now -> Math.max(0, now.getValue() - before.getOrDefault(now.getKey(), 0L)))
        .sum();
  }
}
