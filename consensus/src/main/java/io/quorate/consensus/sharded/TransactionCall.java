package io.quorate.consensus.sharded;

import io.quorate.core.Environment;
import io.quorate.core.MemoryBudget;
import io.quorate.core.RefusedException;
import io.quorate.core.Registration;
import io.quorate.core.future.FailureInspector;
import java.time.Duration;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.function.Function;

/**
 * Runs the function of a transaction until the transaction commits. The first attempt is
 * optimistic. After a conflict, the call waits for its {@linkplain ContendedKeyQueue turn} at the
 * contended key. If it still conflicts, it {@linkplain PessimisticLocks locks} its keys before the
 * function runs.
 *
 * <p>Each step begins when the one before has ended, so the state needs no lock.
 */
final class TransactionCall<K, V, T> {
  /** The time after which no further attempt begins, unless there were few. */
  private static final Duration TIMEOUT = Duration.ofSeconds(10);

  /** On slow links, a call has this many attempts unless they take {@link #MAX_TIMEOUT}. */
  private static final int MIN_ATTEMPTS = 30;

  private static final Duration MAX_TIMEOUT = Duration.ofMinutes(1);
  private static final long FIRST_PAUSE_NANOS = 5_000_000;
  private static final int MAX_DOUBLINGS = 6;

  /** The attempts without locks: most transactions need no more. */
  private static final int FREE_ATTEMPTS = 2;

  private final Environment environment;
  private final TransactionCommitter transactions;
  private final ShardContext shards;
  private final StoreCodecs<K, V> codecs;
  private final Function<? super ShardTransaction<K, V>, ? extends CompletableFuture<T>> work;

  /** The start of the call, or of its turn. */
  private long startNanos;

  private int conflicts;

  /** Ends the turn of this call; null until the call has waited for one. */
  private Registration turn;

  private volatile boolean abandoned;

  /** The reads of the latest attempt; null before the first. */
  private volatile TransactionReads reads;

  TransactionCall(
      Environment environment,
      TransactionCommitter transactions,
      StoreCodecs<K, V> codecs,
      Function<? super ShardTransaction<K, V>, ? extends CompletableFuture<T>> work) {
    this.environment = environment;
    this.transactions = transactions;
    this.shards = transactions.shards();
    this.codecs = codecs;
    this.work = work;
  }

  /** Begins no further attempt. Thread-safe. */
  void abandon() {
    abandoned = true;
    TransactionReads latest = reads;
    if (latest != null) {
      latest.cancel();
    }
  }

  CompletableFuture<T> run() {
    startNanos = shards.scope().nowNanos();
    return attempt(PessimisticLocks.NONE)
        .whenComplete((result, failure) -> {
          if (turn != null) {
            turn.close();
          }
        });
  }

  private CompletableFuture<T> attempt(PessimisticLocks pessimisticLocks) {
    reads = new TransactionReads(transactions, MemoryBudget.of(environment));
    ShardTransaction<K, V> transaction = new ShardTransaction<>(codecs, reads, pessimisticLocks);
    return TransactionFunctionRunner.of(environment)
        .<T>run(() -> work.apply(transaction))
        .handle((result, failure) -> {
          TransactionFootprint footprint = transaction.end();
          Optional<Throwable> refusal = transaction.refusal();
          if (refusal.isPresent()) {
            transactions.release(pessimisticLocks);
            return CompletableFuture.<T>failedFuture(refusal.get());
          }
          return failure == null
              ? commit(footprint, pessimisticLocks, result)
              : failed(footprint, pessimisticLocks, FailureInspector.cause(failure));
        })
        .thenCompose(next -> next);
  }

  private CompletableFuture<T> commit(
      TransactionFootprint footprint, PessimisticLocks pessimisticLocks, T result) {
    if (turn == null && pessimisticLocks.isEmpty() && !footprint.writes().isEmpty()) {
      Optional<byte[]> contended = transactions.contendedKeys().contendedKey(footprint);
      if (contended.isPresent()) {
        // A commit would overtake the transactions in the line, and make the first one conflict.
        return awaitTurn(contended.get());
      }
    }
    return transactions
        .commit(footprint, pessimisticLocks)
        .thenCompose(
            done -> done ? CompletableFuture.completedFuture(result) : conflicted(footprint));
  }

  /** Runs the function again if it may have failed only because its reads do not fit together. */
  private CompletableFuture<T> failed(
      TransactionFootprint footprint, PessimisticLocks pessimisticLocks, Throwable failure) {
    return transactions
        .areCurrent(footprint)
        .exceptionally(unreadable -> true)
        .thenCompose(current -> {
          transactions.release(pessimisticLocks);
          return current ? CompletableFuture.failedFuture(failure) : conflicted(footprint);
        });
  }

  private CompletableFuture<T> conflicted(TransactionFootprint footprint) {
    Duration timeout = conflicts < MIN_ATTEMPTS ? MAX_TIMEOUT : TIMEOUT;
    if (shards.scope().nowNanos() - startNanos > timeout.toNanos()) {
      throw new RefusedException(
          "transaction not committed within "
              + timeout
              + ", since other operations always changed its keys first");
    }
    requireCaller();
    conflicts++;
    if (turn != null || footprint.writes().isEmpty() && conflicts < FREE_ATTEMPTS) {
      return retry(footprint);
    }
    return transactions
        .findConflict(footprint)
        .thenCompose(key -> key.isPresent() ? awaitTurn(key.get()) : retry(footprint));
  }

  private CompletableFuture<T> awaitTurn(byte[] key) {
    return transactions
        .contendedKeys()
        .await(key)
        .thenCompose(taken -> {
          turn = taken;
          startNanos = shards.scope().nowNanos();
          requireCaller();
          return attempt(PessimisticLocks.NONE);
        });
  }

  private CompletableFuture<T> retry(TransactionFootprint footprint) {
    long mostNanos = FIRST_PAUSE_NANOS << Math.min(MAX_DOUBLINGS, conflicts);
    return transactions
        .awaitUnlocked(footprint)
        .thenCompose(unlocked -> shards.pause(transactions.randomBelow(mostNanos)))
        .thenRun(this::requireCaller)
        .thenCompose(paused ->
            conflicts < FREE_ATTEMPTS
                ? CompletableFuture.completedFuture(PessimisticLocks.NONE)
                : transactions.hold(footprint))
        .thenCompose(this::attempt);
  }

  private void requireCaller() {
    if (abandoned) {
      throw new RefusedException("the caller has stopped waiting for the transaction");
    }
  }
}
