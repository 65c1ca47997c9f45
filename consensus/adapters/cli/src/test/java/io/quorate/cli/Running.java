package io.quorate.cli;

import io.quorate.consensus.cluster.Cluster;
import io.quorate.consensus.cluster.ClusterOptions;
import io.quorate.consensus.sharded.ShardOptions;
import io.quorate.consensus.sharded.ShardedStore;
import io.quorate.core.NodeId;
import io.quorate.core.codec.Codec;
import io.quorate.core.process.StablePorts;
import io.quorate.partitioning.ConsistentHashRing;
import io.quorate.partitioning.Member;
import io.quorate.partitioning.RingOptions;
import io.quorate.replication.eventual.EventualOptions;
import io.quorate.replication.eventual.EventualStore;
import io.quorate.replication.quorum.Placement;
import io.quorate.replication.quorum.QuorumOptions;
import io.quorate.replication.quorum.QuorumStore;
import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.function.BooleanSupplier;
import java.util.function.UnaryOperator;
import java.util.stream.Collectors;
import java.util.stream.IntStream;

/** An application on real sockets and disks in this process, and the command line beside it. */
final class Running implements AutoCloseable {
  final List<Service> nodes = new ArrayList<>();
  private final Path directory;
  private final List<Integer> ports;
  private final int shards;

  record Service(
      Cluster cluster,
      ShardedStore<String, Long> accounts,
      QuorumStore<String, String> profiles,
      EventualStore<String, String> flags) {}

  Running(Path directory, int size, int shards) throws IOException {
    this.directory = directory;
    this.ports = freePorts(size);
    this.shards = shards;
  }

  static List<Integer> freePorts(int count) {
    return IntStream.of(StablePorts.free(count)).boxed().toList();
  }

  /** Starts all nodes, and waits until they are ready. */
  Running start(UnaryOperator<ClusterOptions> change) {
    nodes.clear();
    IntStream.range(0, ports.size()).forEach(node -> nodes.add(start(node, change)));
    for (Service node : nodes) {
      node.cluster().ready().join();
    }
    return this;
  }

  private Service start(int node, UnaryOperator<ClusterOptions> change) {
    String initialMembers =
        IntStream.range(0, ports.size())
            .mapToObj(each -> "n" + (each + 1) + "=127.0.0.1:" + ports.get(each))
            .collect(Collectors.joining(","));
    ClusterOptions options =
        ClusterOptions.of("n" + (node + 1), initialMembers).withDirectory(directoryOf(node + 1));
    Cluster cluster = Cluster.open(change.apply(options));
    cluster.store("prices", Codec.STRING, Codec.LONG);
    List<NodeId> ids = List.copyOf(options.initialMembers());
    RingOptions ring = RingOptions.defaults().withReplicas(Math.min(3, ids.size()));
    return new Service(
        cluster,
        cluster.sharded(
            "accounts", Codec.STRING, Codec.LONG, new ShardOptions(shards, 3, Optional.empty())),
        QuorumStore.open(
                cluster.environment(),
                Placement.of(ConsistentHashRing.of(Member.all(ids, NodeId::value), ring)),
                Codec.STRING,
                Codec.STRING,
                QuorumOptions.in("profiles"))
            .join(),
        EventualStore.open(
                cluster.environment(), ids, Codec.STRING, Codec.STRING, EventualOptions.in("flags"))
            .join());
  }

  Path directoryOf(int node) {
    return directory.resolve("n" + node);
  }

  Service first() {
    return nodes.get(0);
  }

  Output quorate(String... arguments) {
    Map<String, String> variables = Map.of("QUORATE_NODE", "127.0.0.1:" + ports.get(0));
    List<String> line = new ArrayList<>(List.of(arguments));
    line.add("--silence=20s");
    return Output.of(options -> options.connect(variables), line.toArray(String[]::new));
  }

  /** Waits for {@code condition}; the time limit of the test ends a wait in vain. */
  static void await(BooleanSupplier condition) throws InterruptedException {
    while (!condition.getAsBoolean()) {
      Thread.sleep(20);
    }
  }

  void stop() {
    nodes.forEach(node -> node.cluster().close());
  }

  @Override
  public void close() {
    stop();
  }
}
