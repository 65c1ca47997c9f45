package io.quorate.replication.quorum;

import io.quorate.core.Environment;
import io.quorate.core.NodeId;
import io.quorate.core.codec.Codec;
import io.quorate.core.sim.SimCluster;
import io.quorate.core.sim.SimNode;
import io.quorate.core.sim.Simulation;
import io.quorate.core.sim.SimulationOptions;
import io.quorate.core.storage.CorruptionException;
import io.quorate.replication.Tag;
import io.quorate.replication.Versioned;
import io.quorate.replication.disk.DiskCopy;
import io.quorate.replication.local.LocalOptions;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.function.Function;

/** Some nodes with a quorum store each, in the simulator. */
final class QuorumCluster extends SimCluster<CompletableFuture<QuorumStore<String, String>>> {
  static final Duration PATIENCE = Duration.ofSeconds(30);

  /** The register through which a cluster agrees on its placement when that changes. */
  final SimulatedRegister register;
  final List<NodeId> ids = new ArrayList<>();
  private final Map<NodeId, DiskCopy> putBack = new TreeMap<>();

  QuorumCluster(long seed, int size) {
    this(seed, size, options());
  }

  QuorumCluster(long seed, int size, QuorumOptions options) {
    this(seed, size, Placement.everywhere(1, ids(size)), options);
  }

  QuorumCluster(long seed, int size, Placement placement, QuorumOptions options) {
    this(seed, size, placement, environment -> options);
  }

  /** A cluster whose nodes choose their options at each start. */
  QuorumCluster(
      long seed, int size, Placement placement, Function<Environment, QuorumOptions> options) {
    super(simulationOf(seed), PATIENCE);
    register = new SimulatedRegister(simulation);
    ids.addAll(ids(size));
    startAll(
        ids,
        environment ->
            QuorumStore.open(
                connected(environment),
                placement,
                Codec.STRING,
                Codec.STRING,
                options.apply(environment)));
  }

  private QuorumCluster(
      Simulation simulation,
      int size,
      Placement first,
      Function<Environment, QuorumOptions> options) {
    super(simulation, PATIENCE);
    this.register = new SimulatedRegister(simulation);
    ids.addAll(ids(size));
    register.form(first);
    startAll(
        ids,
        environment ->
            QuorumStore.open(
                connected(environment),
                register.seenBy(environment.self()),
                Codec.STRING,
                Codec.STRING,
                options.apply(environment)));
  }

  private static Simulation simulationOf(long seed) {
    return Simulation.of(SimulationOptions.seeded(seed).withMaxEvents(20_000_000));
  }

  /** A cluster of so many nodes whose placement begins with {@code first} and may change. */
  static QuorumCluster changing(long seed, int size, Placement first, QuorumOptions options) {
    return changing(seed, size, first, environment -> options);
  }

  /** As above, with nodes that choose their options at each start. */
  static QuorumCluster changing(
      long seed, int size, Placement first, Function<Environment, QuorumOptions> options) {
    return new QuorumCluster(simulationOf(seed), size, first, options);
  }

  /** As above, and every key on each of the first nodes. */
  static QuorumCluster changing(long seed, int size, int first) {
    return changing(seed, size, Placement.everywhere(1, ids(first)), options());
  }

  static QuorumOptions options() {
    QuorumOptions defaults = QuorumOptions.in("quorum");
    return defaults
        .withLocal(
            LocalOptions.in("quorum/cells")
                .withSegmentBytes(32 << 10)
                .withCacheBytes(4 << 10)
                .withSnapshotEveryBytes(64 << 10))
        .withRepairInterval(Duration.ofMillis(500))
        .withMoves(
            MoveOptions.defaults()
                .withPollInterval(Duration.ofMillis(100))
                .withDropDelay(Duration.ofMillis(500)));
  }

  static List<NodeId> ids(int size) {
    return numbered(1, size);
  }

  /** Ends the node and has it find {@code copy} in the place of its files when it starts again. */
  void restartFrom(int node, DiskCopy copy) {
    nodes.get(node).kill();
    putBack.put(ids.get(node), copy);
    nodes.get(node).restart();
    nodes
        .get(node)
        .bootFailure()
        .ifPresent(
            failure -> {
              throw new AssertionError("the copy cannot be put back", failure);
            });
  }

  private Environment connected(Environment environment) {
    DiskCopy copy = putBack.remove(environment.self());
    if (copy != null) {
      copy.putBack(environment);
    }
    connect(environment, ids);
    return environment;
  }

  /** A store that could not be opened ends its process; damage that was not made here is a bug. */
  void endFailed() {
    for (SimNode<CompletableFuture<QuorumStore<String, String>>> node : nodes) {
      if (node.isRunning() && node.service().isCompletedExceptionally()) {
        try {
          node.service().join();
        } catch (CompletionException e) {
          if (e.getCause() instanceof CorruptionException) {
            throw new AssertionError("node " + node.id() + " found damage", e);
          }
        }
        node.kill();
      }
    }
  }

  /** Waits until every running node that holds keys answers quorums. */
  QuorumCluster ready() {
    List<ReplicaStatus> statuses = new ArrayList<>();
    for (int round = 0; round < 600; round++) {
      statuses.clear();
      for (int i = 0; i < nodes.size(); i++) {
        NodeId id = ids.get(i);
        if (isOpen(i)) {
          QuorumStore<String, String> store = nodes.get(i).service().join();
          store
              .placement()
              .thenCombine(
                  store.status(),
                  (placement, status) ->
                      placement.current().nodes().contains(id) ? status : outside(status))
              .thenAccept(statuses::add);
        }
      }
      simulation.run(Duration.ofMillis(100));
      if (statuses.size() == nodes.stream().filter(SimNode::isRunning).count()
          && statuses.stream().allMatch(ReplicaStatus::caughtUp)) {
        return this;
      }
    }
    throw new AssertionError(
        "not ready: " + statuses + " " + nodes.stream().map(this::describe).toList());
  }

  /** A node that holds no keys has none to catch up with. */
  private static ReplicaStatus outside(ReplicaStatus its) {
    return new ReplicaStatus(
        its.placementEpoch(), true, its.writable(), its.keys(), its.hints(),
        its.droppedHints(), its.refusedByDrift());
  }

  PlacementState change(int node, PlacementChange change) {
    return simulation.await(store(node).change(change), Duration.ofMinutes(5));
  }

  ReplicaStatus status(int node) {
    return await(store(node).status());
  }

  private Object describe(SimNode<CompletableFuture<QuorumStore<String, String>>> node) {
    return node.isRunning() ? node.service() : node.id() + " is down";
  }

  boolean isOpen(int node) {
    SimNode<CompletableFuture<QuorumStore<String, String>>> its = nodes.get(node);
    return its.isRunning() && its.service().isDone() && !its.service().isCompletedExceptionally();
  }

  QuorumStore<String, String> store(int node) {
    return await(service(node));
  }

  Tag put(int node, String key, String value, Consistency level) {
    return await(store(node).put(key, value, WriteOptions.at(level)));
  }

  Optional<Tag> delete(int node, String key, Consistency level) {
    return await(store(node).delete(key, WriteOptions.at(level)));
  }

  Versioned<String> get(int node, String key, Consistency level) {
    return await(store(node).get(key, ReadOptions.at(level)));
  }

  void run(long millis) {
    simulation.run(Duration.ofMillis(millis));
  }

  void isolate(int node) {
    simulation.network().isolate(ids.get(node));
  }

  void heal() {
    simulation.network().heal();
  }
}
