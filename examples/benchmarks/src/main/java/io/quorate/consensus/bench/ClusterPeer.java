package io.quorate.consensus.bench;

import io.quorate.consensus.cluster.Cluster;
import io.quorate.consensus.raft.Read;
import io.quorate.consensus.raft.Role;
import io.quorate.consensus.sharded.ShardOptions;
import io.quorate.core.codec.Codec;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.function.BiFunction;
import java.util.stream.IntStream;

/** A store of a {@link TlsCluster} in this JVM. One thread makes the calls. */
final class ClusterPeer implements Peer {
  /** The store, and the nodes that are called in turn. */
  enum Route {
    LEADER,
    FOLLOWER,
    ALL_NODES,
    SHARDS_ON_ALL_NODES
  }

  private record Calls(
      BiFunction<byte[], byte[], CompletableFuture<?>> put,
      BiFunction<byte[], Read, CompletableFuture<?>> get) {}

  private final List<Cluster> nodes;
  private final List<Calls> called = new ArrayList<>();
  private int turn;

  ClusterPeer(Path directory, int count, Route route) throws Exception {
    nodes = TlsCluster.openAll(directory, count);
    for (Cluster node : nodes) {
      if (route == Route.SHARDS_ON_ALL_NODES) {
        var store = node.sharded("map", Codec.BYTES, Codec.BYTES, ShardOptions.forNodes(count));
        called.add(new Calls(store::put, store::get));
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

  private Calls next() {
    turn = (turn + 1) % called.size();
    return called.get(turn);
  }

  @Override
  public CompletableFuture<?> put(byte[] key, byte[] value) {
    return next().put.apply(key, value);
  }

  @Override
  public CompletableFuture<?> read(byte[] key) {
    return next().get.apply(key, Read.LINEARIZABLE);
  }

  @Override
  public void close() {
    nodes.forEach(Cluster::close);
  }
}
