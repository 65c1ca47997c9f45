package io.quorate.life;

import static org.assertj.core.api.Assertions.assertThat;

import io.quorate.cli.SimulatedCommandLine;
import io.quorate.cli.SimulatedCommandLine.Result;
import io.quorate.consensus.cluster.Cluster;
import io.quorate.consensus.cluster.ClusterOptions;
import io.quorate.consensus.raft.RaftNode;
import io.quorate.consensus.raft.Read;
import io.quorate.consensus.sharded.ShardOptions;
import io.quorate.consensus.sharded.ShardedStore;
import io.quorate.core.Environment;
import io.quorate.core.Lifecycle;
import io.quorate.core.NodeId;
import io.quorate.core.admin.Admin;
import io.quorate.core.catalog.ComponentId;
import io.quorate.core.codec.Codec;
import io.quorate.core.sim.SimNode;
import io.quorate.core.sim.Simulation;
import io.quorate.core.sim.SimulationOptions;
import io.quorate.replication.checkpoint.CheckpointStore;
import io.quorate.replication.checkpoint.SaveProgress;
import io.quorate.replication.checkpoint.ShardSource;
import io.quorate.replication.crdt.GCounter;
import io.quorate.replication.eventual.EventualStore;
import io.quorate.replication.eventual.MergingStore;
import io.quorate.replication.quorum.KeyValue;
import io.quorate.replication.quorum.QuorumStore;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.function.BiFunction;
import java.util.function.Function;
import java.util.stream.Collectors;
import java.util.stream.IntStream;

/** A simulated service whose stores are named {@code KIND/NAME}, and its operator's commands. */
final class OperatedStores implements AutoCloseable {
  static final int KEYS = 20;
  private static final Duration LIMIT = Duration.ofMinutes(30);
  private static final Codec<String> TEXT = Codec.STRING;

  final Simulation simulation;
  private final SortedMap<String, SimNode<Service>> nodes = new TreeMap<>();
  private final SimNode<Environment> operator;
  private final BiFunction<Environment, ClusterOptions, Cluster> program;
  private final String initialMembers;

  /** The stores that a process opens at its start. */
  List<String> version = List.of();

  record Store(
      Function<String, CompletableFuture<?>> put,
      Function<String, CompletableFuture<Boolean>> has,
      Lifecycle component) {}

  private record Service(Cluster cluster, Map<String, Store> stores) {
    Store store(String title) {
      return stores.computeIfAbsent(title, first -> open(cluster, ComponentId.parse(title)));
    }
  }

  /** Starts no node. Each process opens its cluster with {@code program}. */
  OperatedStores(
      Simulation simulation, int size, BiFunction<Environment, ClusterOptions, Cluster> program) {
    this.simulation = simulation;
    this.program = program;
    operator = simulation.node(NodeId.of("operator"), own -> own);
    operator.kill();
    initialMembers =
        SimulatedSite.names(size).stream()
            .map(id -> entry(id.value()))
            .collect(Collectors.joining(","));
  }

  OperatedStores(int size, String... stores) {
    this(Simulation.of(SimulationOptions.seeded(1).withBuggify(false)), size, Cluster::open);
    version = List.of(stores);
    SimulatedSite.names(size).forEach(id -> start(id.value()));
    nodes.keySet().forEach(name -> await(cluster(name).ready()));
    run(1);
  }

  private static String entry(String name) {
    return name + "=" + SimNode.addressOf(NodeId.of(name));
  }

  private static Store open(Cluster cluster, ComponentId id) {
    String name = id.name();
    return switch (id.kind()) {
      case "quorum" -> of(QuorumStore.open(cluster, name, TEXT, TEXT));
      case "eventual" -> of(EventualStore.open(cluster, name, TEXT, TEXT));
      case "sharded" ->
          of(cluster.sharded(name, TEXT, TEXT, new ShardOptions(2, 3, Optional.empty())));
      case "merging" ->
          of(
              MergingStore.open(
                  cluster, name, TEXT, GCounter.CODEC, GCounter.ZERO, GCounter::merge));
      case "checkpoints" -> of(CheckpointStore.open(cluster, name));
      default -> of(StockMachine.open(cluster, name));
    };
  }

  private static Store of(KeyValue<String, String> store) {
    return new Store(
        key -> store.put(key, key.repeat(2_000)),
        key -> store.get(key).thenApply(found -> found.value().isPresent()),
        (Lifecycle) store);
  }

  private static Store of(ShardedStore<String, String> store) {
    return new Store(
        key -> store.put(key, key), key -> store.get(key).thenApply(Optional::isPresent), store);
  }

  /** A key counts as present only after exactly one put. */
  private static Store of(MergingStore<String, GCounter> store) {
    return new Store(
        key -> store.update(key, (count, actor) -> count.add(actor, 1)),
        key -> store.get(key).thenApply(count -> count.value() == 1),
        store);
  }

  /** Each key is a job with one checkpoint. */
  private static Store of(CheckpointStore store) {
    return new Store(
        key ->
            store.save(
                1,
                Map.of("job", key),
                Map.of("weights", ShardSource.of(new byte[1])),
                SaveProgress.NONE),
        key -> store.latestOf(key).thenApply(Optional::isPresent),
        store);
  }

  private static Store of(RaftNode<String, String, StockMachine> machine) {
    return new Store(
        key -> machine.submit(key + "=" + key),
        key -> machine.read(state -> state.copy().containsKey(key), Read.LINEARIZABLE),
        machine);
  }

  void start(String name) {
    nodes.put(
        name,
        simulation.node(
            NodeId.of(name),
            environment -> {
              Service service =
                  new Service(
                      program.apply(environment, ClusterOptions.of(entry(name), initialMembers)),
                      new TreeMap<>());
              version.forEach(service::store);
              return service;
            }));
  }

  SimNode<?> node(String name) {
    return nodes.get(name);
  }

  Cluster cluster(String name) {
    return nodes.get(name).service().cluster();
  }

  /** Opens the store on this node, unless it is open. */
  Store store(String name, String title) {
    return nodes.get(name).service().store(title);
  }

  /** Closes the store on all running nodes that have it open, without waiting. */
  void closeEverywhere(String title) {
    running().stream()
        .map(name -> nodes.get(name).service().stores().remove(title))
        .filter(Objects::nonNull)
        .forEach(store -> store.component().close());
  }

  private List<String> running() {
    return nodes.keySet().stream().filter(name -> node(name).isRunning()).toList();
  }

  /** Restarts a node, and waits for its readiness endpoint. */
  void restart(String name) {
    if (node(name).isRunning()) {
      node(name).stop();
    }
    node(name).restart();
    for (int seconds = 0; page(name, "/ready").status() != 200; seconds++) {
      assertThat(seconds).as(page(name, "/ready").body()).isLessThan(30);
      run(1);
    }
  }

  /** A rolling update to a version that opens {@code stores}. */
  void deploy(String... stores) {
    version = List.of(stores);
    running().forEach(this::restart);
  }

  void fill(String via, String title, String prefix) {
    IntStream.range(0, KEYS).forEach(i -> await(store(via, title).put().apply(prefix + i)));
  }

  long count(String via, String title, String prefix) {
    return IntStream.range(0, KEYS)
        .filter(i -> await(store(via, title).has().apply(prefix + i)))
        .count();
  }

  Admin.Page page(String name, String path) {
    return await(Admin.of(node(name).environment()).page(path));
  }

  Result quorate(String line, byte... input) {
    Result result =
        SimulatedCommandLine.run(
            () -> {
              operator.restart();
              return operator.environment();
            },
            running().stream().map(name -> node(name).address()).toList(),
            future -> await(future.handle((any, why) -> true)),
            input,
            List.of(line.split(" ")));
    if (operator.isRunning()) {
      operator.kill();
    }
    return result;
  }

  /** Runs a command that must succeed. */
  Result succeed(String line, byte... input) {
    Result result = quorate(line, input);
    assertThat(result.code()).as("%s: %s", line, result.text()).isZero();
    return result;
  }

  /** Starts a successor, and returns the result of {@code replace}. */
  Result replace(String old, String successor) {
    if (!nodes.containsKey(successor)) {
      start(successor);
    }
    return quorate("replace " + old + " " + entry(successor) + " --patience=90s --execute");
  }

  <T> T await(CompletableFuture<T> future) {
    return simulation.await(future, LIMIT);
  }

  void run(int seconds) {
    simulation.run(Duration.ofSeconds(seconds));
  }

  @Override
  public void close() {
    simulation.close();
  }
}
