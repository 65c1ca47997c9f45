package io.quorate.consensus.bench;

import io.quorate.consensus.cluster.Cluster;
import io.quorate.consensus.cluster.ClusterOptions;
import io.quorate.consensus.raft.Read;
import io.quorate.consensus.raft.Role;
import io.quorate.consensus.sharded.ShardOptions;
import io.quorate.consensus.sharded.ShardedStore;
import io.quorate.core.MetricsRegistry;
import io.quorate.core.NodeId;
import io.quorate.core.codec.Codec;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.function.BiFunction;
import java.util.function.UnaryOperator;
import java.util.stream.IntStream;

/** A store of a {@link TlsCluster} in this JVM. One thread makes the calls. */
final class ClusterPeer implements Peer {
  /** The store, and the nodes that are called. */
  enum Route {
    LEADER,
    FOLLOWER,
    ALL_NODES,
    SHARDS_ON_ALL_NODES,

    /** Each call asks {@link ShardedStore#preferredNode}, and reaches that node without a hop. */
    SHARDS_ON_PREFERRED_NODE
  }

  private record Calls(
      BiFunction<byte[], byte[], CompletableFuture<?>> put,
      BiFunction<byte[], Read, CompletableFuture<?>> get) {}

  private final List<Cluster> nodes;
  private final List<Calls> called = new ArrayList<>();
  private final List<ShardedStore<byte[], byte[]>> sharded = new ArrayList<>();
  private final Map<NodeId, Calls> byNode = new HashMap<>();
  private boolean routesByKey;
  private int turn;

  ClusterPeer(Path directory, int count, Route route) throws Exception {
    this(directory, count, route, UnaryOperator.identity());
  }

  ClusterPeer(Path directory, int count, Route route, UnaryOperator<ClusterOptions> adjust)
      throws Exception {
    routesByKey = route == Route.SHARDS_ON_PREFERRED_NODE;
    nodes = TlsCluster.openAll(directory, count, adjust);
    for (Cluster node : nodes) {
      if (route == Route.SHARDS_ON_ALL_NODES || route == Route.SHARDS_ON_PREFERRED_NODE) {
        var store = node.sharded("map", Codec.BYTES, Codec.BYTES, ShardOptions.forNodes(count));
        Calls calls = new Calls(store::put, store::get);
        called.add(calls);
        sharded.add(store);
        byNode.put(node.environment().self(), calls);
      } else {
        var store = node.store("map", Codec.BYTES, Codec.BYTES);
        called.add(new Calls(store::put, store::get));
      }
    }
    for (Cluster node : nodes) {
      node.ready().get(2, TimeUnit.MINUTES);
    }
    if (route == Route.LEADER || route == Route.FOLLOWER) {
      Role role = route == Route.LEADER ? Role.LEADER : Role.FOLLOWER;
      int chosen =
          IntStream.range(0, count)
              .filter(i -> nodes.get(i).coordination().node().status().role() == role)
              .findFirst()
              .orElseThrow();
      called.retainAll(List.of(called.get(chosen)));
    }
  }

  /** Switches a sharded store between its two routes. */
  void routeByKey(boolean byKey) {
    routesByKey = byKey;
  }

  /** The frames that all nodes have received from each other. */
  long messages() {
    return nodes.stream()
        .map(node -> (MetricsRegistry) node.environment().metrics())
        .mapToLong(metrics -> metrics.value("transport_frames_received_total"))
        .sum();
  }

  private Calls next(byte[] key) {
    turn = (turn + 1) % called.size();
    return routesByKey
        ? byNode.get(sharded.get(turn).preferredNode(key).orElseThrow())
        : called.get(turn);
  }

  @Override
  public CompletableFuture<?> put(byte[] key, byte[] value) {
    return next(key).put.apply(key, value);
  }

  @Override
  public CompletableFuture<?> read(byte[] key) {
    return next(key).get.apply(key, Read.LINEARIZABLE);
  }

  @Override
  public void close() {
    nodes.forEach(Cluster::close);
  }
}
