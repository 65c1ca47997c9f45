package io.quorate.life;

import io.quorate.consensus.cluster.Cluster;
import io.quorate.consensus.cluster.ClusterOptions;
import io.quorate.consensus.raft.RaftOptions;
import io.quorate.consensus.topic.TopicsOptions;
import io.quorate.core.Environment;
import io.quorate.core.EnvironmentOptions;
import io.quorate.core.NodeId;
import io.quorate.core.storage.Storage;
import io.quorate.core.transport.Address;
import io.quorate.core.transport.InMemoryNetwork;
import java.util.List;
import java.util.Objects;
import java.util.Optional;
import java.util.TreeSet;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.Executor;
import java.util.concurrent.TimeUnit;
import java.util.function.Function;
import java.util.function.UnaryOperator;
import java.util.stream.IntStream;

/**
 * A cluster for unit tests, without ports or files. Threads and clocks are real, so tests may wait
 * for futures. Every kind of store opens on its nodes. Thread-safe.
 *
 * @since 0.2.0
 */
public final class TestCluster implements AutoCloseable {
  private static final int MAX_NODES = 32;
  private static final long READY_SECONDS = 120;

  private final List<Cluster> nodes = new CopyOnWriteArrayList<>();

  private TestCluster() {}

  /** Starts the nodes {@code n0}, {@code n1} and so on, and waits until they are ready. */
  public static TestCluster start(int size) {
    return start(size, UnaryOperator.identity());
  }

  /**
   * As {@link #start(int)}, and applies {@code settings} to the options of each node.
   *
   * @param size 1 to 32
   */
  public static TestCluster start(int size, UnaryOperator<ClusterOptions> settings) {
    if (size < 1 || size > MAX_NODES) {
      throw new IllegalArgumentException("size must be 1 to " + MAX_NODES + ", was " + size);
    }
    Objects.requireNonNull(settings, "settings");
    List<NodeId> founders = IntStream.range(0, size).mapToObj(i -> NodeId.of("n" + i)).toList();
    InMemoryNetwork network = new InMemoryNetwork();
    TestCluster cluster = new TestCluster();
    try {
      founders.forEach(id -> cluster.add(settings.apply(cluster.options(id, founders)), network));
      cluster.awaitReady();
      return cluster;
    } catch (RuntimeException e) {
      cluster.close();
      throw e;
    }
  }

  private ClusterOptions options(NodeId self, List<NodeId> founders) {
    List<Address> peers =
        nodes.stream().map(node -> node.environment().transport().address()).toList();
    return new ClusterOptions(
        EnvironmentOptions.of(self, "test").withPeers(peers),
        new TreeSet<>(founders),
        RaftOptions.defaults(),
        TopicsOptions.defaults(),
        Optional.empty());
  }

  private void add(ClusterOptions options, InMemoryNetwork network) {
    Environment environment =
        Environment.inMemory(options.environment(), network, Storage.inMemory());
    try {
      nodes.add(Cluster.open(environment, options));
    } catch (RuntimeException e) {
      environment.close();
      throw e;
    }
  }

  private void awaitReady() {
    for (Cluster node : nodes) {
      if (!node.ready()
          .thenApply(done -> true)
          .completeOnTimeout(false, READY_SECONDS, TimeUnit.SECONDS)
          .join()) {
        throw new IllegalStateException(
            "node " + node.environment().self() + " is not ready after " + READY_SECONDS + " s");
      }
    }
  }

  /** The node with this index, from 0. */
  public Cluster node(int index) {
    return nodes.get(index);
  }

  /**
   * Opens a store or a service on every node, and waits until all nodes are ready again.
   *
   * @return the results of {@code opener}, in the order of the nodes
   */
  public <T> List<T> open(Function<? super Cluster, T> opener) {
    List<T> opened = nodes.stream().map(opener).toList();
    awaitReady();
    return opened;
  }

  /** Closes all nodes with their stores. May be called twice. */
  @Override
  public void close() {
    // All at once: otherwise each node would wait for a majority that has gone.
    Executor threads = task -> new Thread(task, "quorate-test-cluster-close").start();
    nodes.stream()
        .map(node -> CompletableFuture.runAsync(node::close, threads))
        .toList()
        .forEach(CompletableFuture::join);
  }
}
