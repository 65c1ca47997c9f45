package io.quorate.consensus.cluster;

import io.quorate.consensus.coordination.Coordination;
import io.quorate.consensus.sharded.ShardOptions;
import io.quorate.consensus.sharded.ShardedStore;
import io.quorate.consensus.store.ConsistentStore;
import io.quorate.core.Environment;
import io.quorate.core.NodeId;
import io.quorate.core.admin.Admin;
import io.quorate.core.codec.Codec;
import io.quorate.core.sim.SimCluster;
import io.quorate.core.sim.SimNode;
import io.quorate.core.sim.Simulation;
import io.quorate.core.sim.SimulationOptions;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;
import java.util.function.Consumer;
import java.util.stream.Stream;

/** Simulated nodes of one cluster, by name. */
final class Nodes extends SimCluster<Cluster> {
  static final Duration LONG = Duration.ofMinutes(5);

  ClusterOptions options;

  /** Opens the components of each node that starts from now on. */
  Consumer<Cluster> application = cluster -> {};

  /** Prepares the environment of each node that starts from now on. */
  Consumer<Environment> preparation = environment -> {};

  /** The nodes that node a names as its peers from its next start on. */
  List<String> peers = List.of();

  private final Map<NodeId, ShardedStore<String, byte[]>> files = new TreeMap<>();

  Nodes(long seed, String... initialMembers) {
    super(Simulation.of(SimulationOptions.seeded(seed).withBuggify(false)), LONG.multipliedBy(2));
    this.options = ClusterOptions.of(initialMembers[0], addresses(ids(initialMembers)));
  }

  void start(String... names) {
    for (String name : names) {
      if (names().contains(name)) {
        node(name).restart();
      } else {
        start(NodeId.of(name), this::open);
      }
    }
  }

  private Cluster open(Environment environment) {
    preparation.accept(environment);
    Cluster cluster = Cluster.open(environment, withPeers(environment.self().value()));
    application.accept(cluster);
    return cluster;
  }

  private ClusterOptions withPeers(String name) {
    return name.equals("a") && !peers.isEmpty()
        ? options.withEnvironment(
            own -> own.withPeers(peers.stream().map(NodeId::of).map(SimNode::addressOf).toList()))
        : options;
  }

  /** Starts the nodes, and waits until they are ready. */
  void run(String... names) {
    start(names);
    Stream.of(names).forEach(name -> await(on(name).ready()));
  }

  void add(String via, String... names) {
    for (String name : names) {
      start(name);
      await(on(via).nodes().add(NodeId.of(name), LONG));
    }
  }

  void zone(String zone, String... names) {
    Stream.of(names).forEach(name -> simulation.network().zone(zone, NodeId.of(name)));
  }

  Cluster on(String name) {
    return service(name);
  }

  ConsistentStore<String, Long> prices(String name) {
    return on(name).store("prices", Codec.STRING, Codec.LONG);
  }

  /** The prices, through a new remote client. */
  ConsistentStore<String, Long> remotePrices(String client) {
    List<NodeId> members = List.copyOf(options.initialMembers());
    return Coordination.remote(simulation.environment(NodeId.of(client)), members)
        .store("prices", Codec.STRING, Codec.LONG);
  }

  String leader() {
    return on("a").coordination().node().status().leader().orElseThrow().value();
  }

  String follower() {
    return leader().equals("a") ? "b" : "a";
  }

  long price(String name, String key) {
    return await(prices(name).get(key)).orElseThrow().value();
  }

  /** Opens a sharded store; use it as the {@link #application}. */
  void openFiles(Cluster cluster) {
    ShardOptions layout = new ShardOptions(4, 3, Optional.empty());
    files.put(
        cluster.environment().self(), cluster.sharded("files", Codec.STRING, Codec.BYTES, layout));
  }

  ShardedStore<String, byte[]> files(String name) {
    return files.get(NodeId.of(name));
  }

  List<String> voters(String name) {
    return on(name).coordination().node().status().configuration().voters().stream()
        .map(NodeId::value)
        .toList();
  }

  int readyPage(String name) {
    return page(name, "/ready").status();
  }

  Admin.Page page(String name, String path) {
    return await(Admin.of(node(name).environment()).page(path));
  }

  void pass(int seconds) {
    simulation.run(Duration.ofSeconds(seconds));
  }
}
