package io.quorate.consensus.sharded;

import io.quorate.consensus.raft.Read;
import io.quorate.consensus.store.ConsistentStore;
import io.quorate.consensus.store.Scan;
import io.quorate.core.future.FutureCombinators;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.function.IntFunction;
import java.util.stream.IntStream;

/** Reads some keys of a sharded store, without waiting for a shard that is down. */
final class ShardKeySampler {
  private static final int MAX_SHARDS = 8;

  /** Follows the records of transactions, and precedes the users' keys. */
  private static final byte[] FIRST = {0, (byte) 255};

  private ShardKeySampler() {}

  /** Completes with the first answer that has keys, or with none once all shards have answered. */
  static CompletableFuture<List<byte[]>> sample(
      ShardLayout layout, IntFunction<ConsistentStore<byte[], byte[]>> shards, Read mode) {
    CompletableFuture<List<byte[]>> first = new CompletableFuture<>();
    List<CompletableFuture<Void>> answers =
        IntStream.range(0, Math.min(MAX_SHARDS, layout.shards()))
            .mapToObj(shard -> shards.apply(shard).scanAfter(FIRST, mode))
            .map(page -> page.thenAccept(found -> offer(found, first)))
            .toList();
    FutureCombinators.all(answers)
        .whenComplete((done, failure) -> {
          if (answers.stream().allMatch(CompletableFuture::isCompletedExceptionally)) {
            first.completeExceptionally(failure);
          } else {
            first.complete(List.of());
          }
        });
    return first;
  }

  private static void offer(Scan<byte[], byte[]> page, CompletableFuture<List<byte[]>> first) {
    List<byte[]> keys =
        page.items().stream()
            .map(Scan.Item::key)
            .filter(ShardKeyFormat::isValue)
            .map(ShardKeyFormat::key)
            .toList();
    if (!keys.isEmpty()) {
      first.complete(keys);
    }
  }
}
