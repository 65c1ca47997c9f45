package io.quorate.examples.overload;

import io.quorate.consensus.cluster.Cluster;
import io.quorate.consensus.cluster.ClusterOptions;
import io.quorate.consensus.coordination.Coordination;
import io.quorate.consensus.sharded.ShardOptions;
import io.quorate.core.NodeId;
import io.quorate.core.codec.Codec;
import io.quorate.core.sim.SimCluster;
import io.quorate.core.sim.Simulation;
import io.quorate.core.sim.SimulationOptions;
import io.quorate.models.ModelRegistry;
import io.quorate.models.RegistryOptions;
import io.quorate.models.ReplicaOptions;
import io.quorate.replication.checkpoint.ShardSource;
import io.quorate.replication.eventual.EventualStore;
import io.quorate.replication.quorum.QuorumStore;
import io.quorate.resilience.serving.Model;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.function.IntFunction;
import java.util.stream.IntStream;

/**
 * A simulated cluster in which one node calls one store at a steady rate. The rate is a part of
 * what the busiest link carries, by the bytes that a slow round of the same calls has sent. Each
 * node holds a lock.
 */
final class SteadyLoad implements AutoCloseable {
  /** Stands for three regions that are 80, 150 and 220 ms apart. */
  static final int REGIONS = 0;

  private static final Duration LIMIT = Duration.ofMinutes(5);
  private static final int KEYS = 40;
  private static final int CALLER = 1;
  private static final int HEADER_BYTES = 200;

  /** The time within which a write to an eventual store must have reached another node. */
  private static final Duration STALENESS = Duration.ofSeconds(3);

  /** Eventual stores read locally, so only their writes use a link. */
  enum Call {
    CONSISTENT_PUT(3),
    CONSISTENT_GET(3),
    SHARDED_PUT(5),
    SHARDED_GET(5),
    QUORUM_PUT(5),
    QUORUM_GET(5),
    EVENTUAL_PUT(3);

    final int nodes;

    Call(int nodes) {
      this.nodes = nodes;
    }
  }

  /** A kind of call, the size of its values, and the round trip between any two nodes. */
  record Setting(Call call, int valueBytes, int tripMillis) {
    /** Small values get narrow links, which keeps the number of calls affordable. */
    long bitsPerSecond() {
      return Math.max(5_000_000, Math.min(100_000_000, valueBytes * 1_000L));
    }
  }

  final Simulation sim;
  final List<Cluster> clusters = new ArrayList<>();
  final Setting setting;
  private final List<NodeId> ids = new ArrayList<>();
  private final List<CompletableFuture<?>> losses = new ArrayList<>();
  private final byte[] value;
  private final IntFunction<CompletableFuture<?>> call;
  private final double fullRate;
  private final long term;
  private int calls;

  SteadyLoad(Setting setting, long seed) {
    this.setting = setting;
    this.sim = Simulation.of(SimulationOptions.seeded(seed).withBuggify(false));
    this.value = new byte[setting.valueBytes];
    start();
    this.call = open();
    sim.run(Duration.ofSeconds(20));
    sim.network().bandwidth(setting.bitsPerSecond());
    for (Cluster cluster : clusters) {
      var lock = cluster.coordination().lock("lock-" + losses.size());
      losses.add(await(lock.tryAcquire()).orElseThrow().lost().toCompletableFuture());
    }
    this.fullRate = measureFullRate();
    this.term = term();
  }

  /** Calls the store for {@code seconds} at the rate that takes {@code part} of the link. */
  Tally offer(double part, int seconds) {
    return offerCalls(part * fullRate, (int) (part * fullRate * seconds));
  }

  /** Releases a model that takes a link for ten seconds; completes once all nodes serve it. */
  CompletableFuture<Void> downloadModel() {
    Model<Integer, Integer> model = inputs -> inputs;
    List<ModelRegistry<Integer, Integer>> registries = new ArrayList<>();
    clusters.forEach(node ->
        registries.add(ModelRegistry.open(node, files -> model, RegistryOptions.defaults())));
    registries.forEach(registry -> await(registry.ready()));
    byte[] file = new byte[(int) (10 * setting.bitsPerSecond() / 8)];
    await(registries.get(0).publish("ranker", "one", Map.of("model.bin", ShardSource.of(file))));
    String members = SimCluster.addresses(ids.subList(0, clusters.size()));
    for (int i = 0; i < clusters.size(); i++) {
      NodeId pod = NodeId.of("pod" + i);
      sim.network().zone(ids.get(CALLER).value(), pod);
      registries.add(
          ModelRegistry.remote(
              sim.environment(pod),
              ReplicaOptions.of(members),
              files -> model,
              RegistryOptions.defaults(),
              answer -> true));
    }
    CompletableFuture<Void> served = new CompletableFuture<>();
    sim.every(
        Duration.ofSeconds(1),
        () -> {
          if (registries.stream().allMatch(each -> each.versionOf("ranker", "").isPresent())) {
            served.complete(null);
          }
        });
    return CompletableFuture.allOf(registries.get(0).release("ranker", "one"), served);
  }

  /** Trains, on all nodes, a model that takes a link for half a second. */
  CompletableFuture<Void> train() {
    int parameters = (int) (setting.bitsPerSecond() / Float.SIZE / 2);
    return CompletableFuture.allOf(
        clusters.stream()
            .map(node -> LongMessagesTest.train(sim, node, clusters.size(), parameters).ended())
            .toArray(CompletableFuture<?>[]::new));
  }

  /** Lets all calls end. */
  void settle() {
    sim.run(Duration.ofSeconds(11));
  }

  /** The number of terms that the coordination group has begun since the load was prepared. */
  long newTerms() {
    return term() - term;
  }

  boolean hasKeptLocks() {
    return losses.stream().noneMatch(CompletableFuture::isDone);
  }

  @Override
  public void close() {
    sim.close();
  }

  private void start() {
    IntStream.range(0, setting.call.nodes).forEach(i -> ids.add(NodeId.of("n" + i)));
    List<NodeId> members = List.copyOf(ids);
    if (setting.call == Call.CONSISTENT_GET) {
      ids.add(NodeId.of("client"));
    }
    ids.forEach(id -> sim.network().zone(id.value(), id));
    for (int i = 0; i < ids.size(); i++) {
      for (int j = 0; j < i; j++) {
        sim.network().roundTrip(ids.get(i).value(), ids.get(j).value(), roundTrip(i, j));
      }
    }
    for (NodeId id : members) {
      ClusterOptions options = ClusterOptions.of(id.value(), SimCluster.addresses(members));
      clusters.add(sim.node(id, environment -> Cluster.open(environment, options)).service());
    }
    clusters.forEach(cluster -> await(cluster.ready()));
  }

  private Duration roundTrip(int node, int other) {
    int[] betweenRegions = {80, 220, 150};
    int inRegions = node % 3 == other % 3 ? 1 : betweenRegions[node % 3 + other % 3 - 1];
    return Duration.ofMillis(setting.tripMillis == REGIONS ? inRegions : setting.tripMillis);
  }

  private IntFunction<CompletableFuture<?>> open() {
    return switch (setting.call) {
      case CONSISTENT_PUT -> writes(Kind.STORE.open(clusters.get(CALLER)));
      case CONSISTENT_GET -> reads(openClient());
      case SHARDED_PUT -> writes(openSharded());
      case SHARDED_GET -> reads(openSharded());
      case QUORUM_PUT -> writes(openQuorum());
      case QUORUM_GET -> reads(openQuorum());
      case EVENTUAL_PUT -> openEventual();
    };
  }

  /** Members read from their own replica, so the reads come from another process. */
  private Kind.Calls openClient() {
    clusters.forEach(Kind.STORE::open);
    List<NodeId> members = ids.subList(0, clusters.size());
    var store =
        sim.node(ids.get(clusters.size()), environment -> Coordination.remote(environment, members))
            .service()
            .store("one", Codec.STRING, Codec.BYTES);
    return new Kind.Calls(store::put, store::get);
  }

  private Kind.Calls openSharded() {
    ShardOptions layout = ShardOptions.forNodes(3);
    var stores =
        clusters.stream()
            .map(node -> node.sharded("s", Codec.STRING, Codec.BYTES, layout))
            .toList();
    clusters.forEach(cluster -> await(cluster.ready()));
    return new Kind.Calls(stores.get(CALLER)::put, stores.get(CALLER)::get);
  }

  private Kind.Calls openQuorum() {
    var stores =
        clusters.stream()
            .map(node -> QuorumStore.open(node, "q", Codec.STRING, Codec.BYTES))
            .toList();
    stores.forEach(store -> await(store.ready()));
    return new Kind.Calls(stores.get(CALLER)::put, stores.get(CALLER)::get);
  }

  /** A write succeeds locally in any case, so it counts only once the other nodes have it. */
  private IntFunction<CompletableFuture<?>> openEventual() {
    var stores =
        clusters.stream()
            .map(node -> EventualStore.open(node, "e", Codec.STRING, Codec.BYTES))
            .toList();
    stores.forEach(store -> await(store.ready()));
    var loop = clusters.get(CALLER).environment().eventLoop("test");
    return i -> {
      CompletableFuture<Void> due = new CompletableFuture<>();
      loop.schedule(STALENESS.toNanos(), () -> due.complete(null));
      return stores
          .get(CALLER)
          .put("k" + i, value)
          .thenCompose(written -> due)
          .thenCompose(now -> stores.get(i % 2 * 2).get("k" + i))
          .thenApply(found -> found.value().orElseThrow());
    };
  }

  private IntFunction<CompletableFuture<?>> writes(Kind.Calls store) {
    return i -> store.put().apply("k" + i % KEYS, value);
  }

  private IntFunction<CompletableFuture<?>> reads(Kind.Calls store) {
    IntStream.range(0, KEYS).forEach(i -> await(store.put().apply("k" + i, value)));
    return i -> store.get().apply("k" + i % KEYS).thenApply(found -> null);
  }

  /** The calls in a second that fill the busiest link, together with the idle traffic. */
  private double measureFullRate() {
    double linkBytes = setting.bitsPerSecond() / 8.0;
    double slowRate = linkBytes / value.length / 10;
    Duration rest = Duration.ofSeconds(4);
    double mostBytes = setting.call.name().endsWith("GET") ? readBytes() : Double.MAX_VALUE;
    long[] before = sentBytes();
    sim.run(rest);
    long[] idle = sentBytes();
    int count = KEYS * Math.max(1, 20_000 / value.length);
    offerCalls(slowRate, count);
    sim.run(rest);
    long[] busy = sentBytes();
    double rate = Double.MAX_VALUE;
    for (int port = 0; port < busy.length; port++) {
      double idleBytes = (double) (idle[port] - before[port]) / rest.toSeconds();
      double callBytes =
          busy[port] - idle[port] - idleBytes * (count / slowRate + rest.toSeconds());
      rate =
          Math.min(
              rate, (linkBytes - idleBytes) / Math.max(1, Math.min(mostBytes, callBytes / count)));
    }
    return rate;
  }

  /** The mean bytes that a read needs. Second copies of a value are waste, and no load. */
  private double readBytes() {
    int inbound = 2 * (setting.call == Call.CONSISTENT_GET ? clusters.size() : CALLER) + 1;
    int remote = 0;
    for (int key = 0; key < KEYS; key++) {
      long before = sentBytes()[inbound];
      await(call.apply(key));
      remote += sentBytes()[inbound] - before >= value.length ? 1 : 0;
      sim.run(Duration.ofMillis(500));
    }
    return (double) remote / KEYS * (value.length + HEADER_BYTES);
  }

  /** The bytes that each node has sent, and those that it has received. */
  private long[] sentBytes() {
    long[] bytes = new long[2 * ids.size()];
    for (int from = 0; from < ids.size(); from++) {
      for (int to = 0; to < ids.size(); to++) {
        long sent = sim.network().sentBytes(ids.get(from).value(), ids.get(to).value());
        bytes[2 * from] += from == to ? 0 : sent;
        bytes[2 * to + 1] += from == to ? 0 : sent;
      }
    }
    return bytes;
  }

  private Tally offerCalls(double perSecond, int count) {
    List<CompletableFuture<?>> begun = new ArrayList<>();
    while (begun.size() < count) {
      begun.add(call.apply(calls++));
      sim.run(Duration.ofNanos((long) (1e9 / perSecond)));
    }
    return new Tally(begun);
  }

  private long term() {
    return clusters.get(0).coordination().node().status().term();
  }

  private <T> T await(CompletableFuture<T> result) {
    return sim.await(result, LIMIT);
  }
}
