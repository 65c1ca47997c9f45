package io.quorate.consensus.sharded;

import io.quorate.consensus.store.Scan;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.function.Consumer;

/** Reads all values of a store, one shard after another, in pages of limited size. */
final class ShardScanner {
  /** Precedes all stored keys. */
  private static final byte[] LOWEST = {};

  private final ShardAccess access;
  private final int shards;
  private final Executor callbacks;
  private final Consumer<Scan<byte[], byte[]>> pages;
  private final CompletableFuture<Long> done = new CompletableFuture<>();
  private long count;

  ShardScanner(
      ShardAccess access, int shards, Consumer<Scan<byte[], byte[]>> pages, Executor callbacks) {
    this.callbacks = callbacks;
    this.access = access;
    this.shards = shards;
    this.pages = pages;
  }

  /** Returns the number of values. */
  CompletableFuture<Long> run() {
    read(0, LOWEST);
    return done;
  }

  /** Does not chain the futures of pages, whose number has no bound. */
  private void read(int shard, byte[] after) {
    access
        .pageAfter(shard, after)
        .thenAcceptAsync(page -> received(shard, page), callbacks)
        .exceptionally(failure -> {
          done.completeExceptionally(failure);
          return null;
        });
  }

  private void received(int shard, Scan<byte[], byte[]> page) {
    List<Scan.Item<byte[], byte[]>> items = page.items();
    List<Scan.Item<byte[], byte[]>> values =
        items.stream().filter(item -> ShardKeyFormat.isValue(item.key())).toList();
    pages.accept(new Scan<>(page.index(), values));
    count += values.size();
    if (!items.isEmpty()) {
      read(shard, items.get(items.size() - 1).key());
    } else if (shard + 1 < shards) {
      read(shard + 1, LOWEST);
    } else {
      done.complete(count);
    }
  }
}
