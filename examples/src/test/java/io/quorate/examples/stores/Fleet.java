package io.quorate.examples.stores;

import io.quorate.consensus.cluster.Cluster;
import io.quorate.consensus.cluster.ClusterOptions;
import io.quorate.consensus.coordination.NodeList;
import io.quorate.core.NodeId;
import io.quorate.core.admin.Admin;
import io.quorate.core.admin.Report;
import io.quorate.core.sim.SimNode;
import io.quorate.core.sim.Simulation;
import io.quorate.core.sim.SimulationOptions;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.function.Function;
import java.util.function.UnaryOperator;
import java.util.stream.Collectors;

/** A simulated cluster whose nodes all open the same components. A name such as eu-1 has a zone. */
final class Fleet<T> implements AutoCloseable {
  static final Duration LIMIT = Duration.ofMinutes(10);

  private record Service<T>(Cluster cluster, T components) {}

  final Simulation sim;
  private final String initialMembers;
  private final UnaryOperator<ClusterOptions> options;
  private final Function<Cluster, T> open;
  private final Map<String, SimNode<Service<T>>> nodes = new TreeMap<>();

  /** Starts the initial members, which are separated by blanks. */
  Fleet(long seed, String initialMembers, Function<Cluster, T> open) {
    this(seed, initialMembers, options -> options, open);
  }

  Fleet(
      long seed,
      String initialMembers,
      UnaryOperator<ClusterOptions> options,
      Function<Cluster, T> open) {
    this.options = options;
    this.sim = Simulation.of(SimulationOptions.seeded(seed).withBuggify(false));
    this.open = open;
    this.initialMembers =
        names(initialMembers).stream().map(Fleet::entry).collect(Collectors.joining(","));
    names(initialMembers).forEach(this::start);
  }

  private static List<String> names(String names) {
    return List.of(names.split(" "));
  }

  private static String entry(String name) {
    return name + "=" + SimNode.addressOf(NodeId.of(name));
  }

  void start(String name) {
    if (name.contains("-")) {
      sim.network().zone(name.split("-")[0], NodeId.of(name));
    }
    nodes.put(
        name,
        sim.node(
            NodeId.of(name),
            environment -> {
              Cluster cluster =
                  Cluster.open(
                      environment, options.apply(ClusterOptions.of(entry(name), initialMembers)));
              return new Service<>(cluster, open.apply(cluster));
            }));
  }

  Fleet<T> ready() {
    running().forEach(name -> await(cluster(name).ready()));
    return this;
  }

  List<String> running() {
    return nodes.keySet().stream().filter(name -> node(name).isRunning()).toList();
  }

  SimNode<?> node(String name) {
    return nodes.get(name);
  }

  Cluster cluster(String name) {
    return nodes.get(name).service().cluster();
  }

  T on(String name) {
    return nodes.get(name).service().components();
  }

  <R> R await(CompletableFuture<R> future) {
    return sim.await(future, LIMIT);
  }

  boolean succeeds(CompletableFuture<?> future) {
    return await(future.handle((result, failure) -> failure == null));
  }

  void run(int seconds) {
    sim.run(Duration.ofSeconds(seconds));
  }

  /** Cuts {@code names} off from all other nodes. */
  void cutOff(String names) {
    List<NodeId> inside = names(names).stream().map(NodeId::of).toList();
    List<NodeId> outside = new ArrayList<>(nodes.keySet().stream().map(NodeId::of).toList());
    outside.removeAll(inside);
    sim.network().partition(inside, outside);
  }

  private NodeList listOutside(String name) {
    return cluster(
            running().stream().filter(other -> !other.equals(name)).findFirst().orElseThrow())
        .nodes();
  }

  CompletableFuture<Void> add(String name) {
    NodeList list = listOutside(name);
    start(name);
    return list.add(NodeId.of(name), LIMIT);
  }

  CompletableFuture<Void> remove(String name) {
    return listOutside(name).remove(NodeId.of(name), LIMIT);
  }

  /** Replaces a node, and destroys it as soon as that has succeeded. */
  void replace(String name, String successor) {
    NodeList list = listOutside(name);
    start(successor);
    await(list.replace(NodeId.of(name), NodeId.of(successor), LIMIT));
    node(name).wipe();
  }

  void restartAll() {
    List<String> all = running();
    all.forEach(name -> node(name).stop());
    all.forEach(name -> node(name).restart());
  }

  /** The report of the component of this {@code kind}. */
  Report report(String name, String kind) {
    return await(Admin.of(node(name).environment()).report()).reports("components").stream()
        .filter(part -> part.text("kind").equals(kind))
        .findFirst()
        .orElseThrow();
  }

  @Override
  public void close() {
    sim.close();
  }
}
