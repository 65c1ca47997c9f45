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
import java.util.Collections;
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
  private final InMemoryNetwork network = new InMemoryNetwork();
  private final List<Host> hosts = new CopyOnWriteArrayList<>();
  private final List<Opening<?>> openings = new CopyOnWriteArrayList<>();

  /** The parts of a node that outlive a restart. */
  private record Host(ClusterOptions options, Address address, Storage storage) {}

  /** A call of {@link #open}, with its current result on each node. */
  private record Opening<T>(Function<? super Cluster, T> opener, List<T> results) {
    void repeat(int index, Cluster node) {
      results.set(index, opener.apply(node));
    }
  }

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
    List<NodeId> initialMembers =
        IntStream.range(0, size).mapToObj(i -> NodeId.of("n" + i)).toList();
    TestCluster cluster = new TestCluster();
    try {
      initialMembers.forEach(
          id -> cluster.add(settings.apply(cluster.options(id, initialMembers))));
      cluster.awaitReady();
      return cluster;
    } catch (RuntimeException e) {
      cluster.close();
      throw e;
    }
  }

  private ClusterOptions options(NodeId self, List<NodeId> initialMembers) {
    List<Address> peers =
        nodes.stream().map(node -> node.environment().transport().address()).toList();
    return new ClusterOptions(
        EnvironmentOptions.of(self, "test").withPeers(peers),
        new TreeSet<>(initialMembers),
        RaftOptions.defaults(),
        TopicsOptions.defaults(),
        Optional.empty());
  }

  private void add(ClusterOptions options) {
    Storage storage = Storage.inMemory();
    Cluster node = openNode(options, storage);
    nodes.add(node);
    hosts.add(new Host(options, node.environment().transport().address(), storage));
  }

  private Cluster openNode(ClusterOptions options, Storage storage) {
    Environment environment = Environment.inMemory(options.environment(), network, storage);
    try {
      return Cluster.open(environment, options);
    } catch (RuntimeException e) {
      environment.close();
      throw e;
    }
  }

  private void awaitReady() {
    nodes.forEach(TestCluster::awaitReady);
  }

  private static void awaitReady(Cluster node) {
    if (!node.ready()
        .thenApply(done -> true)
        .completeOnTimeout(false, READY_SECONDS, TimeUnit.SECONDS)
        .join()) {
      throw new IllegalStateException(
          "node " + node.environment().self() + " is not ready after " + READY_SECONDS + " s");
    }
  }

  /** The node with this index, from 0. */
  public Cluster node(int index) {
    return nodes.get(index);
  }

  /**
   * Opens a store or a service on every node, and waits until all nodes are ready again.
   *
   * @return the results of {@code opener}, in the order of the nodes. The list is unmodifiable, but
   *     {@link #restart} replaces the result of its node
   */
  public <T> List<T> open(Function<? super Cluster, T> opener) {
    List<T> opened = new CopyOnWriteArrayList<>(nodes.stream().map(opener).toList());
    openings.add(new Opening<>(opener, opened));
    awaitReady();
    return Collections.unmodifiableList(opened);
  }

  /**
   * Closes the nodes with these indexes unless they are closed, and starts them on their files.
   * Repeats all earlier calls of {@link #open} on them, and waits until they are ready, which needs
   * a majority.
   *
   * @since 0.2.0
   */
  public synchronized void restart(int... indexes) {
    int[] distinct = IntStream.of(indexes).distinct().toArray();
    for (int index : distinct) {
      if (index < 0 || index >= nodes.size()) {
        throw new IllegalArgumentException(
            "index must be 0 to " + (nodes.size() - 1) + ", was " + index);
      }
    }
    close(IntStream.of(distinct).mapToObj(nodes::get).toList());
    List<Address> peers = hosts.stream().map(Host::address).toList();
    for (int index : distinct) {
      Host host = hosts.get(index);
      ClusterOptions options =
          host.options().withEnvironment(node -> node.withListen(host.address()).withPeers(peers));
      Cluster node = openNode(options, host.storage());
      nodes.set(index, node);
      openings.forEach(opening -> opening.repeat(index, node));
    }
    IntStream.of(distinct).mapToObj(nodes::get).forEach(TestCluster::awaitReady);
  }

  /** Closes all nodes with their stores. May be called twice. */
  @Override
  public void close() {
    close(nodes);
  }

  private static void close(List<Cluster> nodes) {
    // All at once: otherwise each node would wait for a majority that has gone.
    Executor threads = task -> new Thread(task, "quorate-test-cluster-close").start();
    nodes.stream()
        .map(node -> CompletableFuture.runAsync(node::close, threads))
        .toList()
        .forEach(CompletableFuture::join);
  }
}
