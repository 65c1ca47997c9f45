package io.quorate.consensus.sharded;

import io.quorate.consensus.raft.Read;
import io.quorate.consensus.store.ConsistentStore;
import io.quorate.consensus.store.Scan;
import io.quorate.consensus.store.Transaction;
import io.quorate.consensus.store.Versioned;
import io.quorate.core.Clock;
import io.quorate.core.IndeterminateException;
import io.quorate.core.OperationException;
import io.quorate.core.RefusedException;
import io.quorate.core.callback.Failures;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.function.IntFunction;
import java.util.function.IntPredicate;
import java.util.function.ToIntFunction;
import java.util.random.RandomGenerator;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Commits transactions over several shards. Thread-safe.
 *
 * <p>A transaction first locks all its keys outside of one shard, its home, on condition that the
 * keys that it has read are unchanged and no key is locked. It commits with one command of the home
 * shard, which checks the keys there, makes the writes there and stores the {@link Verdict}. Then
 * it makes the other writes and removes the locks. It never waits for a lock, so there are no
 * deadlocks.
 */
final class Transactions {
  /** The order of keys in a store. */
  static final Comparator<byte[]> ORDER = Arrays::compareUnsigned;

  private static final Logger log = LoggerFactory.getLogger(Transactions.class);

  /** The attempts to find a moment at which some keys have no value. */
  private static final int MAX_LOOKS = 10;

  private final IntFunction<ConsistentStore<byte[], byte[]>> stores;
  private final ToIntFunction<byte[]> shardOf;
  private final ShardAccess access;
  private final LockBreaker locks;
  private final RandomGenerator random;
  private final Clock clock;

  Transactions(
      IntFunction<ConsistentStore<byte[], byte[]>> stores,
      ToIntFunction<byte[]> shardOf,
      ShardAccess access,
      LockBreaker locks,
      RandomGenerator random,
      Clock clock) {
    this.stores = stores;
    this.shardOf = shardOf;
    this.access = access;
    this.locks = locks;
    this.random = random;
    this.clock = clock;
  }

  CompletableFuture<Optional<Versioned<byte[]>>> get(byte[] key, Read mode) {
    return access.get(shardOf.applyAsInt(key), key, mode);
  }

  /**
   * Returns whether all reads of {@code footprint} were current at one moment after the last of
   * them. Returns false as well if its shards change too fast to tell.
   */
  CompletableFuture<Boolean> areCurrent(Footprint footprint) {
    return areCurrent(footprint, new TreeMap<>(ORDER), MAX_LOOKS);
  }

  /**
   * As above. Versions never return, so a value that is the same in two looks did not change in
   * between. A key without a value may have had one, unless its shard has not changed at all.
   *
   * @param before the index of its shard for each key that had no value at the last look
   */
  private CompletableFuture<Boolean> areCurrent(
      Footprint footprint, SortedMap<byte[], Long> before, int looks) {
    SortedMap<byte[], Long> absent = new TreeMap<>(ORDER);
    CompletableFuture<Boolean> all = CompletableFuture.completedFuture(true);
    for (Map.Entry<byte[], Optional<Long>> read : footprint.reads().entrySet()) {
      byte[] key = read.getKey();
      all =
          all.thenCombine(
              access.look(shardOf.applyAsInt(key), key, Read.LINEARIZABLE),
              (same, found) -> {
                if (found.items().isEmpty() && !footprint.held().containsKey(key)) {
                  absent.put(key, found.index());
                }
                return same
                    && found.items().stream()
                        .findFirst()
                        .map(Scan.Item::version)
                        .equals(read.getValue());
              });
    }
    return all.thenCompose(
        same ->
            !same || looks == 0 || absent.equals(before)
                ? CompletableFuture.completedFuture(same && absent.equals(before))
                : areCurrent(footprint, absent, looks - 1));
  }

  /**
   * Commits a transaction.
   *
   * @param hold the locks that it has already; removed in any case
   * @return false if it had no effect because other operations came first
   */
  CompletableFuture<Boolean> commit(Footprint footprint, Hold hold) {
    if (footprint.writes().isEmpty() && hold.isEmpty()) {
      return footprint.reads().size() <= 1
          ? CompletableFuture.completedFuture(true)
          : areCurrent(footprint);
    }
    SortedMap<Integer, Footprint> parts = footprint.byShard(shardOf);
    CompletableFuture<Boolean> committed;
    if (parts.size() == 1 && hold.isEmpty()) {
      committed = commitAlone(parts.firstKey(), parts.get(parts.firstKey()));
    } else if (hold.isEmpty()) {
      int home =
          parts.entrySet().stream()
              .filter(part -> !part.getValue().writes().isEmpty())
              .findFirst()
              .orElseThrow()
              .getKey();
      committed = new Commit(home, parts, newId()).run();
    } else {
      committed = new Commit(hold.home(), parts, hold.id()).run();
    }
    return committed.thenCompose(
        done -> done ? CompletableFuture.completedFuture(true) : awaitUnlocked(footprint));
  }

  /**
   * Locks {@code keys}, so that no other operation changes them before {@link #commit}.
   *
   * @return {@link Hold#NONE} if another transaction has locked one of them
   */
  CompletableFuture<Hold> hold(Footprint keys) {
    SortedMap<Integer, Footprint> parts = keys.toLock().byShard(shardOf);
    byte[] id = newId();
    Commit locking = new Commit(parts.firstKey(), parts, id);
    return locking
        .lockAll()
        .thenCompose(
            done ->
                done
                    ? CompletableFuture.completedFuture(
                        new Hold(id, parts.firstKey(), locking.lockedKeys()))
                    : locking.endAll(false).thenApply(ended -> Hold.NONE));
  }

  /** Removes the locks of a transaction that does not commit. */
  void release(Hold hold) {
    Footprint held = Footprint.empty();
    held.held().putAll(hold.locks());
    Commit cancelled = new Commit(hold.home(), held.byShard(shardOf), hold.id());
    cancelled.endAll(false).whenComplete(cancelled::ended);
  }

  /** Waits for the transactions that were in the way, and returns false. */
  private CompletableFuture<Boolean> awaitUnlocked(Footprint footprint) {
    CompletableFuture<Void> all = CompletableFuture.completedFuture(null);
    for (byte[] key : footprint.keys().keySet()) {
      CompletableFuture<Void> unlocked = locks.awaitUnlocked(shardOf.applyAsInt(key), key);
      all = all.thenCompose(done -> unlocked);
    }
    return all.thenApply(done -> false);
  }

  private byte[] newId() {
    byte[] id = new byte[ShardLock.ID_BYTES];
    synchronized (random) {
      random.nextBytes(id);
    }
    return id;
  }

  /** Begins a command that changes nothing unless all keys are as the transaction expects them. */
  private Transaction<byte[], byte[]> check(int shard, Footprint part) {
    Transaction<byte[], byte[]> transaction = stores.apply(shard).transaction();
    for (byte[] key : part.keys().keySet()) {
      long held = part.held().getOrDefault(key, Footprint.NOT_LOCKED);
      if (held == Footprint.NOT_LOCKED) {
        transaction.ifAbsent(StoredKey.lock(key));
      } else {
        transaction.ifVersion(StoredKey.lock(key), held);
      }
    }
    part.reads().forEach((key, version) -> Expected.unchanged(version).addTo(transaction, key));
    return transaction;
  }

  private CompletableFuture<Boolean> commitAlone(int shard, Footprint part) {
    Transaction<byte[], byte[]> transaction = check(shard, part);
    part.writes().forEach((key, write) -> write.addTo(transaction, key));
    return transaction.commit().thenApply(Transaction.Outcome::held);
  }

  /** A transaction over several shards. */
  private final class Commit {
    private final int home;
    private final Footprint own;
    private final SortedMap<Integer, Footprint> parts;
    private final byte[] id;
    private final long startNanos = clock.monotonicNanos();
    private final long startMillis = clock.wallMillis();

    /** The versions of the locks in each shard. */
    private final SortedMap<Integer, Long> locked = new TreeMap<>();

    Commit(int home, SortedMap<Integer, Footprint> parts, byte[] id) {
      this.home = home;
      this.own = parts.getOrDefault(home, Footprint.empty());
      this.parts = parts;
      this.id = id;
      parts.forEach(
          (shard, part) ->
              part.held().values().stream()
                  .filter(version -> version != Footprint.NOT_LOCKED)
                  .forEach(version -> locked.put(shard, version)));
    }

    CompletableFuture<Boolean> run() {
      return lockAll(shard -> shard != home)
          .thenCompose(
              done -> done && !isOld() ? decide() : CompletableFuture.completedFuture(false))
          .handle(
              (committed, failure) -> {
                if (failure == null && committed) {
                  synchronized (locked) {
                    // The decision has removed the locks of its shard.
                    locked.remove(home);
                  }
                  // The caller need not wait for this, since every reader would do it.
                  endAll(true).thenCompose(ended -> forget()).whenComplete(this::ended);
                  return CompletableFuture.completedFuture(true);
                }
                Throwable cause = Failures.cause(failure);
                if (!(cause instanceof IndeterminateException)) {
                  endAll(false).whenComplete(this::ended);
                }
                return cause == null
                    ? CompletableFuture.completedFuture(false)
                    : CompletableFuture.<Boolean>failedFuture(cause);
              })
          .thenCompose(result -> result);
    }

    /** Locks all keys; returns false if another operation came first. */
    CompletableFuture<Boolean> lockAll() {
      return lockAll(shard -> true);
    }

    private CompletableFuture<Boolean> lockAll(IntPredicate shards) {
      List<CompletableFuture<Boolean>> all = new ArrayList<>();
      parts.forEach(
          (shard, part) -> {
            if (shards.test(shard)) {
              all.add(lock(shard, part));
            }
          });
      return CompletableFuture.allOf(all.toArray(CompletableFuture[]::new))
          .thenApply(done -> all.stream().allMatch(CompletableFuture::join));
    }

    /** The version of the lock on each key. */
    SortedMap<byte[], Long> lockedKeys() {
      SortedMap<byte[], Long> keys = new TreeMap<>(ORDER);
      synchronized (locked) {
        locked.forEach(
            (shard, version) ->
                parts.get(shard).keys().keySet().forEach(key -> keys.put(key, version)));
      }
      return keys;
    }

    private CompletableFuture<Boolean> lock(int shard, Footprint part) {
      return CompletableFuture.completedFuture(part.keys())
          .thenCompose(
              keys -> {
                LockBreaker.requireEndable(keys);
                Transaction<byte[], byte[]> transaction = check(shard, part);
                keys.forEach(
                    (key, write) ->
                        transaction.put(
                            StoredKey.lock(key),
                            ShardLock.CODEC.encode(new ShardLock(id, home, write))));
                return transaction.commit();
              })
          .handle(
              (outcome, failure) -> {
                Throwable cause = Failures.cause(failure);
                if (cause instanceof OperationException) {
                  // Without a verdict, a lock that appears later is removed by the next caller.
                  throw new RefusedException(
                      "shard " + shard + " cannot take part: " + cause.getMessage(), cause);
                }
                if (cause != null) {
                  throw new CompletionException(cause);
                }
                synchronized (locked) {
                  if (outcome.held()) {
                    locked.put(shard, outcome.version());
                  }
                }
                return outcome.held();
              });
    }

    private CompletableFuture<Boolean> decide() {
      SortedMap<Integer, List<byte[]>> keys = new TreeMap<>();
      parts.forEach(
          (shard, part) -> {
            if (shard != home) {
              keys.put(shard, List.copyOf(part.keys().keySet()));
            }
          });
      byte[] verdict = StoredKey.transaction(id);
      Transaction<byte[], byte[]> transaction = check(home, own);
      transaction.ifAbsent(verdict).put(verdict, Verdict.CODEC.encode(new Verdict(true, keys)));
      own.held().keySet().forEach(key -> transaction.delete(StoredKey.lock(key)));
      own.writes().forEach((key, write) -> write.addTo(transaction, key));
      return transaction
          .commit()
          .thenApply(Transaction.Outcome::held)
          .handle(
              (committed, failure) ->
                  Failures.cause(failure) instanceof IndeterminateException unknown
                      ? findOut(unknown)
                      : failure == null
                          ? CompletableFuture.completedFuture(committed)
                          : CompletableFuture.<Boolean>failedFuture(Failures.cause(failure)))
          .thenCompose(result -> result);
    }

    /** Aborts this transaction unless it has been committed. */
    private CompletableFuture<Boolean> findOut(IndeterminateException unknown) {
      return CompletableFuture.completedFuture(id)
          .thenCompose(own -> locks.abort(home, own))
          .thenCompose(aborted -> aborted ? wasOpen() : formerVerdict())
          .handle(
              (committed, failure) -> {
                if (failure != null || committed.isEmpty()) {
                  throw unknown;
                }
                return committed.get();
              });
    }

    /**
     * Returns false if this transaction had no verdict because it was open, and nothing if it may
     * have been completed by others: a commit is forgotten once all its locks are gone.
     */
    private CompletableFuture<Optional<Boolean>> wasOpen() {
      SortedMap<byte[], Long> keys = lockedKeys();
      byte[] key = keys.firstKey();
      return locks
          .isLocked(shardOf.applyAsInt(key), key, keys.get(key))
          .thenApply(open -> open ? Optional.of(false) : Optional.empty());
    }

    /** Returns whether the verdict that was there a moment ago is a commit; empty if unknown. */
    private CompletableFuture<Optional<Boolean>> formerVerdict() {
      return stores
          .apply(home)
          .get(StoredKey.transaction(id))
          .thenApply(
              found ->
                  found
                      .map(verdict -> Verdict.CODEC.decode(verdict.value()).committed())
                      // Only a commit is forgotten so soon.
                      .or(() -> isOld() ? Optional.empty() : Optional.of(true)));
    }

    /**
     * Returns whether an abort of this transaction may be forgotten soon. The monotonic clock may
     * stand still while a machine is suspended.
     */
    private boolean isOld() {
      Duration limit = LockBreaker.MEMORY.dividedBy(2);
      return clock.monotonicNanos() - startNanos > limit.toNanos()
          || clock.wallMillis() - startMillis > limit.toMillis();
    }

    /** Removes all locks, after the writes if the transaction was committed. Never throws. */
    CompletableFuture<Void> endAll(boolean committed) {
      List<CompletableFuture<Void>> all = new ArrayList<>();
      synchronized (locked) {
        locked.forEach(
            (shard, version) ->
                all.add(
                    CompletableFuture.completedFuture(parts.get(shard).keys())
                        .thenCompose(keys -> locks.end(shard, version, keys, committed))));
      }
      return CompletableFuture.allOf(all.toArray(CompletableFuture[]::new));
    }

    private CompletableFuture<Optional<Long>> forget() {
      return stores.apply(home).delete(StoredKey.transaction(id));
    }

    private void ended(Object result, Throwable failure) {
      if (failure != null) {
        Throwable cause = Failures.cause(failure);
        if (cause instanceof OperationException) {
          log.debug("locks of a transaction left to later callers", cause);
        } else {
          log.error("locks of a transaction not removed", cause);
        }
      }
    }
  }
}
