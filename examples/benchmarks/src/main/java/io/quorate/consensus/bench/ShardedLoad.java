package io.quorate.consensus.bench;

import java.io.IOException;
import java.io.UncheckedIOException;
import java.lang.management.ManagementFactory;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.SplittableRandom;
import java.util.concurrent.atomic.AtomicLong;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/** Loads the sharded store of a real cluster from one thread, and measures the cost of a call. */
final class ShardedLoad implements AutoCloseable {
  private static final int KEYS = 5_000;

  /** Nodes that wait for a core must not elect other leaders, which would unbalance the shards. */
  private static final Duration ELECTION_TIMEOUT = Duration.ofSeconds(3);

  /** The calls of a turn. A routed call runs on the node that its key prefers. */
  record Workload(boolean writes, boolean routed, int callersPerNode) {}

  /**
   * The outcome of a turn.
   *
   * @param capacity calls for each CPU second of the busiest node. For routed calls, each node also
   *     bears an equal share of the calling thread, which finds the preferred node
   * @param messages for each call
   * @param writes system calls that write to a socket or a file, for each call
   */
  record Turn(double capacity, double messages, double writes, long failures) {}

  private record Totals(Map<Thread, Long> cpuNanos, long calls, long messages, long writes) {}

  private final AtomicLong calls = new AtomicLong();
  private final SplittableRandom random = new SplittableRandom(1);
  private final byte[] value = new byte[100];
  private final ClusterPeer peer;
  private final int nodes;

  ShardedLoad(Path directory, int nodes) throws Exception {
    this.peer =
        new ClusterPeer(
            directory,
            nodes,
            ClusterPeer.Route.SHARDS_ON_ALL_NODES,
            options -> options.withRaft(options.raft().withElectionTimeout(ELECTION_TIMEOUT)));
    this.nodes = nodes;
  }

  /** Measures the last three quarters of a turn, during which all callers are busy. */
  Turn run(Workload workload, double seconds) throws InterruptedException {
    peer.routeByKey(workload.routed);
    Load.Operation call = slot -> workload.writes ? peer.put(key(), value) : peer.read(key());
    long beganNanos = System.nanoTime();
    List<Totals> totals = new ArrayList<>();
    Load.Outcome outcome =
        Load.runWhile(
            workload.callersPerNode * nodes,
            () -> {
              double dueSeconds = totals.isEmpty() ? seconds / 4 : seconds;
              if (System.nanoTime() - beganNanos >= dueSeconds * 1e9) {
                totals.add(new Totals(cpuNanos(), calls.get(), peer.messages(), writeCalls()));
              }
              return totals.size() < 2;
            },
            slot -> call.apply(slot).thenRun(calls::incrementAndGet));
    Totals before = totals.get(0);
    Totals after = totals.get(1);
    Map<Thread, Long> spent = after.cpuNanos;
    spent.replaceAll(
        (thread, nanos) -> Math.max(0, nanos - before.cpuNanos.getOrDefault(thread, 0L)));
    long routingNanos = workload.routed ? spent.get(Thread.currentThread()) / nodes : 0;
    double count = after.calls - before.calls;
    return new Turn(
        count * 1e9 / (busiestNanos(spent) + routingNanos),
        (after.messages - before.messages) / count,
        (after.writes - before.writes) / count,
        outcome.failures());
  }

  private long busiestNanos(Map<Thread, Long> spent) {
    long[] nanos = new long[nodes];
    spent.forEach((thread, itsNanos) -> {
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
                thread -> ManagementFactory.getThreadMXBean().getThreadCpuTime(thread.threadId())));
  }

  private static long writeCalls() {
    try (Stream<String> lines = Files.lines(Path.of("/proc/self/io"))) {
      return lines
          .filter(line -> line.startsWith("syscw: "))
          .mapToLong(line -> Long.parseLong(line.split(" ")[1]))
          .sum();
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  private byte[] key() {
    return ByteBuffer.allocate(Long.BYTES).putLong(random.nextInt(KEYS)).array();
  }

  @Override
  public void close() {
    peer.close();
  }
}
