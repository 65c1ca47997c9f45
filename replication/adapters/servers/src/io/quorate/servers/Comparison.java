package io.quorate.servers;

import com.sun.management.ThreadMXBean;
import java.lang.management.ManagementFactory;
import java.util.Arrays;
import java.util.Locale;
import java.util.Map;
import java.util.TreeMap;

/**
 * Compares an adapter with the bare client against one server. They take turns, in alternating
 * order, since the speed of a machine changes from second to second.
 */
public final class Comparison {
  private static final int PAIRS = Integer.getInteger("rounds", 41);
  private static final int WARM_UP = 8;

  /** One turn of one side. */
  public interface Turn {
    void run() throws Exception;
  }

  /** The resources that one side has used in all of its turns. */
  private static final class Cost {
    long nanos;
    long clientNanos;
    long serverNanos;
    long bytes;
  }

  private final ProcessHandle server;
  private final int operations;

  /** Prepares comparisons whose turns have the given number of operations. */
  public Comparison(TestServer server, int operations) {
    this.server = ProcessHandle.of(server.pid()).orElseThrow();
    this.operations = operations;
  }

  /** Prints the adapter's relative throughput, and the cost of an operation on each side. */
  public void print(String name, Turn bare, Turn adapter) throws Exception {
    for (int pair = 0; pair < WARM_UP; pair++) {
      bare.run();
      adapter.run();
    }
    Cost ofBare = new Cost();
    Cost ofAdapter = new Cost();
    double[] ratios = new double[PAIRS];
    for (int pair = 0; pair < PAIRS; pair++) {
      if (pair % 2 == 0) {
        ratios[pair] = measure(bare, ofBare) / measure(adapter, ofAdapter);
      } else {
        ratios[pair] = 1 / measure(adapter, ofAdapter) * measure(bare, ofBare);
      }
    }
    Arrays.sort(ratios);
    System.out.printf(
        Locale.ROOT,
        "%s: adapter/bare %.3f (median of %d pairs, quartiles %.2f and %.2f)%n",
        name,
        ratios[PAIRS / 2],
        PAIRS,
        ratios[PAIRS / 4],
        ratios[PAIRS * 3 / 4]);
    print("bare", ofBare);
    print("adapter", ofAdapter);
  }

  private void print(String side, Cost cost) {
    double all = (double) PAIRS * operations;
    System.out.printf(
        Locale.ROOT,
        "  %-7s %,9.0f/s; each: %,.1f us CPU in the client, %,.1f us in the server, %,.0f bytes%n",
        side,
        all * 1e9 / cost.nanos,
        cost.clientNanos / 1e3 / all,
        cost.serverNanos / 1e3 / all,
        cost.bytes / all);
  }

  /** Returns the duration of the turn in nanoseconds. */
  private double measure(Turn turn, Cost cost) throws Exception {
    Map<Long, Long> allocated = allocatedBytes();
    cost.serverNanos -= cpuNanos(server);
    cost.clientNanos -= cpuNanos(ProcessHandle.current());
    long beganNanos = System.nanoTime();
    turn.run();
    long nanos = System.nanoTime() - beganNanos;
    cost.nanos += nanos;
    cost.clientNanos += cpuNanos(ProcessHandle.current());
    cost.serverNanos += cpuNanos(server);
    allocatedBytes().forEach((id, bytes) -> cost.bytes += bytes - allocated.getOrDefault(id, 0L));
    return nanos;
  }

  private static long cpuNanos(ProcessHandle process) {
    return process.info().totalCpuDuration().orElseThrow().toNanos();
  }

  /** Returns the bytes by thread. A thread that ends during a turn is not counted. */
  private static Map<Long, Long> allocatedBytes() {
    ThreadMXBean threads = (ThreadMXBean) ManagementFactory.getThreadMXBean();
    Map<Long, Long> bytes = new TreeMap<>();
    for (long id : threads.getAllThreadIds()) {
      bytes.put(id, threads.getThreadAllocatedBytes(id));
    }
    bytes.values().removeIf(unknown -> unknown < 0);
    return bytes;
  }
}
