package io.quorate.consensus.bench;

import java.lang.management.ManagementFactory;
import java.nio.ByteBuffer;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.Locale;
import java.util.Map;
import java.util.SplittableRandom;
import java.util.concurrent.atomic.AtomicLong;
import java.util.stream.Collectors;

/**
 * Compares real clusters of 3 and 12 nodes on one machine: {@code ClusterScaling DIRECTORY
 * SECONDS}. Their puts are divided by the CPU time of the busiest node's threads.
 */
public final class ClusterScaling {

  /** The JIT compiler favours later runs, so the small cluster runs before and after the large. */
  private static final int[] SIZES = {3, 12, 3};

  private static final int CALLERS_PER_NODE = 64;
  private static final int KEYS = 5_000;

  private final SplittableRandom random = new SplittableRandom(1);

  private ClusterScaling() {}

  public static void main(String[] arguments) throws Exception {
    for (int nodes : SIZES) {
      System.out.printf(
          Locale.ROOT,
          "%d real nodes, sharded puts of 100 B per CPU second of the busiest: %,.0f%n",
          nodes,
          new ClusterScaling()
              .measure(
                  Path.of(arguments[0], "nodes-" + nodes),
                  nodes,
                  Double.parseDouble(arguments[1])));
    }
  }

  private double measure(Path directory, int count, double seconds) throws Exception {
    Disk.delete(directory);
    byte[] value = new byte[100];
    AtomicLong puts = new AtomicLong();
    try (ClusterPeer peer =
        new ClusterPeer(directory, count, ClusterPeer.Route.SHARDS_ON_ALL_NODES)) {
      Load.run(CALLERS_PER_NODE * count, 4 * seconds, slot -> peer.put(key(), value));
      Map<Thread, Long> before = cpuNanos();
      Load.run(
          CALLERS_PER_NODE * count,
          seconds,
          slot -> peer.put(key(), value).thenRun(puts::incrementAndGet));
      long[] nanos = new long[count];
      cpuNanos()
          .forEach(
              (thread, after) -> {
                for (int node = 0; node < count; node++) {
                  if (thread.getName().contains(TlsCluster.name(node))) {
                    nanos[node] += Math.max(0, after - before.getOrDefault(thread, 0L));
                  }
                }
              });
      return puts.get() * 1e9 / Arrays.stream(nanos).max().orElseThrow();
    } finally {
      Disk.delete(directory);
    }
  }

  private static Map<Thread, Long> cpuNanos() {
    return Thread.getAllStackTraces().keySet().stream()
        .collect(
            Collectors.toMap(
                thread -> thread,
                thread -> ManagementFactory.getThreadMXBean().getThreadCpuTime(thread.getId())));
  }

  private byte[] key() {
    return ByteBuffer.allocate(Long.BYTES).putLong(random.nextInt(KEYS)).array();
  }
}
