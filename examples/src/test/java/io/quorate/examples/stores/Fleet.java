package io.quorate.examples.stores;

import io.quorate.consensus.cluster.Cluster;
import io.quorate.consensus.cluster.ClusterOptions;
import io.quorate.consensus.coordination.NodeList;
import io.quorate.core.NodeId;
import io.quorate.core.admin.Admin;
import io.quorate.core.admin.Report;
import io.quorate.core.sim.SimCluster;
import io.quorate.core.sim.Simulation;
import io.quorate.core.sim.SimulationOptions;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.function.Function;
import java.util.function.UnaryOperator;

/** A simulated cluster whose nodes all open the same components. A name such as eu-1 has a zone. */
final class Fleet<T> extends SimCluster<Fleet.Service<T>> {
  static final Duration LIMIT = Duration.ofMinutes(10);

  record Service<T>(Cluster cluster, T components) {}

  final Simulation sim = simulation;
  private final String initialMembers;
  private final UnaryOperator<ClusterOptions> options;
  private final Function<Cluster, T> open;

  /** Starts the initial members, which are separated by blanks. */
  Fleet(long seed, String initialMembers, Function<Cluster, T> open) {
    this(seed, initialMembers, options -> options, open);
  }

  Fleet(
      long seed,
      String initialMembers,
      UnaryOperator<ClusterOptions> options,
      Function<Cluster, T> open) {
    super(Simulation.of(SimulationOptions.seeded(seed).withBuggify(false)), LIMIT);
    this.options = options;
    this.open = open;
    this.initialMembers = addresses(ids(initialMembers.split(" ")));
    names(initialMembers).forEach(this::start);
  }

  private static List<String> names(String names) {
    return List.of(names.split(" "));
  }

  void start(String name) {
    if (name.contains("-")) {
      sim.network().zone(name.split("-")[0], NodeId.of(name));
    }
    start(
        NodeId.of(name),
        environment -> {
          ClusterOptions defaults = ClusterOptions.of(addresses(ids(name)), initialMembers);
          Cluster cluster = Cluster.open(environment, options.apply(defaults));
          return new Service<>(cluster, open.apply(cluster));
        });
  }

  Fleet<T> ready() {
    running().forEach(name -> await(cluster(name).ready()));
    return this;
  }

  Cluster cluster(String name) {
    return service(name).cluster();
  }

  T on(String name) {
    return service(name).components();
  }

  void run(int seconds) {
    sim.run(Duration.ofSeconds(seconds));
  }

  /** Cuts {@code names} off from all other nodes. */
  void cutOff(String names) {
    cutOff(names(names));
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
}
