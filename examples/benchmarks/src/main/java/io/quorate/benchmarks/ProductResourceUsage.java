package io.quorate.benchmarks;

import com.sun.management.ThreadMXBean;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.lang.management.ManagementFactory;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.HashMap;
import java.util.Map;
import java.util.Optional;
import java.util.stream.Stream;

/**
 * The resources that a product has used so far. CPU time, thread switches and written bytes include
 * child processes; allocation covers this JVM. The switches and allocation of threads that have
 * ended are not counted.
 *
 * @param switches by thread; empty without Linux's {@code /proc}
 * @param bytes by thread
 * @param written the bytes that each process has written for the disk, synced or not; empty without
 *     {@code /proc}
 */
record ProductResourceUsage(
    long cpuNanos, Map<Long, Long> switches, Map<Long, Long> bytes, Map<Long, Long> written) {
  static ProductResourceUsage now() {
    Map<Long, Long> switches = new HashMap<>();
    processes().forEach(process -> addSwitches(process.pid(), switches));
    ThreadMXBean threads = (ThreadMXBean) ManagementFactory.getThreadMXBean();
    Map<Long, Long> bytes = new HashMap<>();
    for (long id : threads.getAllThreadIds()) {
      bytes.put(id, threads.getThreadAllocatedBytes(id));
    }
    Map<Long, Long> written = new HashMap<>();
    processes().forEach(process -> addWritten(process.pid(), written));
    return new ProductResourceUsage(cpuNanosNow(), switches, bytes, written);
  }

  static long cpuNanosNow() {
    return processes()
        .mapToLong(process -> process.info().totalCpuDuration().orElse(Duration.ZERO).toNanos())
        .sum();
  }

  private static Stream<ProcessHandle> processes() {
    return Stream.concat(Stream.of(ProcessHandle.current()), ProcessHandle.current().descendants());
  }

  private static void addSwitches(long process, Map<Long, Long> switches) {
    Path tasks = Path.of("/proc", Long.toString(process), "task");
    for (String thread : Optional.ofNullable(tasks.toFile().list()).orElse(new String[0])) {
      try {
        for (String line : Files.readAllLines(tasks.resolve(thread).resolve("status"))) {
          if (line.contains("ctxt_switches:")) {
            switches.merge(Long.valueOf(thread), Long.valueOf(line.split("\\s+")[1]), Long::sum);
          }
        }
      } catch (IOException e) {
        if (Files.exists(tasks.resolve(thread))) {
          throw new UncheckedIOException(e);
        }
      }
    }
  }

  private static void addWritten(long process, Map<Long, Long> written) {
    Path counters = Path.of("/proc", Long.toString(process), "io");
    try {
      for (String line : Files.readAllLines(counters)) {
        if (line.startsWith("write_bytes:")) {
          written.put(process, Long.valueOf(line.split("\\s+")[1]));
        }
      }
    } catch (IOException e) {
      if (Files.exists(counters)) {
        throw new UncheckedIOException(e);
      }
    }
  }

  double writtenSince(ProductResourceUsage before) {
    return written.isEmpty() ? Double.NaN : growth(before.written, written);
  }

  double switchesSince(ProductResourceUsage before) {
    return switches.isEmpty() ? Double.NaN : growth(before.switches, switches);
  }

  double bytesSince(ProductResourceUsage before) {
    return growth(before.bytes, bytes);
  }

  private static long growth(Map<Long, Long> before, Map<Long, Long> after) {
    return after.entrySet().stream()
        .mapToLong(now -> Math.max(0, now.getValue() - before.getOrDefault(now.getKey(), 0L)))
        .sum();
  }
}
