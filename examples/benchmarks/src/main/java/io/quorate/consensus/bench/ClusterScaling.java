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
 * SECONDS}. Their calls are divided by the CPU time of the busiest node's threads.
 *
 * <p>One thread makes all calls, and asks for the preferred node of each routed call. A second
 * figure adds an equal share of that thread's CPU time to each node. Neither figure includes an
 * application's hop to the preferred node.
 */
public final class ClusterScaling {
  private enum Workload {
    /** The first workload also warms up the cluster, and gives each key a value. */
    PUTS("puts", true, false, 4),
    ROUTED_PUTS("routed puts", true, true, 1),
    GETS("gets", false, false, 1),
    ROUTED_GETS("routed gets", false, true, 1);

    final String label;
    final boolean writes;
    final boolean routed;

    /** The length of the warm-up, as a multiple of the measured time. */
    final int warmUps;

    Workload(String label, boolean writes, boolean routed, int warmUps) {
      this.label = label;
      this.writes = writes;
      this.routed = routed;
      this.warmUps = warmUps;
    }
  }

  /** The JIT compiler favours later runs, so the small cluster runs before and after the large. */
  private static final int[] SIZES = {3, 12, 3};

  private static final int CALLERS_PER_NODE = 64;
  private static final int KEYS = 5_000;

  private final SplittableRandom random = new SplittableRandom(1);
  private final byte[] value = new byte[100];
  private final ClusterPeer peer;
  private final int nodes;

  private ClusterScaling(ClusterPeer peer, int nodes) {
    this.peer = peer;
    this.nodes = nodes;
  }

  public static void main(String[] arguments) throws Exception {
    double seconds = Double.parseDouble(arguments[1]);
    System.out.println(
        "| real nodes | sharded calls, 100 B | for each CPU second of the busiest node"
            + " | with its share of the calling thread | messages for each call | failed |");
    System.out.println("| --- ".repeat(6) + "|");
    for (int nodes : SIZES) {
      Path directory = Path.of(arguments[0], "nodes-" + nodes);
      Disk.delete(directory);
      try (ClusterPeer peer =
          new ClusterPeer(directory, nodes, ClusterPeer.Route.SHARDS_ON_ALL_NODES)) {
        ClusterScaling cluster = new ClusterScaling(peer, nodes);
        for (Workload workload : Workload.values()) {
          System.out.println(cluster.measure(workload, seconds));
        }
      } finally {
        Disk.delete(directory);
      }
    }
  }

  /** Returns a row of the table. */
  private String measure(Workload workload, double seconds) throws InterruptedException {
    peer.routeByKey(workload.routed);
    Load.Operation call = slot -> workload.writes ? peer.put(key(), value) : peer.read(key());
    Load.run(CALLERS_PER_NODE * nodes, workload.warmUps * seconds, call);
    AtomicLong calls = new AtomicLong();
    long messagesBefore = peer.messages();
    Map<Thread, Long> before = cpuNanos();
    Load.Outcome outcome =
        Load.run(
            CALLERS_PER_NODE * nodes,
            seconds,
            slot -> call.apply(slot).thenRun(calls::incrementAndGet));
    Map<Thread, Long> spent = cpuNanos();
    spent.replaceAll((thread, after) -> Math.max(0, after - before.getOrDefault(thread, 0L)));
    long busiestNanos = busiestNanos(spent);
    return String.format(
        Locale.ROOT,
        "| %d | %s | %,.0f | %,.0f | %.2f | %d |",
        nodes,
        workload.label,
        calls.get() * 1e9 / busiestNanos,
        calls.get() * 1e9 / (busiestNanos + spent.get(Thread.currentThread()) / nodes),
        (double) (peer.messages() - messagesBefore) / calls.get(),
        outcome.failures());
  }

  private long busiestNanos(Map<Thread, Long> spent) {
    long[] nanos = new long[nodes];
    spent.forEach(
        (thread, itsNanos) -> {
          for (int node = 0; node < nodes; node++) {
            if (thread.getName().contains(TlsCluster.name(node))) {
              nanos[node] += itsNanos;
            }
          }
        });
    return Arrays.stream(nanos).max().orElseThrow();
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
