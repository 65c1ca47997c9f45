package io.quorate.consensus.sharded;

import io.quorate.consensus.replica.FinalFailureClassifier;
import io.quorate.consensus.store.Transaction;
import io.quorate.consensus.store.Versioned;
import io.quorate.core.future.FutureCombinators;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentSkipListMap;
import java.util.function.Predicate;
import java.util.function.Supplier;

/**
 * Resolves the locks of transactions. The home shard of a transaction knows its verdict, so any
 * node can complete a committed transaction, and abort one whose caller has died. A client that may
 * only read waits until the caller or the {@link LockSweeper} has done that. Thread-safe.
 */
final class TransactionLockResolver {
  /** The time after which a transaction that has not ended is aborted. */
  static final Duration TIMEOUT = Duration.ofSeconds(2);

  /**
   * The minimum number of checks of a lock before its transaction is aborted, since slow links
   * delay the transaction too.
   */
  private static final int MIN_LOOKS = 6;

  private static final long POLL_NANOS = 25_000_000;

  /** A delayed request of an aborted transaction must still find the verdict. */
  static final Duration MEMORY = Duration.ofHours(2);

  /** An upper bound for the lengths, version and time to live of one key in a command. */
  private static final int OVERHEAD_BYTES = 48;

  /** The time for which a reader waits for the removal of an ended transaction's locks. */
  private static final long REMOVAL_NANOS = 10_000_000_000L;

  /** The time for which a denied write is not tried again, since the members log each denial. */
  private static final long DENIAL_NANOS = 60_000_000_000L;

  private final ShardContext shards;
  private volatile OptionalLong deniedAtNanos = OptionalLong.empty();

  /** The version of a lock, the time at which it was first seen, and the number of checks since. */
  private record Seen(long version, long sinceNanos, int looks) {}

  TransactionLockResolver(ShardContext shards) {
    this.shards = shards;
  }

  /** Runs an optional {@code write}, or {@code instead} if this client has no right to write. */
  <T> CompletableFuture<T> ifGranted(
      Supplier<CompletableFuture<T>> write, Supplier<CompletableFuture<T>> instead) {
    OptionalLong denied = deniedAtNanos;
    if (denied.isPresent() && shards.scope().nowNanos() - denied.getAsLong() < DENIAL_NANOS) {
      return instead.get();
    }
    return write
        .get()
        .exceptionallyCompose(failure -> {
          if (!FinalFailureClassifier.isDenied(failure)) {
            return CompletableFuture.failedFuture(failure);
          }
          deniedAtNanos = OptionalLong.of(shards.scope().nowNanos());
          return instead.get();
        });
  }

  /** Returns the lock on {@code key}, if there is one. */
  private CompletableFuture<Optional<Versioned<byte[]>>> lock(int shard, byte[] key) {
    return shards.get(shard).get(ShardKeyFormat.lock(key));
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
    SortedMap<byte[], Optional<ShardWrite>> keys = new TreeMap<>(TransactionCommitter.ORDER);
    locks.forEach((key, lock) -> keys.put(key, lock.write()));
    return shards
        .get(first.home())
        .get(ShardKeyFormat.transaction(first.transaction()))
        .thenCompose(found ->
            found.isEmpty()
                ? CompletableFuture.completedFuture(false)
                : endOrAwait(shard, version, keys, TransactionVerdict.isCommit(found.get().value()))
                    .thenApply(done -> true));
  }

  /** A reader whose wait is in vain tries the write, so that it fails with the reason. */
  private CompletableFuture<Void> endOrAwait(
      int shard, long version, SortedMap<byte[], Optional<ShardWrite>> keys, boolean committed) {
    Supplier<CompletableFuture<Void>> end = () -> end(shard, version, keys, committed);
    long sinceNanos = shards.scope().nowNanos();
    return ifGranted(
        end,
        () ->
            awaitRemoval(shard, keys.firstKey(), version, sinceNanos)
                .thenCompose(
                    removed -> removed ? CompletableFuture.completedFuture(null) : end.get()));
  }

  /** Completes with false if the lock is still there after {@link #REMOVAL_NANOS}. */
  private CompletableFuture<Boolean> awaitRemoval(
      int shard, byte[] key, long version, long sinceNanos) {
    return isLocked(shard, key, version)
        .thenCompose(locked ->
            !locked || shards.scope().nowNanos() - sinceNanos >= REMOVAL_NANOS
                ? CompletableFuture.completedFuture(!locked)
                : shards
                    .pause(POLL_NANOS)
                    .thenCompose(paused -> awaitRemoval(shard, key, version, sinceNanos)));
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
        .thenCompose(ended ->
            ended
                ? CompletableFuture.completedFuture(false)
                // A verdict is deleted only after all locks are gone.
                : isLocked(shard, locks.firstKey(), version));
  }

  /** Returns whether {@code key} still has the lock with this {@code version}. */
  CompletableFuture<Boolean> isLocked(int shard, byte[] key, long version) {
    return lock(shard, key).thenApply(now -> now.isPresent() && now.get().version() == version);
  }

  private static <T> SortedMap<byte[], T> one(byte[] key, T value) {
    SortedMap<byte[], T> one = new TreeMap<>(TransactionCommitter.ORDER);
    one.put(key, value);
    return one;
  }

  /** Waits until {@code key} is not locked. Aborts a transaction that does not end in time. */
  CompletableFuture<Void> awaitUnlocked(int shard, byte[] key) {
    return awaitUnlocked(shard, key, new Seen(0, 0, 0));
  }

  private CompletableFuture<Void> awaitUnlocked(int shard, byte[] key, Seen before) {
    return lock(shard, key)
        .thenCompose(found -> {
          if (found.isEmpty()) {
            return CompletableFuture.completedFuture(null);
          }
          Versioned<byte[]> lock = found.get();
          // A different transaction gets its own timeout.
          long nowNanos = shards.scope().nowNanos();
          Seen seen =
              lock.version() == before.version
                  ? new Seen(before.version, before.sinceNanos, before.looks + 1)
                  : new Seen(lock.version(), nowNanos, 0);
          boolean overdue =
              nowNanos - seen.sinceNanos >= TIMEOUT.toNanos() && seen.looks >= MIN_LOOKS;
          return settle(shard, key, lock)
              .thenCompose(ended -> ended || !overdue ? shards.pause(POLL_NANOS) : abort(lock))
              .thenCompose(done -> awaitUnlocked(shard, key, seen));
        });
  }

  private CompletableFuture<Void> abort(Versioned<byte[]> lock) {
    ShardLock content = ShardLock.CODEC.decode(lock.value());
    return ifGranted(
        () -> abort(content.home(), content.transaction()).thenApply(aborted -> null),
        () -> shards.pause(POLL_NANOS));
  }

  /** Aborts a transaction; returns false if it had ended before. */
  CompletableFuture<Boolean> abort(int home, byte[] transaction) {
    return abortion(home, transaction).commit().thenApply(Transaction.Outcome::held);
  }

  private Transaction<byte[], byte[]> abortion(int home, byte[] transaction) {
    byte[] key = ShardKeyFormat.transaction(transaction);
    return shards
        .get(home)
        .transaction()
        .evenIfFull()
        .ifAbsent(key)
        .put(key, TransactionVerdict.CODEC.encode(TransactionVerdict.ABORTED), MEMORY);
  }

  /**
   * Ends the locks on {@code keys} if their transaction has ended.
   *
   * @param version the version of the locks, which one command has taken
   * @param age the age of the locks; an old transaction without a {@link TransactionHeartbeat} is
   *     aborted
   */
  CompletableFuture<?> resolve(int shard, long version, List<byte[]> keys, Duration age) {
    return lock(shard, keys.get(0))
        .thenCompose(found ->
            found.isEmpty() || found.get().version() != version
                ? CompletableFuture.completedFuture(false)
                : hasEnded(ShardLock.CODEC.decode(found.get().value()), age))
        .thenCompose(ended ->
            ended
                ? settleAll(shard, keys, lock -> lock.version() == version)
                : CompletableFuture.completedFuture(null));
  }

  private CompletableFuture<Boolean> hasEnded(ShardLock lock, Duration age) {
    boolean overdue = age.compareTo(TIMEOUT) >= 0;
    return shards
        .get(lock.home())
        .get(ShardKeyFormat.transaction(lock.transaction()))
        .thenCompose(verdict ->
            verdict.isPresent() || !overdue
                ? CompletableFuture.completedFuture(verdict.isPresent())
                : abortion(lock.home(), lock.transaction())
                    .ifAbsent(ShardKeyFormat.heartbeat(lock.transaction()))
                    .commit()
                    .thenApply(Transaction.Outcome::held));
  }

  /** Settles the {@code selected} locks on {@code keys}, which belong to one transaction. */
  private CompletableFuture<Void> settleAll(
      int shard, List<byte[]> keys, Predicate<Versioned<byte[]>> selected) {
    SortedMap<Long, SortedMap<byte[], ShardLock>> byVersion = new ConcurrentSkipListMap<>();
    return ReadWindow.all(
            keys,
            key -> lock(shard, key),
            TransactionReads::bytesOf,
            (key, found) -> {
              found
                  .filter(selected)
                  .ifPresent(lock ->
                      byVersion
                          .computeIfAbsent(
                              lock.version(),
                              version -> new ConcurrentSkipListMap<>(TransactionCommitter.ORDER))
                          .put(key, ShardLock.CODEC.decode(lock.value())));
              return true;
            })
        .thenCompose(read ->
            FutureCombinators.each(
                byVersion.entrySet(), taken -> settle(shard, taken.getKey(), taken.getValue())));
  }

  /**
   * Checks that one command can {@link #end} the locks on {@code keys}. That command is larger than
   * the one that takes them, and comes when the transaction is committed already.
   */
  void requireEndable(SortedMap<byte[], Optional<ShardWrite>> keys) {
    long bytes = 0;
    for (var each : keys.entrySet()) {
      int value = each.getValue().flatMap(ShardWrite::value).map(its -> its.length).orElse(0);
      bytes += 3L * ShardKeyFormat.lock(each.getKey()).length + value + OVERHEAD_BYTES;
    }
    int limit = shards.maxCommandBytes();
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
      int shard, long version, SortedMap<byte[], Optional<ShardWrite>> keys, boolean committed) {
    // The values are in the locks already, so they need no further space.
    Transaction<byte[], byte[]> transaction = shards.get(shard).transaction().evenIfFull();
    keys.forEach((key, write) -> {
      transaction.ifVersion(ShardKeyFormat.lock(key), version).delete(ShardKeyFormat.lock(key));
      if (committed) {
        write.ifPresent(change -> change.addTo(transaction, key));
      }
    });
    return transaction
        .commit()
        .thenCompose(outcome -> {
          List<CompletableFuture<Void>> all = new ArrayList<>();
          if (!outcome.held() && keys.size() > 1) {
            // Another node has ended some of these locks.
            keys.forEach((key, write) -> all.add(end(shard, version, one(key, write), committed)));
          }
          return FutureCombinators.all(all);
        });
  }

  /**
   * Makes all writes of a committed transaction whose caller has not finished it.
   *
   * @param key the stored key of the verdict
   */
  CompletableFuture<Void> complete(int home, byte[] key) {
    Predicate<Versioned<byte[]>> own =
        lock ->
            Arrays.equals(
                ShardKeyFormat.transaction(ShardLock.CODEC.decode(lock.value()).transaction()),
                key);
    return shards
        .get(home)
        .get(key)
        .thenCompose(found -> {
          TransactionVerdict verdict =
              found
                  .map(is -> TransactionVerdict.CODEC.decode(is.value()))
                  .orElse(TransactionVerdict.ABORTED);
          return FutureCombinators.each(
              verdict.locked().entrySet(), part -> settleAll(part.getKey(), part.getValue(), own));
        });
  }
}
