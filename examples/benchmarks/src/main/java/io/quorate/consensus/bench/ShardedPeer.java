package io.quorate.consensus.bench;

import io.quorate.consensus.raft.Raft;
import io.quorate.consensus.raft.Read;
import io.quorate.consensus.sharded.ShardOptions;
import io.quorate.consensus.sharded.ShardedStore;
import io.quorate.consensus.store.ConsistentStore;
import io.quorate.core.Environment;
import io.quorate.core.EnvironmentOptions;
import io.quorate.core.NodeId;
import io.quorate.core.codec.Codec;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;

/** A {@link ShardedStore} on three nodes with the default shards, called through one node. */
final class ShardedPeer implements Peer {
  private final List<Environment> environments = new ArrayList<>();
  private final List<ShardedStore<byte[], byte[]>> stores = new ArrayList<>();

  ShardedPeer(Path directory) throws Exception {
    List<NodeId> ids = List.of(NodeId.of("a"), NodeId.of("b"), NodeId.of("c"));
    for (NodeId id : ids) {
      environments.add(
          Environment.real(
              EnvironmentOptions.of(id, "bench").withDataDirectory(directory.resolve(id.value()))));
    }
    Mesh.connect(environments);
    for (Environment environment : environments) {
      Raft raft = Raft.open(environment);
      ConsistentStore<String, byte[]> agreed =
          ConsistentStore.open(raft, "agreed", ids, Codec.STRING, Codec.BYTES);
      stores.add(ShardedStore.open(raft, "map", agreed.item("map"), Codec.BYTES, Codec.BYTES));
    }
    stores.get(0).form(ids, ShardOptions.forNodes(ids.size()), Duration.ofMinutes(2)).get();
  }

  @Override
  public CompletableFuture<?> put(byte[] key, byte[] value) {
    return stores.get(0).put(key, value);
  }

  @Override
  public CompletableFuture<?> read(byte[] key) {
    return stores.get(0).get(key, Read.LINEARIZABLE);
  }

  @Override
  public CompletableFuture<?> leaseRead(byte[] key) {
    return stores.get(0).get(key, Read.LEASE);
  }

  @Override
  public void close() {
    stores.forEach(ShardedStore::close);
    environments.forEach(Environment::close);
  }
}
