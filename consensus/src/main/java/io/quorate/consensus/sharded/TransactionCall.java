package io.quorate.consensus.sharded;

import io.quorate.core.Environment;
import io.quorate.core.EventLoop;
import io.quorate.core.RefusedException;
import io.quorate.core.callback.Failures;
import java.time.Duration;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.function.BooleanSupplier;
import java.util.function.Function;
import java.util.random.RandomGenerator;

/** Runs the function of a transaction until the transaction commits. */
final class TransactionCall<K, V, T> {
  /** The time after which no further attempt begins, unless there were few. */
  private static final Duration PATIENCE = Duration.ofSeconds(10);

  /** On slow links, a call has so many attempts unless they take {@link #MAX_PATIENCE}. */
  private static final int MIN_ATTEMPTS = 30;

  private static final Duration MAX_PATIENCE = Duration.ofMinutes(1);

  private static final long FIRST_PAUSE_NANOS = 5_000_000;
  private static final int MAX_DOUBLINGS = 6;

  /** The attempts without locks: most transactions need no more. */
  private static final int FREE_ATTEMPTS = 3;

  private final Environment environment;
  private final EventLoop loop;
  private final Transactions transactions;
  private final Function<Hold, ShardTransaction<K, V>> begin;
  private final Function<? super ShardTransaction<K, V>, ? extends CompletableFuture<T>> work;
  private final RandomGenerator random;
  private final long startNanos;
  private int attempts;

  /** Returns whether the caller has stopped waiting. */
  private BooleanSupplier abandoned;

  TransactionCall(
      Environment environment,
      EventLoop loop,
      Transactions transactions,
      Function<Hold, ShardTransaction<K, V>> begin,
      Function<? super ShardTransaction<K, V>, ? extends CompletableFuture<T>> work) {
    this.environment = environment;
    this.loop = loop;
    this.transactions = transactions;
    this.begin = begin;
    this.work = work;
    this.random = environment.random("transaction-pauses");
    this.startNanos = environment.clock().monotonicNanos();
  }

  CompletableFuture<T> run(BooleanSupplier isAbandoned) {
    abandoned = isAbandoned;
    return run(Hold.NONE);
  }

  private CompletableFuture<T> run(Hold hold) {
    ShardTransaction<K, V> transaction = begin.apply(hold);
    return CompletableFuture.completedFuture(transaction)
        .thenComposeAsync(
            current -> Objects.requireNonNull(work.apply(current), "the future of a transaction"),
            environment.callbackExecutor())
        .handle(
            (result, failure) -> {
              Footprint footprint = transaction.end();
              return failure == null
                  ? transactions
                      .commit(footprint, hold)
                      .thenCompose(
                          done ->
                              done ? CompletableFuture.completedFuture(result) : again(footprint))
                  : failed(footprint, hold, Failures.cause(failure));
            })
        .thenCompose(next -> next);
  }

  /** Runs the function again if it may have failed only because its reads do not fit together. */
  private CompletableFuture<T> failed(Footprint footprint, Hold hold, Throwable failure) {
    return transactions
        .areCurrent(footprint)
        .exceptionally(unreadable -> true)
        .thenCompose(
            current -> {
              if (!hold.isEmpty()) {
                transactions.release(hold);
              }
              return current ? CompletableFuture.failedFuture(failure) : again(footprint);
            });
  }

  private CompletableFuture<T> again(Footprint footprint) {
    Duration patience = attempts < MIN_ATTEMPTS ? MAX_PATIENCE : PATIENCE;
    if (environment.clock().monotonicNanos() - startNanos > patience.toNanos()) {
      throw new RefusedException(
          "transaction not committed within "
              + patience
              + ", since other operations always changed its keys first");
    }
    attempts++;
    long mostNanos = FIRST_PAUSE_NANOS << Math.min(MAX_DOUBLINGS, attempts);
    CompletableFuture<Void> pause = new CompletableFuture<>();
    loop.schedule(random.nextLong(mostNanos), () -> pause.complete(null));
    return pause
        .thenRun(
            () -> {
              if (abandoned.getAsBoolean()) {
                throw new RefusedException("the caller has stopped waiting for the transaction");
              }
            })
        .thenCompose(
            done ->
                attempts < FREE_ATTEMPTS
                    ? CompletableFuture.completedFuture(Hold.NONE)
                    : transactions.hold(footprint))
        .thenCompose(this::run);
  }
}
