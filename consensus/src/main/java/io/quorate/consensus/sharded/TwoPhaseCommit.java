package io.quorate.consensus.sharded;

import io.quorate.consensus.store.Transaction;
import io.quorate.core.Clock;
import io.quorate.core.IndeterminateException;
import io.quorate.core.OperationException;
import io.quorate.core.RefusedException;
import io.quorate.core.future.FailureInspector;
import io.quorate.core.future.FutureCombinators;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.ConcurrentSkipListMap;
import java.util.function.IntPredicate;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * One attempt to commit a transaction over several shards.
 *
 * <ol>
 *   <li>Prepare: locks all keys outside the home shard, on condition that the keys that were read
 *       are unchanged and no key is locked. It never waits for a lock, so there are no deadlocks.
 *   <li>Decide: one command of the home shard checks the keys there, makes the writes there and
 *       stores the {@link TransactionVerdict}. If its answer is lost, the caller recovers the
 *       verdict.
 *   <li>Finish: makes the other writes, removes the locks, and deletes the verdict.
 * </ol>
 */
final class TwoPhaseCommit {
  /** No release deletes the verdict of a commit sooner than this. */
  private static final long REMEMBERED_NANOS = 30_000_000_000L;

  private static final Logger log = LoggerFactory.getLogger(TwoPhaseCommit.class);

  /** An upper bound for the bytes of a decision besides the keys that its verdict lists. */
  private static final int DECISION_BYTES = 128;

  /** The state of a transaction after its decision. */
  private sealed interface Outcome {}

  private record Committed() implements Outcome {}

  /** Another operation came first, or has aborted the transaction. */
  private record Conflict() implements Outcome {}

  /** The transaction has not committed, and another attempt would not help. */
  private record Failed(Throwable cause) implements Outcome {}

  /** The transaction may have committed, so its locks must stay until their shards resolve them. */
  private record InDoubt(IndeterminateException cause) implements Outcome {}

  private final ShardContext shards;
  private final TransactionLockResolver locks;
  private final Clock clock;
  private final PessimisticLocks pessimisticLocks;
  private final int home;
  private final SortedMap<Integer, TransactionFootprint> parts;
  private final long startNanos;
  private final long startMillis;

  /** The version of the locks in each shard. */
  private final SortedMap<Integer, Long> locked = new ConcurrentSkipListMap<>();

  TwoPhaseCommit(
      ShardContext shards,
      Clock clock,
      PessimisticLocks pessimisticLocks,
      SortedMap<Integer, TransactionFootprint> parts) {
    this.shards = shards;
    this.locks = new TransactionLockResolver(shards);
    this.clock = clock;
    this.pessimisticLocks = pessimisticLocks;
    this.home = pessimisticLocks.home();
    this.parts = parts;
    this.startNanos = clock.monotonicNanos();
    this.startMillis = clock.wallMillis();
    parts.forEach((shard, part) ->
        part.held().values().stream()
            .filter(version -> version != TransactionFootprint.NOT_LOCKED)
            .forEach(version -> locked.put(shard, version)));
  }

  /** Returns false if the transaction had no effect because other operations came first. */
  CompletableFuture<Boolean> run() {
    return CompletableFuture.completedFuture(parts)
        .thenApply(this::verdict)
        .thenCompose(verdict ->
            lockAll(shard -> shard != home)
                .thenCompose(
                    prepared -> prepared && !isOld() ? decide(verdict) : is(new Conflict())))
        .exceptionally(failure -> new Failed(FailureInspector.cause(failure)))
        .thenCompose(this::finish);
  }

  /**
   * Locks all keys, including those of the home shard; {@link PessimisticLocks#NONE} after a
   * conflict.
   */
  CompletableFuture<PessimisticLocks> hold() {
    return lockAll(shard -> true)
        .whenComplete((all, failure) -> {
          if (failure != null || !all) {
            rollBack();
          }
        })
        .thenApply(all ->
            all
                ? new PessimisticLocks(
                    pessimisticLocks.id(), home, lockedKeys(), pessimisticLocks.heartbeat())
                : PessimisticLocks.NONE);
  }

  /** Removes the locks of a transaction that has not committed. Returns at once. */
  void rollBack() {
    pessimisticLocks.heartbeat().close();
    endAll(false).whenComplete(TwoPhaseCommit::ended);
  }

  private byte[] verdict(SortedMap<Integer, TransactionFootprint> all) {
    SortedMap<Integer, List<byte[]>> keys = new TreeMap<>();
    all.forEach((shard, part) -> keys.put(shard, List.copyOf(part.keys().keySet())));
    keys.remove(home);
    byte[] verdict = TransactionVerdict.CODEC.encode(new TransactionVerdict(true, keys));
    int limit = shards.maxCommandBytes() - DECISION_BYTES;
    if (verdict.length > limit) {
      throw new IllegalArgumentException(
          "the keys of a transaction take "
              + verdict.length
              + " bytes in all shards, at most "
              + limit
              + ": split the transaction");
    }
    return verdict;
  }

  private CompletableFuture<Boolean> lockAll(IntPredicate selected) {
    List<CompletableFuture<Boolean>> all = new ArrayList<>();
    parts.forEach((shard, part) -> {
      if (selected.test(shard)) {
        all.add(lock(shard, part));
      }
    });
    return FutureCombinators.all(all)
        .thenApply(done -> all.stream().allMatch(CompletableFuture::join));
  }

  private CompletableFuture<Boolean> lock(int shard, TransactionFootprint part) {
    return CompletableFuture.completedFuture(part.keys())
        .thenCompose(keys -> {
          locks.requireEndable(keys);
          Transaction<byte[], byte[]> transaction = part.check(shards.get(shard));
          keys.forEach((key, write) ->
              transaction.put(
                  ShardKeyFormat.lock(key),
                  ShardLock.CODEC.encode(new ShardLock(pessimisticLocks.id(), home, write))));
          return transaction.commit();
        })
        .handle((outcome, failure) -> {
          Throwable cause = FailureInspector.cause(failure);
          if (cause instanceof OperationException) {
            // Without a verdict, a lock that appears later is removed by its shard.
            throw new RefusedException(
                "shard " + shard + " cannot take part: " + cause.getMessage(), cause);
          }
          if (cause != null) {
            throw new CompletionException(cause);
          }
          if (outcome.held()) {
            locked.put(shard, outcome.version());
          }
          return outcome.held();
        });
  }

  private CompletableFuture<Outcome> decide(byte[] verdict) {
    TransactionFootprint own = parts.getOrDefault(home, TransactionFootprint.empty());
    byte[] key = ShardKeyFormat.transaction(pessimisticLocks.id());
    Transaction<byte[], byte[]> transaction = own.check(shards.get(home));
    transaction.ifAbsent(key).ifAbsent(ShardKeyFormat.pause()).put(key, verdict);
    own.held().keySet().forEach(held -> transaction.delete(ShardKeyFormat.lock(held)));
    own.writes().forEach((written, write) -> write.addTo(transaction, written));
    return transaction
        .commit()
        .<Outcome>thenApply(decision -> decision.held() ? new Committed() : new Conflict())
        .exceptionallyCompose(failure ->
            FailureInspector.cause(failure) instanceof IndeterminateException lost
                ? recover(new InDoubt(lost))
                : is(new Failed(FailureInspector.cause(failure))));
  }

  /** Aborts the transaction unless it has committed, and determines the outcome. */
  private CompletableFuture<Outcome> recover(InDoubt doubt) {
    return CompletableFuture.completedFuture(pessimisticLocks.id())
        .thenCompose(id -> locks.abort(home, id))
        .thenCompose(aborted -> aborted ? withoutVerdict(doubt) : readVerdict(doubt))
        .exceptionally(unreachable -> doubt);
  }

  /**
   * The verdict of a commit is deleted once all its locks are gone, so only a remaining lock proves
   * that there was no commit.
   */
  private CompletableFuture<Outcome> withoutVerdict(InDoubt doubt) {
    SortedMap<byte[], Long> keys = lockedKeys();
    byte[] key = keys.firstKey();
    return locks
        .isLocked(shards.shardOf(key), key, keys.get(key))
        .thenApply(open -> open ? new Conflict() : doubt);
  }

  /** Reads the verdict that was there a moment ago. */
  private CompletableFuture<Outcome> readVerdict(InDoubt doubt) {
    return shards
        .get(home)
        .get(ShardKeyFormat.transaction(pessimisticLocks.id()))
        .thenCompose(found -> {
          if (found.isEmpty()) {
            // Only the verdict of a commit is deleted so soon.
            return is(isOld() ? doubt : new Committed());
          }
          if (TransactionVerdict.isCommit(found.get().value())) {
            return is(new Committed());
          }
          // A delayed abort may have replaced the deleted verdict of a commit.
          return clock.monotonicNanos() - startNanos < REMEMBERED_NANOS
              ? is(new Conflict())
              : withoutVerdict(doubt);
        });
  }

  private CompletableFuture<Boolean> finish(Outcome outcome) {
    pessimisticLocks.heartbeat().close();
    return switch (outcome) {
      case Committed() -> {
        // The decision has removed the locks of its shard.
        locked.remove(home);
        // The caller need not wait for this, since every reader would do it.
        endAll(true).thenCompose(ended -> forget()).whenComplete(TwoPhaseCommit::ended);
        yield CompletableFuture.completedFuture(true);
      }
      case Conflict() -> {
        rollBack();
        yield CompletableFuture.completedFuture(false);
      }
      case Failed(Throwable cause) -> {
        rollBack();
        yield CompletableFuture.failedFuture(cause);
      }
      case InDoubt(IndeterminateException cause) -> CompletableFuture.failedFuture(cause);
    };
  }

  /** Removes all locks, after the writes if the transaction was committed. Never throws. */
  private CompletableFuture<Void> endAll(boolean committed) {
    List<CompletableFuture<Void>> all = new ArrayList<>();
    locked.forEach((shard, version) ->
        all.add(
            CompletableFuture.completedFuture(parts.get(shard).keys())
                .thenCompose(keys -> locks.end(shard, version, keys, committed))));
    return FutureCombinators.all(all);
  }

  private CompletableFuture<Optional<Long>> forget() {
    return shards.get(home).delete(ShardKeyFormat.transaction(pessimisticLocks.id()));
  }

  /** The version of the lock on each key. */
  private SortedMap<byte[], Long> lockedKeys() {
    SortedMap<byte[], Long> keys = new TreeMap<>(TransactionCommitter.ORDER);
    locked.forEach((shard, version) ->
        parts.get(shard).keys().keySet().forEach(key -> keys.put(key, version)));
    return keys;
  }

  /**
   * Returns whether the verdict of an abort of this transaction may be deleted soon. The monotonic
   * clock may stand still while a machine is suspended.
   */
  private boolean isOld() {
    Duration limit = TransactionLockResolver.MEMORY.dividedBy(2);
    return clock.monotonicNanos() - startNanos > limit.toNanos()
        || clock.wallMillis() - startMillis > limit.toMillis();
  }

  private static CompletableFuture<Outcome> is(Outcome outcome) {
    return CompletableFuture.completedFuture(outcome);
  }

  private static void ended(Object result, Throwable failure) {
    Throwable cause = FailureInspector.cause(failure);
    if (cause instanceof OperationException) {
      log.debug("locks of a transaction left to their shards", cause);
    } else if (cause != null) {
      log.error("locks of a transaction not removed", cause);
    }
  }
}
