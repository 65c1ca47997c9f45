package io.quorate.consensus.sharded;

import io.quorate.consensus.raft.RaftOptions;
import io.quorate.consensus.raft.Read;
import io.quorate.consensus.store.ConsistentStore;
import io.quorate.consensus.store.Scan;
import io.quorate.consensus.store.Transaction;
import io.quorate.consensus.store.Versioned;
import io.quorate.core.Clock;
import io.quorate.core.EventLoop;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Optional;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.function.IntFunction;

/**
 * Ends the locks of transactions. The home shard of a transaction knows its verdict, so any node
 * can complete a committed transaction, and abort one whose caller has died. Thread-safe.
 */
final class LockBreaker {
  /** The time after which a transaction that has not ended is aborted. */
  private static final Duration PATIENCE = Duration.ofSeconds(2);

  /** A transaction has at least as many looks at its lock, since slow links delay it too. */
  private static final int MIN_LOOKS = 6;

  private static final long POLL_NANOS = 25_000_000;

  /** A delayed request of an aborted transaction must still find the verdict. */
  static final Duration MEMORY = Duration.ofHours(2);

  /** An upper bound for the lengths, version and time to live of one key in a command. */
  private static final int OVERHEAD_BYTES = 48;

  /** The verdicts that are read together. */
  private static final int PAGE = 1_000;

  private final EventLoop loop;
  private final Clock clock;
  private final IntFunction<ConsistentStore<byte[], byte[]>> stores;

  /** The version of a lock, when it was first seen, and the number of looks since. */
  private record Seen(long version, long sinceNanos, int looks) {}

  LockBreaker(EventLoop loop, Clock clock, IntFunction<ConsistentStore<byte[], byte[]>> stores) {
    this.loop = loop;
    this.clock = clock;
    this.stores = stores;
  }

  /** Returns the lock on {@code key}, if there is one. */
  private CompletableFuture<Optional<Versioned<byte[]>>> lock(int shard, byte[] key) {
    return stores.apply(shard).get(StoredKey.lock(key));
  }

  /**
   * Removes locks if their transaction has ended, and makes the writes first if it was committed.
   *
   * @param version the version of all {@code locks}, which one command has taken
   * @return false if the transaction may still commit
   */
  private CompletableFuture<Boolean> settle(
      int shard, long version, SortedMap<byte[], ShardLock> locks) {
    ShardLock first = locks.get(locks.firstKey());
    SortedMap<byte[], Optional<Write>> keys = new TreeMap<>(Transactions.ORDER);
    locks.forEach((key, lock) -> keys.put(key, lock.write()));
    return stores
        .apply(first.home())
        .get(StoredKey.transaction(first.transaction()))
        .thenCompose(
            found ->
                found.isEmpty()
                    ? CompletableFuture.completedFuture(false)
                    : end(
                            shard,
                            version,
                            keys,
                            Verdict.CODEC.decode(found.get().value()).committed())
                        .thenApply(done -> true));
  }

  private CompletableFuture<Boolean> settle(int shard, byte[] key, Versioned<byte[]> lock) {
    return settle(shard, lock.version(), one(key, ShardLock.CODEC.decode(lock.value())));
  }

  /**
   * Returns whether the transaction of {@code locks} had not ended when they were read. If it has
   * ended since, these locks are gone afterwards.
   *
   * @param version the version of all {@code locks}, which one command has taken
   */
  CompletableFuture<Boolean> wasOpen(int shard, long version, SortedMap<byte[], ShardLock> locks) {
    return settle(shard, version, locks)
        .thenCompose(
            ended ->
                ended
                    ? CompletableFuture.completedFuture(false)
                    // A verdict is forgotten only after all locks are gone.
                    : isLocked(shard, locks.firstKey(), version));
  }

  /** Returns whether {@code key} still has the lock with this {@code version}. */
  CompletableFuture<Boolean> isLocked(int shard, byte[] key, long version) {
    return lock(shard, key).thenApply(now -> now.isPresent() && now.get().version() == version);
  }

  private static <T> SortedMap<byte[], T> one(byte[] key, T value) {
    SortedMap<byte[], T> one = new TreeMap<>(Transactions.ORDER);
    one.put(key, value);
    return one;
  }

  /** Waits until {@code key} is not locked. Aborts a transaction that does not end in time. */
  CompletableFuture<Void> awaitUnlocked(int shard, byte[] key) {
    return awaitUnlocked(shard, key, new Seen(0, 0, 0));
  }

  private CompletableFuture<Void> awaitUnlocked(int shard, byte[] key, Seen before) {
    return lock(shard, key)
        .thenCompose(
            found -> {
              if (found.isEmpty()) {
                return CompletableFuture.completedFuture(null);
              }
              Versioned<byte[]> lock = found.get();
              // Another transaction has its own time.
              long nowNanos = clock.monotonicNanos();
              Seen seen =
                  lock.version() == before.version
                      ? new Seen(before.version, before.sinceNanos, before.looks + 1)
                      : new Seen(lock.version(), nowNanos, 0);
              boolean overdue =
                  nowNanos - seen.sinceNanos >= PATIENCE.toNanos() && seen.looks >= MIN_LOOKS;
              return settle(shard, key, lock)
                  .thenCompose(ended -> ended || !overdue ? later() : abort(lock))
                  .thenCompose(done -> awaitUnlocked(shard, key, seen));
            });
  }

  /** Completes after a moment. */
  CompletableFuture<Void> later() {
    CompletableFuture<Void> later = new CompletableFuture<>();
    loop.schedule(POLL_NANOS, () -> later.complete(null));
    return later;
  }

  private CompletableFuture<Void> abort(Versioned<byte[]> lock) {
    ShardLock content = ShardLock.CODEC.decode(lock.value());
    return abort(content.home(), content.transaction()).thenApply(aborted -> null);
  }

  /** Aborts a transaction; returns false if it had ended before. */
  CompletableFuture<Boolean> abort(int home, byte[] transaction) {
    byte[] aborted = Verdict.CODEC.encode(Verdict.ABORTED);
    byte[] key = StoredKey.transaction(transaction);
    return stores
        .apply(home)
        .transaction()
        .evenIfFull()
        .ifAbsent(key)
        .put(key, aborted, MEMORY)
        .commit()
        .thenApply(Transaction.Outcome::held);
  }

  /**
   * Checks that one command can {@link #end} the locks on {@code keys}. That command is larger than
   * the one that takes them, and comes when the transaction is committed already.
   */
  static void requireEndable(SortedMap<byte[], Optional<Write>> keys) {
    long bytes = 0;
    for (var each : keys.entrySet()) {
      int value = each.getValue().flatMap(Write::value).map(its -> its.length).orElse(0);
      bytes += 3L * StoredKey.lock(each.getKey()).length + value + OVERHEAD_BYTES;
    }
    int limit = RaftOptions.defaults().maxCommandBytes();
    if (bytes > limit) {
      throw new IllegalArgumentException(
          "the keys and values of one shard need a command of "
              + bytes
              + " bytes, at most "
              + limit
              + ": split the transaction");
    }
  }

  /**
   * Removes the locks that a transaction has taken with one command, and makes its writes first if
   * it was committed.
   *
   * @param version the version of the locks
   * @param keys the locked keys, with the write of each that was not only read
   */
  CompletableFuture<Void> end(
      int shard, long version, SortedMap<byte[], Optional<Write>> keys, boolean committed) {
    // The values are in the locks already, so they need no further space.
    Transaction<byte[], byte[]> transaction = stores.apply(shard).transaction().evenIfFull();
    keys.forEach(
        (key, write) -> {
          transaction.ifVersion(StoredKey.lock(key), version).delete(StoredKey.lock(key));
          if (committed) {
            write.ifPresent(change -> change.addTo(transaction, key));
          }
        });
    return transaction
        .commit()
        .thenCompose(
            outcome -> {
              List<CompletableFuture<Void>> all = new ArrayList<>();
              if (!outcome.held() && keys.size() > 1) {
                // Another node has ended some of these locks.
                keys.forEach(
                    (key, write) -> all.add(end(shard, version, one(key, write), committed)));
              }
              return CompletableFuture.allOf(all.toArray(CompletableFuture[]::new));
            });
  }

  /**
   * Completes the committed transactions of {@code home} whose callers have died, and forgets them.
   *
   * @param verdict the stored verdict
   */
  CompletableFuture<Void> complete(int home, Scan.Item<byte[], byte[]> verdict) {
    CompletableFuture<Void> all = CompletableFuture.completedFuture(null);
    for (var shard : Verdict.CODEC.decode(verdict.value()).locked().entrySet()) {
      for (byte[] key : shard.getValue()) {
        all = all.thenCompose(done -> complete(shard.getKey(), key, verdict.key()));
      }
    }
    return all.thenCompose(done -> stores.apply(home).delete(verdict.key(), verdict.version()))
        .thenApply(done -> null);
  }

  private CompletableFuture<Void> complete(int shard, byte[] key, byte[] transaction) {
    return lock(shard, key)
        .thenCompose(
            found -> {
              boolean same =
                  found.isPresent()
                      && Transactions.ORDER.compare(
                              StoredKey.transaction(
                                  ShardLock.CODEC.decode(found.get().value()).transaction()),
                              transaction)
                          == 0;
              return same
                  ? settle(shard, key, found.get()).thenApply(done -> null)
                  : CompletableFuture.completedFuture(null);
            });
  }

  /** Up to a page of the commits that a replica of a shard remembers now. */
  static CompletableFuture<List<Scan.Item<byte[], byte[]>>> commits(
      ConsistentStore<byte[], byte[]> replica) {
    return commits(replica, StoredKey.transactions(), new ArrayList<>());
  }

  /** Passes over aborts, which are remembered for hours and may fill many pages. */
  private static CompletableFuture<List<Scan.Item<byte[], byte[]>>> commits(
      ConsistentStore<byte[], byte[]> replica, byte[] from, List<Scan.Item<byte[], byte[]>> found) {
    return replica
        .scan(from, StoredKey.afterTransactions(), PAGE, Read.LOCAL)
        .thenCompose(
            page -> {
              page.items().stream()
                  .filter(verdict -> Verdict.CODEC.decode(verdict.value()).committed())
                  .forEach(found::add);
              if (page.items().size() < PAGE || found.size() >= PAGE) {
                return CompletableFuture.completedFuture(found);
              }
              byte[] last = page.items().get(PAGE - 1).key();
              return commits(replica, Arrays.copyOf(last, last.length + 1), found);
            });
  }
}
