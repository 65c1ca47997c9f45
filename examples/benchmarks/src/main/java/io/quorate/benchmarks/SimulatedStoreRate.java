package io.quorate.benchmarks;

import io.quorate.consensus.cluster.Cluster;
import io.quorate.consensus.cluster.ClusterOptions;
import io.quorate.consensus.sharded.ShardOptions;
import io.quorate.core.NodeId;
import io.quorate.core.codec.Codec;
import io.quorate.core.sim.SimNode;
import io.quorate.core.sim.Simulation;
import io.quorate.core.sim.SimulationOptions;
import io.quorate.replication.quorum.QuorumStore;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.SplittableRandom;
import java.util.concurrent.CompletableFuture;
import java.util.function.Function;
import java.util.stream.Collectors;
import java.util.stream.IntStream;

/** Measures a store of a simulated cluster, with callers on every node. */
final class SimulatedStoreRate {
  enum Kind {
    QUORUM("quorum store"),
    SHARDED("sharded store"),
    UNSHARDED("unsharded store");

    final String label;

    Kind(String label) {
      this.label = label;
    }
  }

  private static final int CALLERS_PER_NODE = 64;
  private static final int KEYS = 5_000;
  private static final byte[] VALUE = new byte[4 << 10];
  private static final long BITS_PER_SECOND = 100_000_000;
  private static final Duration WARM_UP = Duration.ofSeconds(3);
  private static final Duration MEASURED = Duration.ofSeconds(3);
  private static final Duration LIMIT = Duration.ofMinutes(5);

  private interface Operation {
    CompletableFuture<?> call(long key);
  }

  private record Client(Operation write, Operation read) {}

  private final Simulation sim =
      Simulation.of(SimulationOptions.seeded(1).withBuggify(false).withMaxEvents(Long.MAX_VALUE));
  private final SplittableRandom random = new SplittableRandom(1);
  private final List<Client> clients = new ArrayList<>();
  private long succeeded;
  private boolean hasEnded;

  private SimulatedStoreRate(Kind kind, int nodes) {
    List<NodeId> ids = IntStream.range(0, nodes).mapToObj(i -> NodeId.of("node-" + i)).toList();
    String initialMembers =
        ids.stream().map(id -> id + "=" + SimNode.addressOf(id)).collect(Collectors.joining(","));
    List<Cluster> clusters = new ArrayList<>();
    for (NodeId id : ids) {
      Cluster cluster =
          sim.node(id, node -> Cluster.open(node, ClusterOptions.of(id.value(), initialMembers)))
              .service();
      clusters.add(cluster);
      clients.add(open(kind, cluster, nodes));
    }
    clusters.forEach(cluster -> sim.await(cluster.ready(), LIMIT));
  }

  /** Returns the successful writes a second of all nodes together. */
  static double ofWrites(Kind kind, int nodes) {
    return new SimulatedStoreRate(kind, nodes).measure(Client::write);
  }

  /** Returns the successful reads a second of all nodes together. Every key has a value. */
  static double ofReads(Kind kind, int nodes) {
    SimulatedStoreRate store = new SimulatedStoreRate(kind, nodes);
    for (int key = 0; key < KEYS; key++) {
      store.sim.await(store.clients.get(key % nodes).write().call(key), LIMIT);
    }
    return store.measure(Client::read);
  }

  private static Client open(Kind kind, Cluster cluster, int nodes) {
    return switch (kind) {
      case QUORUM -> {
        var store = QuorumStore.open(cluster, "map", Codec.LONG, Codec.BYTES);
        yield new Client(key -> store.put(key, VALUE), store::get);
      }
      case SHARDED -> {
        var store = cluster.sharded("map", Codec.LONG, Codec.BYTES, ShardOptions.forNodes(nodes));
        yield new Client(key -> store.put(key, VALUE), store::get);
      }
      case UNSHARDED -> {
        var store = cluster.store("map", Codec.LONG, Codec.BYTES);
        yield new Client(key -> store.put(key, VALUE), store::get);
      }
    };
  }

  private double measure(Function<Client, Operation> operation) {
    try (sim) {
      sim.run(Duration.ofSeconds(10));
      sim.network().bandwidth(BITS_PER_SECOND);
      for (int caller = 0; caller < CALLERS_PER_NODE; caller++) {
        clients.forEach(client -> repeat(operation.apply(client)));
      }
      sim.run(WARM_UP);
      succeeded = 0;
      sim.run(MEASURED);
      hasEnded = true;
      return (double) succeeded / MEASURED.toSeconds();
    }
  }

  private void repeat(Operation operation) {
    operation
        .call(random.nextInt(KEYS))
        .whenComplete((result, failure) -> {
          succeeded += failure == null ? 1 : 0;
          if (!hasEnded) {
            repeat(operation);
          }
        });
  }
}
