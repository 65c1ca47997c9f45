package io.quorate.core.sim;

import io.quorate.core.Environment;
import io.quorate.core.NodeId;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collection;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.function.Consumer;
import java.util.function.Function;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterEach;

/**
 * Names, starts, restarts and awaits the nodes of a simulation. A fixture or a test class extends
 * it, and says what a node opens. JUnit closes a test class that extends it after each test.
 *
 * <p>This class draws no random numbers and schedules no events of its own, so a seed gives the
 * same run as with direct calls of the {@link Simulation}.
 *
 * @param <S> the service that runs on each node
 * @since 0.5.0
 */
public class SimCluster<S> implements AutoCloseable {
  // No member is package-private: a MutantLab loads subclasses with another class loader.
  private final List<SimNode<S>> started = new ArrayList<>();
  private final Map<String, SimNode<S>> byName = new TreeMap<>();
  private final Duration limit;

  /** The simulation, which may have further nodes, such as clients. */
  public final Simulation simulation;

  /** A read-only view of the nodes, running or not, in the order of their first start. */
  public final List<SimNode<S>> nodes = Collections.unmodifiableList(started);

  /** A cluster without nodes that awaits a future for up to a minute of virtual time. */
  public SimCluster(Simulation simulation) {
    this(simulation, Duration.ofMinutes(1));
  }

  /** A cluster without nodes that awaits a future for up to {@code limit} of virtual time. */
  public SimCluster(Simulation simulation, Duration limit) {
    this.simulation = simulation;
    this.limit = limit;
  }

  /** The ids with these names. */
  public static List<NodeId> ids(String... names) {
    return Stream.of(names).map(NodeId::of).toList();
  }

  /** The ids of {@code count} nodes: n1, n2 and so on, if {@code first} is 1. */
  public static List<NodeId> numbered(int first, int count) {
    return IntStream.range(first, first + count).mapToObj(i -> NodeId.of("n" + i)).toList();
  }

  /** The nodes with their addresses, as a list of initial members: {@code a=a:7100,b=b:7100}. */
  public static String addresses(Collection<NodeId> ids) {
    return ids.stream()
        .map(id -> id + "=" + SimNode.addressOf(id))
        .collect(Collectors.joining(","));
  }

  /** Gives a node the addresses of {@code peers}, apart from its own. They need not exist yet. */
  public static void connect(Environment environment, Collection<NodeId> peers) {
    for (NodeId peer : peers) {
      if (!peer.equals(environment.self())) {
        environment.transport().setPeer(peer, SimNode.addressOf(peer));
      }
    }
  }

  /**
   * Adds a node and starts it.
   *
   * @param open runs now and at each restart
   * @throws IllegalArgumentException if the simulation has a node of that id
   */
  public SimNode<S> start(NodeId id, Function<Environment, S> open) {
    SimNode<S> node = simulation.node(id, open);
    started.add(node);
    byName.put(id.value(), node);
    return node;
  }

  /** Adds and starts the nodes, in this order. */
  public void startAll(List<NodeId> ids, Function<Environment, S> open) {
    ids.forEach(id -> start(id, open));
  }

  /** Ends all nodes with {@code end}, such as {@link SimNode#crash}, and then starts them again. */
  public void restartAll(Consumer<SimNode<S>> end) {
    nodes.forEach(end);
    nodes.forEach(SimNode::restart);
  }

  /** The names of all nodes, sorted. */
  public List<String> names() {
    return List.copyOf(byName.keySet());
  }

  /** The names of the running nodes, sorted. */
  public List<String> running() {
    return byName.keySet().stream().filter(name -> node(name).isRunning()).toList();
  }

  /**
   * The node of that name.
   *
   * @throws IllegalArgumentException if this cluster has not started it
   */
  public SimNode<S> node(String name) {
    SimNode<S> node = byName.get(name);
    if (node == null) {
      throw new IllegalArgumentException("name must be one of " + names() + ", was " + name);
    }
    return node;
  }

  /** The service of the running node of that name. */
  public S service(String name) {
    return node(name).service();
  }

  /** The service of the running node at that index of {@link #nodes}. */
  public S service(int index) {
    return nodes.get(index).service();
  }

  /** Cuts the named nodes off from the other nodes of this cluster. */
  public void cutOff(List<String> names) {
    simulation
        .network()
        .partition(
            names.stream().map(NodeId::of).toList(),
            names().stream().filter(name -> !names.contains(name)).map(NodeId::of).toList());
  }

  /** Runs until {@code future} is complete, as {@link Simulation#await} does. */
  public <T> T await(CompletableFuture<T> future) {
    return simulation.await(future, limit);
  }

  /** Runs until {@code future} is complete, and returns whether it has succeeded. */
  public boolean succeeds(CompletableFuture<?> future) {
    return await(future.handle((_, failure) -> failure == null));
  }

  /** Closes the simulation. */
  @AfterEach
  @Override
  public void close() {
    simulation.close();
  }
}
