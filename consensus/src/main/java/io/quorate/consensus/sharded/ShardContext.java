package io.quorate.consensus.sharded;

import io.quorate.consensus.store.ConsistentStore;
import io.quorate.core.lifecycle.Scope;
import java.util.concurrent.CompletableFuture;
import java.util.function.IntFunction;
import java.util.function.ToIntFunction;

/**
 * The shards of a store, as the operations of one node see them. The futures of their clients
 * complete on event loops.
 *
 * @param clients returns the client of a shard, or throws if the store is closed
 * @param placement returns the shard of a key
 * @param scope the life of the store on this node
 */
record ShardContext(
    IntFunction<ConsistentStore<byte[], byte[]>> clients,
    ToIntFunction<byte[]> placement,
    Scope scope,
    int maxCommandBytes) {
  ConsistentStore<byte[], byte[]> get(int shard) {
    return clients.apply(shard);
  }

  /** The client of the shard of the user's {@code key}. */
  ConsistentStore<byte[], byte[]> of(byte[] key) {
    return get(shardOf(key));
  }

  int shardOf(byte[] key) {
    return placement.applyAsInt(key);
  }

  /** Completes after {@code nanos}, on the loop. */
  CompletableFuture<Void> pause(long nanos) {
    CompletableFuture<Void> pause = new CompletableFuture<>();
    scope.schedule(nanos, () -> pause.complete(null));
    return pause;
  }
}
