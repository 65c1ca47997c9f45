package io.quorate.consensus.sharded;

import io.quorate.consensus.raft.Raft;
import io.quorate.consensus.store.ConsistentStore;
import io.quorate.core.Environment;
import io.quorate.core.MemoryBudget;
import io.quorate.core.MetricsRegistry;
import io.quorate.core.NodeId;
import io.quorate.core.codec.Codec;
import io.quorate.core.sim.SimNode;
import io.quorate.core.sim.Simulation;
import java.time.Duration;
import java.util.List;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.stream.IntStream;

/** Simulated nodes with the store "accounts". The first three nodes keep its layout. */
final class ShardCluster implements AutoCloseable {
  static final Duration LIMIT = Duration.ofMinutes(2);

  final Simulation simulation;
  final List<NodeId> ids;
  final List<SimNode<ShardedStore<String, Long>>> nodes;

  /** Starts {@code size} nodes. */
  ShardCluster(long seed, int size) {
    this.simulation = Simulation.seeded(seed);
    this.ids = IntStream.range(0, size).mapToObj(i -> NodeId.of("n" + i)).toList();
    this.nodes = ids.stream().map(id -> simulation.node(id, this::open)).toList();
  }

  /** Forms the store on the first {@code members} nodes. */
  ShardCluster form(int members, ShardOptions options) {
    await(store(0).form(ids.subList(0, members), options, LIMIT));
    return this;
  }

  private ShardedStore<String, Long> open(Environment environment) {
    MemoryBudget.limit(environment, 1L << 30);
    List<NodeId> three = ids.subList(0, 3);
    Raft raft = Raft.open(environment);
    ConsistentStore<String, byte[]> agreed =
        three.contains(environment.self())
            ? ConsistentStore.open(raft, "agreed", three, Codec.STRING, Codec.BYTES)
            : ConsistentStore.remote(environment, "agreed", three, Codec.STRING, Codec.BYTES);
    return ShardedStore.open(raft, "accounts", agreed.item("accounts"), Codec.STRING, Codec.LONG);
  }

  /** Starts a process that stores no data. */
  SimNode<ShardedStore<String, Long>> client(String name) {
    return simulation.node(
        NodeId.of(name),
        environment ->
            ShardedStore.remote(
                environment,
                "accounts",
                ConsistentStore.remote(
                        environment, "agreed", ids.subList(0, 3), Codec.STRING, Codec.BYTES)
                    .item("accounts"),
                Codec.STRING,
                Codec.LONG));
  }

  ShardedStore<String, Long> store(int node) {
    return nodes.get(node).service();
  }

  /** The Raft groups with data on a node. */
  Set<String> stored(int node) {
    return await(Raft.open(nodes.get(node).environment()).stored());
  }

  /** The number of shards that a node leads. */
  long ledShards(int node) {
    return ((MetricsRegistry) nodes.get(node).environment().metrics())
        .readings().stream()
            .filter(MetricsRegistry.Level.class::isInstance)
            .map(MetricsRegistry.Level.class::cast)
            .filter(level -> level.name().equals("raft_leads"))
            .filter(level -> level.labels().get("group").startsWith("accounts."))
            .mapToLong(MetricsRegistry.Level::value)
            .sum();
  }

  <T> T await(CompletableFuture<T> future) {
    return simulation.await(future, LIMIT);
  }

  @Override
  public void close() {
    simulation.close();
  }
}
