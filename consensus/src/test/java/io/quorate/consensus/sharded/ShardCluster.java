package io.quorate.consensus.sharded;

import io.quorate.consensus.raft.Raft;
import io.quorate.consensus.raft.RaftOptions;
import io.quorate.consensus.raft.Read;
import io.quorate.consensus.store.ConsistentStore;
import io.quorate.consensus.store.Scan;
import io.quorate.consensus.store.StoreOptions;
import io.quorate.core.AgreedValue;
import io.quorate.core.Environment;
import io.quorate.core.MemoryBudget;
import io.quorate.core.MetricsRegistry;
import io.quorate.core.NodeId;
import io.quorate.core.codec.Codec;
import io.quorate.core.lifecycle.Scope;
import io.quorate.core.sim.SimCluster;
import io.quorate.core.sim.SimNode;
import io.quorate.core.sim.Simulation;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.function.Predicate;
import java.util.stream.IntStream;

/** Simulated nodes with the store "accounts". The first three nodes keep its layout. */
final class ShardCluster extends SimCluster<ShardedStore<String, Long>> {
  static final Duration LIMIT = Duration.ofMinutes(2);

  final List<NodeId> ids;

  /** The store that keeps the layout, on each node. */
  final Map<NodeId, ConsistentStore<String, byte[]>> layoutStores = new TreeMap<>();

  private final RaftOptions options;
  private StoreOptions storeOptions = StoreOptions.defaults();

  /** Starts {@code size} nodes. */
  ShardCluster(long seed, int size) {
    this(Simulation.seeded(seed), size, RaftOptions.defaults());
  }

  /** Starts {@code size} nodes, called n0, n1 and so on. */
  ShardCluster(Simulation simulation, int size, RaftOptions options) {
    super(simulation, LIMIT);
    this.options = options;
    this.ids = numbered(0, size);
    startAll(ids, this::open);
  }

  /** Forms the store on the first {@code members} nodes. */
  ShardCluster form(int members, ShardOptions options) {
    await(store(0).form(ids.subList(0, members), options, LIMIT));
    return this;
  }

  private ShardedStore<String, Long> open(Environment environment) {
    MemoryBudget.limit(environment, 1L << 30);
    List<NodeId> three = ids.subList(0, 3);
    Raft raft = Raft.open(environment, options);
    ConsistentStore<String, byte[]> agreed =
        three.contains(environment.self())
            ? ConsistentStore.open(raft, "agreed", three, Codec.STRING, Codec.BYTES)
            : ConsistentStore.remote(environment, "agreed", three, Codec.STRING, Codec.BYTES);
    layoutStores.put(environment.self(), agreed);
    return ShardedStore.open(
        raft, "accounts", agreed.item("accounts"), Codec.STRING, Codec.LONG, storeOptions);
  }

  /** Cuts the power of all nodes, and starts them with their data on disk or in the heap. */
  void restartAll(boolean onDisk) {
    storeOptions = new StoreOptions(onDisk);
    restartAll(SimNode::crash);
    await(store(0).ready());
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

  /** The item with the layout, as the first node sees it. */
  AgreedValue<byte[]> layout() {
    return ConsistentStore.remote(
            nodes.get(0).environment(), "agreed", ids.subList(0, 3), Codec.STRING, Codec.BYTES)
        .item("accounts");
  }

  /** Moves 1 between two keys, which count as 0 without a value. */
  static CompletableFuture<Void> transfer(
      ShardedStore<String, Long> store, String from, String to) {
    return store.transact(tx ->
        tx.get(from)
            .thenAcceptBoth(
                tx.get(to),
                (source, target) -> {
                  tx.put(from, source.orElse(0L) - 1);
                  tx.put(to, target.orElse(0L) + 1);
                }));
  }

  ShardedStore<String, Long> store(int node) {
    return service(node);
  }

  /** Direct access from the first node to the shards of a store that is formed on all nodes. */
  ShardContext shards(ShardOptions options) {
    return shards(options, nodes.get(0).environment());
  }

  ShardContext shards(ShardOptions options, Environment environment) {
    ShardLayout layout = ShardLayout.of(ids, options);
    ShardClientCache clients =
        new ShardClientCache(environment, "accounts", RaftOptions.defaults());
    return new ShardContext(
        shard -> clients.shard(layout, shard),
        layout::shardOf,
        new Scope(environment.eventLoop("test"), environment.clock(), "test"),
        RaftOptions.defaults().maxCommandBytes());
  }

  /** The items of all shards with the selected stored keys. Reading them resolves no lock. */
  List<Scan.Item<byte[], byte[]>> storedItems(ShardOptions options, Predicate<byte[]> selected) {
    ShardContext shards = shards(options);
    return IntStream.range(0, options.shards())
        .mapToObj(shard -> await(shards.get(shard).scanAll(100_000, Read.LINEARIZABLE)))
        .flatMap(scan -> scan.items().stream())
        .filter(item -> selected.test(item.key()))
        .toList();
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
}
