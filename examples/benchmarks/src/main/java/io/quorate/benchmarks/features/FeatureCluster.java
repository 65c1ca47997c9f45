package io.quorate.benchmarks.features;

import io.quorate.consensus.bench.LoopbackPorts;
import io.quorate.consensus.cluster.Cluster;
import io.quorate.consensus.cluster.ClusterOptions;
import io.quorate.core.Environment;
import io.quorate.core.EnvironmentOptions;
import io.quorate.core.MetricsRegistry;
import io.quorate.core.NodeId;
import io.quorate.core.transport.Address;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.TimeUnit;
import java.util.function.Function;
import java.util.stream.Collectors;
import java.util.stream.IntStream;

/** Three nodes and a remote client in this JVM, on loopback and with default options. */
final class FeatureCluster implements AutoCloseable {
  static final int NODES = 3;

  private final List<Cluster> nodes = new ArrayList<>();
  private final Environment client;

  FeatureCluster(Path directory) throws Exception {
    List<Integer> ports = LoopbackPorts.free(NODES + 1);
    String members =
        IntStream.range(0, NODES)
            .mapToObj(i -> "n" + i + "=127.0.0.1:" + ports.get(i))
            .collect(Collectors.joining(","));
    for (int i = 0; i < NODES; i++) {
      String name = "n" + i;
      nodes.add(
          Cluster.open(ClusterOptions.of(name, members).withDirectory(directory.resolve(name))));
    }
    awaitReady();
    client =
        Environment.real(
            EnvironmentOptions.of(NodeId.of("client"), "quorate")
                .withListen(new Address("127.0.0.1", ports.get(NODES)))
                .withPeers(new Address("127.0.0.1", ports.get(0))));
  }

  /** Opens a component on each node, and waits until all are ready. */
  <T> List<T> open(Function<Cluster, T> component) throws Exception {
    List<T> opened = nodes.stream().map(component).toList();
    awaitReady();
    return opened;
  }

  private void awaitReady() throws Exception {
    for (Cluster node : nodes) {
      node.ready().get(1, TimeUnit.MINUTES);
    }
  }

  Environment client() {
    return client;
  }

  List<NodeId> members() {
    return nodes.stream().map(node -> node.environment().self()).toList();
  }

  /** The frames that the nodes and the client have received. */
  long frames() {
    return framesOf(client) + nodes.stream().mapToLong(node -> framesOf(node.environment())).sum();
  }

  private static long framesOf(Environment environment) {
    return ((MetricsRegistry) environment.metrics()).value("transport_frames_received_total");
  }

  @Override
  public void close() {
    client.close();
    nodes.forEach(Cluster::close);
  }
}
