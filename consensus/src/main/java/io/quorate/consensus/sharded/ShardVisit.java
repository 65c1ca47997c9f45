package io.quorate.consensus.sharded;

import io.quorate.consensus.raft.Read;
import io.quorate.consensus.store.Scan;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.function.Consumer;

/**
 * Reads all values of a store, one shard after another. The length of a page follows from the size
 * of the items before it, so that large values do not fill the heap.
 */
final class ShardVisit {
  private static final int FIRST_ITEMS = 16;
  private static final int MAX_ITEMS = 1_000;
  private static final long PAGE_BYTES = 1 << 20;
  private static final byte[] LOWEST = {};

  private final ShardAccess access;
  private final int shards;
  private final Consumer<Scan<byte[], byte[]>> pages;
  private final CompletableFuture<Long> done = new CompletableFuture<>();
  private int limit = FIRST_ITEMS;
  private long count;

  ShardVisit(ShardAccess access, int shards, Consumer<Scan<byte[], byte[]>> pages) {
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
  private void read(int shard, byte[] from) {
    access
        .scan(
            shard,
            (store, items) -> store.scan(from, items, Read.LINEARIZABLE),
            limit,
            Read.LINEARIZABLE)
        .thenAccept(page -> received(shard, page))
        .exceptionally(
            failure -> {
              done.completeExceptionally(failure);
              return null;
            });
  }

  private void received(int shard, Scan<byte[], byte[]> page) {
    pages.accept(page);
    List<Scan.Item<byte[], byte[]>> items = page.items();
    count += items.size();
    boolean isLast = items.size() < limit;
    if (!items.isEmpty()) {
      long bytes = items.stream().mapToLong(item -> item.key().length + item.value().length).sum();
      limit = (int) Math.max(1, Math.min(MAX_ITEMS, PAGE_BYTES * items.size() / bytes));
    }
    if (!isLast) {
      read(shard, StoredKey.after(StoredKey.key(items.get(items.size() - 1).key())));
    } else if (shard + 1 < shards) {
      read(shard + 1, LOWEST);
    } else {
      done.complete(count);
    }
  }
}
