package io.quorate.consensus.bench;

import io.quorate.consensus.cluster.Cluster;
import io.quorate.consensus.cluster.ClusterOptions;
import io.quorate.consensus.sharded.ShardOptions;
import io.quorate.core.NodeId;
import io.quorate.core.codec.Codec;
import io.quorate.core.sim.SimNode;
import io.quorate.core.sim.Simulation;
import io.quorate.core.sim.SimulationOptions;
import java.lang.management.ManagementFactory;
import java.nio.ByteBuffer;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.SplittableRandom;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.BiFunction;
import java.util.stream.Collectors;
import java.util.stream.IntStream;

/**
 * Compares clusters of 3 and 12 nodes on one machine: {@code ClusterScaling [DIRECTORY SECONDS]}.
 * Simulated nodes each have a link of 100 Mbit/s. With arguments, real nodes also run, and their
 * puts are divided by the CPU time of the busiest node's threads.
 */
public final class ClusterScaling {
  private static final int[] SIZES = {3, 12};

  /** The JIT compiler favours later runs, so the small cluster runs before and after the large. */
  private static final int[] REAL_SIZES = {3, 12, 3};

  private static final int CALLERS_PER_NODE = 64;
  private static final int KEYS = 5_000;
  private static final Duration WARM_UP = Duration.ofSeconds(3);
  private static final Duration MEASURED = Duration.ofSeconds(3);

  private final SplittableRandom random = new SplittableRandom(1);
  private final byte[] large = new byte[4 << 10];
  private long succeeded;
  private boolean ended;

  private ClusterScaling() {}

  public static void main(String[] arguments) throws Exception {
    for (int nodes : SIZES) {
      System.out.printf(
          Locale.ROOT,
          "%d simulated nodes, puts of 4 KiB a second: Cluster.store %,d, shards %,d%n",
          nodes,
          new ClusterScaling().simulate(nodes, false),
          new ClusterScaling().simulate(nodes, true));
    }
    for (int nodes : arguments.length == 0 ? new int[0] : REAL_SIZES) {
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

  private long simulate(int count, boolean sharded) {
    try (Simulation sim =
        Simulation.of(
            SimulationOptions.seeded(1).withBuggify(false).withMaxEvents(Long.MAX_VALUE))) {
      List<NodeId> ids =
          IntStream.range(0, count).mapToObj(TlsCluster::name).map(NodeId::of).toList();
      String founders =
          ids.stream().map(id -> id + "=" + SimNode.addressOf(id)).collect(Collectors.joining(","));
      List<Cluster> nodes = new ArrayList<>();
      List<BiFunction<byte[], byte[], CompletableFuture<?>>> puts = new ArrayList<>();
      for (NodeId id : ids) {
        Cluster node =
            sim.node(id, its -> Cluster.open(its, ClusterOptions.of(id.value(), founders)))
                .service();
        nodes.add(node);
        puts.add(
            sharded
                ? node.sharded("map", Codec.BYTES, Codec.BYTES, ShardOptions.forNodes(count))::put
                : node.store("map", Codec.BYTES, Codec.BYTES)::put);
      }
      nodes.forEach(node -> sim.await(node.ready(), Duration.ofMinutes(5)));
      sim.run(Duration.ofSeconds(10));
      sim.network().bandwidth(100_000_000);
      for (int caller = 0; caller < CALLERS_PER_NODE * count; caller++) {
        repeat(puts.get(caller % count));
      }
      sim.run(WARM_UP);
      succeeded = 0;
      sim.run(MEASURED);
      ended = true;
      return succeeded / MEASURED.toSeconds();
    }
  }

  private void repeat(BiFunction<byte[], byte[], CompletableFuture<?>> put) {
    put.apply(key(), large)
        .whenComplete(
            (version, failure) -> {
              succeeded += failure == null ? 1 : 0;
              if (!ended) {
                repeat(put);
              }
            });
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
