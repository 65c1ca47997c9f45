package io.quorate.consensus.store;

import io.quorate.consensus.raft.Read;
import io.quorate.consensus.store.access.StoreAccess;
import io.quorate.consensus.store.access.StoreService;
import io.quorate.consensus.store.lease.LockAcquisition;
import io.quorate.consensus.store.lease.LockAcquisition.Attempt;
import io.quorate.consensus.store.state.CounterAddition;
import io.quorate.consensus.store.state.StoreRecord;
import io.quorate.consensus.store.state.StoreResult;
import io.quorate.consensus.store.state.TurnReply;
import io.quorate.consensus.store.state.TurnRequest;
import io.quorate.core.Environment;
import io.quorate.core.OperationException;
import io.quorate.core.RefusedException;
import io.quorate.core.Registration;
import io.quorate.core.callback.ReplyFuture;
import io.quorate.core.future.FailureInspector;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;

/**
 * A number to which all processes can add.
 *
 * <p>Additions of one process are collected while earlier ones are in progress, and share a
 * command. Each addition is applied at most once: if a future fails with {@link
 * io.quorate.core.IndeterminateException}, the addition may have been applied. Thread-safe.
 *
 * <p>An addition that would overflow changes nothing.
 */
public final class SharedCounter {
  private static final Duration TIMEOUT = Duration.ofSeconds(5);
  private static final int MAX_WAITING = 100_000;

  private final Environment environment;
  private final StoreAccess access;
  private final byte[] key;

  /** Guarded by this, as is {@link #adding}. */
  private AdditionBatch waiting = new AdditionBatch();

  private boolean adding;

  /**
   * The value that the last addition has found, which only decides which additions overflow. Owned
   * by the batch in progress.
   */
  private long expected;

  /**
   * True after a failed addition. The next batch then waits for a turn, so that an outage refuses
   * it instead of leaving its outcome unknown.
   */
  private boolean hasFailed;

  /** The end of a batch, with a failure or null. */
  private record End(Throwable failure) implements Registration {
    @Override
    public void close() {}
  }

  private SharedCounter(StoreAccess access, byte[] key) {
    this.environment = access.environment();
    this.access = access;
    this.key = key;
  }

  /**
   * Returns the counter under {@code key}; its value is 0 while the key has none. Keep the counter:
   * only additions through the same object are combined.
   */
  public static <K> SharedCounter of(ConsistentStore<K, Long> store, K key) {
    return new SharedCounter(store.access(), store.encode(key));
  }

  /** The sum of all additions. */
  public CompletableFuture<Long> get() {
    return access.get(key, Read.LINEARIZABLE, SharedCounter::sum);
  }

  /**
   * Adds {@code amount}, which may be negative.
   *
   * @return the sum after this addition; fails with an {@link ArithmeticException} if the sum
   *     exceeds the range of {@code long}
   */
  public CompletableFuture<Long> add(long amount) {
    ReplyFuture<Long> sum = new ReplyFuture<>(environment);
    AdditionBatch batch;
    synchronized (this) {
      if (waiting.size() >= MAX_WAITING) {
        sum.settle(null, new RefusedException(MAX_WAITING + " additions are already waiting"));
        return sum;
      }
      waiting.add(amount, sum);
      if (adding) {
        return sum;
      }
      adding = true;
      batch = take();
    }
    add(batch);
    return sum;
  }

  /** Guarded by this. */
  private AdditionBatch take() {
    AdditionBatch batch = waiting;
    waiting = new AdditionBatch();
    return batch;
  }

  private void add(AdditionBatch batch) {
    if (hasFailed || !access.allowsAdditions()) {
      addInTurn(batch, TIMEOUT);
      return;
    }
    long beganNanos = environment.clock().monotonicNanos();
    submitAddition(batch)
        .whenComplete((attempt, error) -> {
          Optional<End> end = error == null ? attempt.taken() : Optional.empty();
          Duration left = TIMEOUT.minusNanos(environment.clock().monotonicNanos() - beganNanos);
          if (end.isEmpty() && !left.isNegative()) {
            addInTurn(batch, left);
          } else {
            finish(batch, end, error);
          }
        });
  }

  /** Waits in the counter's line, and repeats attempts that have had no effect. */
  private void addInTurn(AdditionBatch batch, Duration timeout) {
    long id = StoreService.of(environment).newCallerId();
    TurnRequest turn =
        new TurnRequest(CounterAddition.lineOf(key), 1, 1, id, 0, true, TurnRequest.Answer.ADD);
    new LockAcquisition<End>(access, turn, timeout, reply -> attempt(batch, reply))
        .begin()
        .whenComplete((end, error) -> {
          access.decline(turn);
          finish(batch, end, error);
        });
  }

  private void finish(AdditionBatch batch, Optional<End> end, Throwable error) {
    if (error != null) {
      batch.fail(error);
    } else if (end.isEmpty()) {
      batch.fail(new RefusedException("addition not started within " + TIMEOUT));
    } else if (end.get().failure() != null) {
      batch.fail(end.get().failure());
    }
    next();
  }

  private void next() {
    AdditionBatch batch;
    synchronized (this) {
      batch = take();
      adding = batch.size() > 0;
    }
    if (batch.size() > 0) {
      add(batch);
    }
  }

  private CompletableFuture<Attempt<End>> attempt(AdditionBatch batch, TurnReply reply) {
    if (reply.answer() == TurnRequest.Answer.GO) {
      // Serves 0.4.0 alone, whose leader voids additions until its log has the level, and records
      // that level only while all members answer. The batch then asks for another turn.
      return access.recordLevel().thenApply(result -> new Attempt<>(Optional.empty(), 0));
    }
    // Without a turn, a read shows an outage before the outcome of an addition becomes unknown.
    return reply.answer() == TurnRequest.Answer.ADD
        ? submitAddition(batch)
        : get().thenCompose(sum -> submitAddition(batch));
  }

  private CompletableFuture<Attempt<End>> submitAddition(AdditionBatch batch) {
    return access
        .submit(batch.combine(expected).to(key), result -> result)
        .handle((result, error) -> {
          hasFailed = error != null;
          return hasFailed ? failed(FailureInspector.cause(error)) : added(batch, result);
        });
  }

  private Attempt<End> added(AdditionBatch batch, StoreResult result) {
    if (result.held() && result.counted().isEmpty()) {
      return ended(new IllegalStateException("the counter's value has fewer than 8 bytes"));
    }
    expected = result.counted().orElse(expected);
    if (result.effective() == 0) {
      return new Attempt<>(Optional.empty(), result.version());
    }
    batch.settle(expected);
    return ended(null);
  }

  /** An attempt that may have had an effect is not repeated. */
  private static Attempt<End> failed(Throwable failure) {
    if (failure instanceof OperationException known && !known.mayHaveTakenEffect()) {
      throw new CompletionException(failure);
    }
    return ended(failure);
  }

  private static Attempt<End> ended(Throwable failure) {
    return new Attempt<>(Optional.of(new End(failure)), 0);
  }

  private static long sum(StoreRecord record) {
    return record == null ? 0 : ByteBuffer.wrap(record.value()).getLong();
  }
}
