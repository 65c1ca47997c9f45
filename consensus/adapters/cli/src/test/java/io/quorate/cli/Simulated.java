package io.quorate.cli;

import io.quorate.consensus.cluster.Cluster;
import io.quorate.consensus.cluster.ClusterOptions;
import io.quorate.consensus.sharded.ShardOptions;
import io.quorate.consensus.sharded.ShardedStore;
import io.quorate.consensus.store.ConsistentStore;
import io.quorate.core.Environment;
import io.quorate.core.NodeId;
import io.quorate.core.codec.Codec;
import io.quorate.core.sim.SimCluster;
import io.quorate.core.sim.SimNode;
import io.quorate.core.sim.Simulation;
import io.quorate.partitioning.ConsistentHashRing;
import io.quorate.partitioning.Member;
import io.quorate.partitioning.RingOptions;
import io.quorate.replication.quorum.Placement;
import io.quorate.replication.quorum.PlacementRegister;
import io.quorate.replication.quorum.QuorumOptions;
import io.quorate.replication.quorum.QuorumStore;
import java.io.InputStream;
import java.io.OutputStream;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.function.Consumer;
import java.util.stream.Collectors;

/** A simulated application on nodes n1, n2 and so on, and the command line beside it. */
final class Simulated extends SimCluster<Simulated.Service> {
  private static final Duration LIMIT = Duration.ofHours(1);

  private int commands;
  private boolean maintenance;

  record Service(
      Cluster cluster,
      ConsistentStore<String, Long> prices,
      ShardedStore<String, Long> accounts,
      CompletableFuture<QuorumStore<String, String>> profiles) {}

  Simulated(long seed, int size) {
    this(seed, size, cluster -> {});
  }

  /** Starts the nodes, each of which passes its cluster to {@code more}. */
  Simulated(long seed, int size, Consumer<Cluster> more) {
    this(seed, size, environment -> {}, more);
  }

  /** As above. Each node first passes its environment to {@code prepare}. */
  Simulated(long seed, int size, Consumer<Environment> prepare, Consumer<Cluster> more) {
    super(Simulation.seeded(seed), LIMIT);
    List<NodeId> ids = numbered(1, size);
    String initialMembers =
        ids.stream().map(id -> id + "=" + id + ":1").collect(Collectors.joining(","));
    ClusterOptions options = ClusterOptions.of("n1", initialMembers);
    startAll(
        ids,
        environment -> {
          prepare.accept(environment);
          return maintenance ? null : boot(environment, options, more);
        });
    simulation.run(Duration.ofMillis(1));
    await(on(1).cluster().ready());
    RingOptions ring = RingOptions.defaults().withReplicas(3);
    await(
        register(on(1).cluster())
            .form(Placement.of(ConsistentHashRing.of(Member.all(ids, NodeId::value), ring))));
    for (SimNode<Service> node : nodes) {
      await(node.service().cluster().ready());
      await(await(node.service().profiles()).ready());
    }
    await(on(1).prices().put("mug", 250L));
    run(20);
  }

  private static Service boot(Environment environment, ClusterOptions all, Consumer<Cluster> more) {
    Cluster cluster = Cluster.open(environment, all);
    more.accept(cluster);
    return new Service(
        cluster,
        cluster.store("prices", Codec.STRING, Codec.LONG),
        cluster.sharded(
            "accounts", Codec.STRING, Codec.LONG, new ShardOptions(4, 3, Optional.empty())),
        QuorumStore.open(
            environment,
            register(cluster),
            Codec.STRING,
            Codec.STRING,
            QuorumOptions.in("profiles")));
  }

  private static PlacementRegister register(Cluster cluster) {
    return PlacementRegister.on(cluster.coordination().item("profiles"));
  }

  SimNode<Service> node(int number) {
    return nodes.get(number - 1);
  }

  Service on(int number) {
    return node(number).service();
  }

  void run(int seconds) {
    simulation.run(Duration.ofSeconds(seconds));
  }

  /** Runs a command through the first node that runs. */
  Output quorate(String line) {
    return quorate(line, InputStream.nullInputStream(), OutputStream.nullOutputStream());
  }

  /** As above, with the streams for archives. */
  Output quorate(String line, InputStream in, OutputStream out) {
    NodeId contact =
        nodes.stream().filter(SimNode::isRunning).findFirst().orElse(nodes.get(0)).id();
    Environment operator = simulation.environment(NodeId.of("operator" + commands++));
    Consumer<CompletableFuture<?>> waiter = future -> simulation.runUntil(future::isDone, LIMIT);
    return Output.of(
        new CommandHost(
            options ->
                new ClusterSession(
                    operator, "quorate", List.of(contact), Duration.ofMillis(1_500), waiter),
            directory -> ClusterSession.alone(shell(directory.toString()), waiter),
            in,
            out),
        line.split(" "));
  }

  /** A process without the service, on the files of a stopped node. */
  private Environment shell(String name) {
    SimNode<?> node = simulation.node(NodeId.of(name));
    maintenance = true;
    node.restart();
    maintenance = false;
    return node.environment();
  }
}
