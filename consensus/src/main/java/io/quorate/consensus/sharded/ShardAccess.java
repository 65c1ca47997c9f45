package io.quorate.consensus.sharded;

import io.quorate.consensus.raft.Read;
import io.quorate.consensus.store.ConsistentStore;
import io.quorate.consensus.store.Scan;
import io.quorate.consensus.store.Transaction;
import io.quorate.consensus.store.Versioned;
import io.quorate.core.RefusedException;
import java.util.List;
import java.util.Optional;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.function.Supplier;

/**
 * Reads and writes single keys, and scans groups of keys, beside transactions. Thread-safe.
 *
 * <p>A read that finds a lock completes the transaction if that is committed. Otherwise the old
 * value is current, since the transaction had not ended when the value was read. A write waits
 * until the key is not locked.
 */
final class ShardAccess {
  private static final int MAX_ATTEMPTS = 100;

  private final ShardContext shards;
  private final KeyReader keys;
  private final TransactionLockResolver locks;

  /** Reads the lock and the value of a user's key atomically. Either may be absent. */
  interface KeyReader {
    CompletableFuture<Scan<byte[], byte[]>> read(int shard, byte[] key, Read mode);
  }

  /** Makes the attempts of one write. */
  interface AttemptSender {
    CompletableFuture<Transaction.Outcome> send(
        Supplier<CompletableFuture<Transaction.Outcome>> commit);
  }

  ShardAccess(ShardContext shards) {
    this(shards, viaClients(shards));
  }

  ShardAccess(ShardContext shards, KeyReader keys) {
    this.shards = shards;
    this.keys = keys;
    this.locks = new TransactionLockResolver(shards);
  }

  /** Returns a reader that asks the clients of the shards. */
  static KeyReader viaClients(ShardContext shards) {
    return (shard, key, mode) ->
        shards.get(shard).scan(ShardKeyFormat.lock(key), ShardKeyFormat.after(key), 2, mode);
  }

  /** Reads {@code key}, together with the index of the last change of its shard. */
  CompletableFuture<Scan<byte[], byte[]>> look(int shard, byte[] key, Read mode) {
    return keys.read(shard, key, mode)
        .thenCompose(page -> {
          List<Scan.Item<byte[], byte[]>> items = page.items();
          if (items.isEmpty() || !ShardKeyFormat.isLock(items.get(0).key())) {
            return CompletableFuture.completedFuture(page);
          }
          Scan<byte[], byte[]> value = new Scan<>(page.index(), items.subList(1, items.size()));
          return ifCurrent(shard, page, mode, value, () -> look(shard, key, mode));
        });
  }

  CompletableFuture<Optional<Versioned<byte[]>>> get(int shard, byte[] key, Read mode) {
    return look(shard, key, mode).thenApply(ShardAccess::firstValue);
  }

  private static Optional<Versioned<byte[]>> firstValue(Scan<byte[], byte[]> found) {
    if (found.items().isEmpty()) {
      return Optional.empty();
    }
    Scan.Item<byte[], byte[]> item = found.items().get(0);
    return Optional.of(new Versioned<>(item.value(), item.version()));
  }

  /** Reads a range of stored keys, see {@link ShardKeyFormat}. */
  interface Query {
    CompletableFuture<Scan<byte[], byte[]>> run(ConsistentStore<byte[], byte[]> store, int limit);
  }

  /** Returns the first {@code limit} values of a range, with their stored keys. */
  CompletableFuture<Scan<byte[], byte[]>> scan(int shard, Query query, int limit, Read mode) {
    return scan(shard, query, limit, mode, 1);
  }

  /**
   * As above.
   *
   * @param more the number of locks for which there must be room beside the values
   */
  private CompletableFuture<Scan<byte[], byte[]>> scan(
      int shard, Query query, int limit, Read mode, int more) {
    int items = (int) Math.min(Integer.MAX_VALUE, (long) limit + more);
    return query
        .run(shards.get(shard), items)
        .thenCompose(page -> {
          List<Scan.Item<byte[], byte[]>> values =
              page.items().stream().filter(item -> ShardKeyFormat.isValue(item.key())).toList();
          if (values.size() < limit && page.items().size() == items) {
            return scan(shard, query, limit, mode, 2 * more);
          }
          Scan<byte[], byte[]> result =
              new Scan<>(page.index(), values.subList(0, Math.min(limit, values.size())));
          return values.size() == page.items().size()
              ? CompletableFuture.completedFuture(result)
              : ifCurrent(shard, page, mode, result, () -> scan(shard, query, limit, mode, more));
        });
  }

  /** Returns {@code values}, or reads again if a transaction in {@code page} has outdated them. */
  private <T> CompletableFuture<T> ifCurrent(
      int shard,
      Scan<byte[], byte[]> page,
      Read mode,
      T values,
      Supplier<CompletableFuture<T>> again) {
    if (!(mode instanceof Read.Linearizable)) {
      return CompletableFuture.completedFuture(values);
    }
    return areOpen(shard, page)
        .thenCompose(open -> open ? CompletableFuture.completedFuture(values) : again.get());
  }

  /** Returns the next page of stored keys, without locks of transactions that had ended. */
  CompletableFuture<Scan<byte[], byte[]>> pageAfter(int shard, byte[] stored) {
    return shards
        .get(shard)
        .scanAfter(stored, Read.LINEARIZABLE)
        .thenCompose(page ->
            areOpen(shard, page)
                .thenCompose(open ->
                    open ? CompletableFuture.completedFuture(page) : pageAfter(shard, stored)));
  }

  /** Returns whether no transaction with a lock in {@code page} had ended at that moment. */
  private CompletableFuture<Boolean> areOpen(int shard, Scan<byte[], byte[]> page) {
    SortedMap<Long, SortedMap<byte[], ShardLock>> byVersion = new TreeMap<>();
    for (Scan.Item<byte[], byte[]> item : page.items()) {
      if (ShardKeyFormat.isLock(item.key())) {
        byVersion
            .computeIfAbsent(item.version(), version -> new TreeMap<>(TransactionCommitter.ORDER))
            .put(ShardKeyFormat.key(item.key()), ShardLock.CODEC.decode(item.value()));
      }
    }
    CompletableFuture<Boolean> all = CompletableFuture.completedFuture(true);
    for (var taken : byVersion.entrySet()) {
      all =
          all.thenCombine(
              locks.wasOpen(shard, taken.getKey(), taken.getValue()), Boolean::logicalAnd);
    }
    return all;
  }

  /**
   * Writes {@code key} if its present value is as expected.
   *
   * @return the version of the write; empty if the value is not as expected
   */
  CompletableFuture<Optional<Long>> write(
      int shard, byte[] key, ShardWrite write, KeyExpectation expected) {
    return write(shard, key, write, expected, Supplier::get);
  }

  /** As above, with {@code sender} for each attempt. */
  CompletableFuture<Optional<Long>> write(
      int shard, byte[] key, ShardWrite write, KeyExpectation expected, AttemptSender sender) {
    Supplier<CompletableFuture<Transaction.Outcome>> commit =
        () -> {
          Transaction<byte[], byte[]> transaction =
              shards.get(shard).transaction().ifAbsent(ShardKeyFormat.lock(key));
          expected.addTo(transaction, key);
          write.addTo(transaction, key);
          return transaction.commit();
        };
    return attempt(shard, key, expected, () -> sender.send(commit), MAX_ATTEMPTS);
  }

  private CompletableFuture<Optional<Long>> attempt(
      int shard,
      byte[] key,
      KeyExpectation expected,
      Supplier<CompletableFuture<Transaction.Outcome>> commit,
      int attempts) {
    return commit
        .get()
        .thenCompose(outcome -> {
          if (outcome.held()) {
            return CompletableFuture.completedFuture(Optional.of(outcome.version()));
          }
          if (attempts == 0) {
            throw new RefusedException("transactions have locked the key for too long");
          }
          return locks
              .awaitUnlocked(shard, key)
              .thenCompose(unlocked -> get(shard, key, Read.LINEARIZABLE))
              .thenCompose(found ->
                  expected.isMetBy(found)
                      ? attempt(shard, key, expected, commit, attempts - 1)
                      : CompletableFuture.completedFuture(Optional.empty()));
        });
  }
}
