package io.quorate.consensus.sharded;

import io.quorate.consensus.raft.Read;
import io.quorate.consensus.store.Scan;
import io.quorate.consensus.store.Transaction;
import io.quorate.consensus.store.Versioned;
import io.quorate.core.Clock;
import java.util.Arrays;
import java.util.Comparator;
import java.util.Optional;
import java.util.SortedMap;
import java.util.SortedSet;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentSkipListMap;
import java.util.concurrent.ConcurrentSkipListSet;
import java.util.random.RandomGenerator;

/**
 * Validates and commits the transactions of one node. A transaction within one shard is a single
 * command; others use a {@link TwoPhaseCommit}. Thread-safe.
 */
final class TransactionCommitter {
  /** The order of keys in a store. */
  static final Comparator<byte[]> ORDER = Arrays::compareUnsigned;

  /** The attempts to find a moment at which some keys have no value. */
  private static final int MAX_LOOKS = 10;

  private final ShardContext shards;
  private final ShardAccess access;
  private final TransactionLockResolver locks;
  private final ContendedKeyQueue contendedKeys;
  private final RandomGenerator random;
  private final Clock clock;

  TransactionCommitter(ShardContext shards, RandomGenerator random, Clock clock) {
    this.shards = shards;
    this.locks = new TransactionLockResolver(shards);
    this.access = new ShardAccess(shards);
    this.contendedKeys = new ContendedKeyQueue(shards);
    this.random = random;
    this.clock = clock;
  }

  ShardContext shards() {
    return shards;
  }

  ContendedKeyQueue contendedKeys() {
    return contendedKeys;
  }

  CompletableFuture<Optional<Versioned<byte[]>>> get(byte[] key, Read mode) {
    return access.get(shards.shardOf(key), key, mode);
  }

  /**
   * Returns whether all reads of {@code footprint} were current at one moment after the last of
   * them. Returns false as well if its shards change too fast to tell.
   */
  CompletableFuture<Boolean> areCurrent(TransactionFootprint footprint) {
    return areCurrent(footprint, new TreeMap<>(ORDER), MAX_LOOKS);
  }

  /**
   * As above. Versions are never reused, so a value that is the same in two reads did not change in
   * between. A key without a value may have had one, unless its shard has not changed at all.
   *
   * @param before the index of its shard for each key that had no value at the last read
   */
  private CompletableFuture<Boolean> areCurrent(
      TransactionFootprint footprint, SortedMap<byte[], Long> before, int looks) {
    SortedMap<byte[], Long> absent = new ConcurrentSkipListMap<>(ORDER);
    CompletableFuture<Boolean> all =
        ReadWindow.all(
            footprint.reads().keySet(),
            key -> access.look(shards.shardOf(key), key, Read.LINEARIZABLE),
            TransactionCommitter::bytesOf,
            (key, found) -> {
              if (found.items().isEmpty() && !footprint.held().containsKey(key)) {
                absent.put(key, found.index());
              }
              return versionOf(found).equals(footprint.reads().get(key));
            });
    return all.thenCompose(same ->
        !same || looks == 0 || absent.equals(before)
            ? CompletableFuture.completedFuture(same && absent.equals(before))
            : areCurrent(footprint, absent, looks - 1));
  }

  /**
   * Commits a transaction.
   *
   * @param pessimisticLocks the locks that it has already; removed in any case
   * @return false if it had no effect because other operations came first
   */
  CompletableFuture<Boolean> commit(
      TransactionFootprint footprint, PessimisticLocks pessimisticLocks) {
    if (footprint.writes().isEmpty() && pessimisticLocks.isEmpty()) {
      return footprint.reads().size() <= 1
          ? CompletableFuture.completedFuture(true)
          : areCurrent(footprint);
    }
    SortedMap<Integer, TransactionFootprint> parts = footprint.byShard(shards::shardOf);
    if (!pessimisticLocks.isEmpty()) {
      return new TwoPhaseCommit(shards, clock, pessimisticLocks, parts).run();
    }
    if (parts.size() == 1) {
      return commitAlone(parts.firstKey(), parts.get(parts.firstKey()));
    }
    int home =
        parts.entrySet().stream()
            .filter(part -> !part.getValue().writes().isEmpty())
            .findFirst()
            .orElseThrow()
            .getKey();
    return new TwoPhaseCommit(shards, clock, begin(home), parts).run();
  }

  private CompletableFuture<Boolean> commitAlone(int shard, TransactionFootprint part) {
    Transaction<byte[], byte[]> transaction = part.check(shards.get(shard));
    part.writes().forEach((key, write) -> write.addTo(transaction, key));
    return transaction.commit().thenApply(Transaction.Outcome::held);
  }

  /**
   * Locks {@code keys}, so that no other operation changes them before {@link #commit}.
   *
   * @return {@link PessimisticLocks#NONE} if another transaction has locked one of them, or if the
   *     transaction only reads and this client has no right to write locks
   */
  CompletableFuture<PessimisticLocks> hold(TransactionFootprint keys) {
    return keys.writes().isEmpty()
        ? locks.ifGranted(
            () -> lock(keys), () -> CompletableFuture.completedFuture(PessimisticLocks.NONE))
        : lock(keys);
  }

  private CompletableFuture<PessimisticLocks> lock(TransactionFootprint keys) {
    SortedMap<Integer, TransactionFootprint> parts = keys.toLock().byShard(shards::shardOf);
    return new TwoPhaseCommit(shards, clock, begin(parts.firstKey()), parts).hold();
  }

  /** Removes the locks of a transaction that does not commit, if it has any. */
  void release(PessimisticLocks pessimisticLocks) {
    if (!pessimisticLocks.isEmpty()) {
      TransactionFootprint held = TransactionFootprint.empty();
      held.held().putAll(pessimisticLocks.locks());
      new TwoPhaseCommit(shards, clock, pessimisticLocks, held.byShard(shards::shardOf)).rollBack();
    }
  }

  /** Returns a key of {@code footprint} that is locked, or has changed since it was read. */
  CompletableFuture<Optional<byte[]>> findConflict(TransactionFootprint footprint) {
    SortedSet<byte[]> conflicts = new ConcurrentSkipListSet<>(ORDER);
    return ReadWindow.all(
            footprint.keys().keySet(),
            key ->
                shards
                    .of(key)
                    .scan(
                        ShardKeyFormat.lock(key), ShardKeyFormat.after(key), 1, Read.LINEARIZABLE),
            TransactionCommitter::bytesOf,
            (key, first) -> {
              Optional<Long> read = footprint.reads().get(key);
              if (first.items().stream().anyMatch(item -> ShardKeyFormat.isLock(item.key()))
                  || read != null && !read.equals(versionOf(first))) {
                conflicts.add(key);
              }
              // All keys are read, so that callers with the same keys choose the same one.
              return true;
            })
        .thenApply(all -> conflicts.stream().findFirst());
  }

  /** Waits for the transactions that have locked keys of {@code footprint}. */
  CompletableFuture<?> awaitUnlocked(TransactionFootprint footprint) {
    return ReadWindow.all(
        footprint.keys().keySet(),
        key -> locks.awaitUnlocked(shards.shardOf(key), key),
        unlocked -> 0,
        (key, unlocked) -> true);
  }

  long randomBelow(long bound) {
    synchronized (random) {
      return random.nextLong(bound);
    }
  }

  /** Begins a transaction that has no locks yet. */
  private PessimisticLocks begin(int home) {
    byte[] id = new byte[ShardLock.ID_BYTES];
    synchronized (random) {
      random.nextBytes(id);
    }
    TransactionHeartbeat.mark(id);
    return new PessimisticLocks(
        id, home, PessimisticLocks.NONE.locks(), TransactionHeartbeat.begin(shards, home, id));
  }

  private static Optional<Long> versionOf(Scan<byte[], byte[]> found) {
    return found.items().stream().findFirst().map(Scan.Item::version);
  }

  private static long bytesOf(Scan<byte[], byte[]> found) {
    return found.items().isEmpty() ? 0 : found.items().get(0).value().length;
  }
}
