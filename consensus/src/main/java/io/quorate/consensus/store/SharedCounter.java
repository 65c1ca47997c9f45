package io.quorate.consensus.store;

import io.quorate.consensus.raft.Read;
import io.quorate.consensus.store.access.StoreAccess;
import io.quorate.consensus.store.access.StoreService;
import io.quorate.consensus.store.lease.LockAcquisition;
import io.quorate.consensus.store.state.KeyCondition;
import io.quorate.consensus.store.state.KeyFilter;
import io.quorate.consensus.store.state.StoreCommand;
import io.quorate.consensus.store.state.StoreMutation;
import io.quorate.consensus.store.state.StoreRecord;
import io.quorate.consensus.store.state.TurnRequest;
import io.quorate.core.Environment;
import io.quorate.core.OperationException;
import io.quorate.core.RefusedException;
import io.quorate.core.Registration;
import io.quorate.core.callback.ReplyFuture;
import io.quorate.core.future.FailureInspector;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;

/**
 * A number to which all processes can add.
 *
 * <p>Additions of one process are collected while earlier ones are in progress, and the processes
 * take turns. Each addition is applied at most once: if a future fails with {@link
 * io.quorate.core.IndeterminateException}, the addition may have been applied. Thread-safe.
 */
public final class SharedCounter {
  private static final Duration TIMEOUT = Duration.ofSeconds(5);
  private static final int MAX_WAITING = 100_000;

  private final Environment environment;
  private final StoreAccess access;
  private final byte[] key;

  /** Identifies the line of the counter; never written. */
  private final KeyFilter line;

  /** Guarded by this, as is {@link #adding}. */
  private List<Addition> waiting = new ArrayList<>();

  private boolean adding;

  /** The last known value, or null. Owned by the batch in progress. */
  private Value last;

  private record Addition(long amount, ReplyFuture<Long> sum) {}

  /** A value of the counter in the log {@code logId}; the version is 0 if there is none. */
  private record Value(long logId, long version, long sum) {}

  /** The end of a batch, with a failure or null. */
  private record End(Throwable failure) implements Registration {
    @Override
    public void close() {}
  }

  private SharedCounter(StoreAccess access, byte[] key) {
    this.environment = access.environment();
    this.access = access;
    this.key = key;
    this.line = new KeyFilter(Arrays.copyOf(key, key.length + 1), true);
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
    List<Addition> batch;
    synchronized (this) {
      if (waiting.size() >= MAX_WAITING) {
        sum.settle(null, new RefusedException(MAX_WAITING + " additions are already waiting"));
        return sum;
      }
      waiting.add(new Addition(amount, sum));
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
  private List<Addition> take() {
    List<Addition> batch = waiting;
    waiting = new ArrayList<>();
    return batch;
  }

  private void add(List<Addition> batch) {
    TurnRequest turn =
        new TurnRequest(line, 1, 1, StoreService.of(environment).newCallerId(), 0, true);
    ReplyFuture.asStep(
            environment,
            () -> new LockAcquisition<End>(access, turn, TIMEOUT, () -> attempt(batch)).begin())
        .whenComplete(
            (end, error) -> {
              access.decline(turn);
              if (error != null) {
                fail(batch, error);
              } else if (end.isEmpty()) {
                fail(batch, new RefusedException("addition not started within " + TIMEOUT));
              } else if (end.get().failure() != null) {
                fail(batch, end.get().failure());
              }
              next();
            });
  }

  private static void fail(List<Addition> batch, Throwable failure) {
    batch.forEach(addition -> addition.sum.settle(null, failure));
  }

  private void next() {
    List<Addition> batch;
    synchronized (this) {
      batch = take();
      adding = !batch.isEmpty();
    }
    if (!batch.isEmpty()) {
      add(batch);
    }
  }

  private CompletableFuture<LockAcquisition.Attempt<End>> attempt(List<Addition> batch) {
    CompletableFuture<Value> before =
        last != null
            ? CompletableFuture.completedFuture(last)
            : access
                .logId()
                .thenCompose(
                    logId -> access.get(key, Read.LINEARIZABLE, record -> value(logId, record)));
    return before.thenCompose(value -> write(batch, value));
  }

  private CompletableFuture<LockAcquisition.Attempt<End>> write(
      List<Addition> batch, Value before) {
    List<Long> sums = new ArrayList<>(batch.size());
    long sum = before.sum;
    for (Addition addition : batch) {
      try {
        sum = Math.addExact(sum, addition.amount);
        sums.add(sum);
      } catch (ArithmeticException e) {
        sums.add(null);
      }
    }
    long after = sum;
    KeyCondition unchanged =
        before.version == 0
            ? new KeyCondition(key, KeyCondition.Kind.ABSENT, 0)
            : new KeyCondition(key, KeyCondition.Kind.VERSION, before.version);
    StoreMutation change =
        new StoreMutation(key, ByteBuffer.allocate(Long.BYTES).putLong(after).array(), 0);
    return access
        .submit(
            new StoreCommand(List.of(unchanged), List.of(change), List.of(), before.logId),
            result -> result)
        .handle(
            (result, error) -> {
              if (error != null) {
                last = null;
                return failed(FailureInspector.cause(error));
              }
              if (!result.held()) {
                last = null;
                return new LockAcquisition.Attempt<End>(Optional.empty(), result.version());
              }
              last = new Value(before.logId, result.version(), after);
              settle(batch, sums);
              return new LockAcquisition.Attempt<>(Optional.of(new End(null)), result.version());
            });
  }

  /** An attempt that may have had an effect is not repeated. */
  private static LockAcquisition.Attempt<End> failed(Throwable failure) {
    if (failure instanceof OperationException known && !known.mayHaveTakenEffect()) {
      throw new CompletionException(failure);
    }
    return new LockAcquisition.Attempt<>(Optional.of(new End(failure)), 0);
  }

  private static void settle(List<Addition> batch, List<Long> sums) {
    for (int i = 0; i < batch.size(); i++) {
      Long sum = sums.get(i);
      Throwable failure =
          sum == null
              ? new ArithmeticException(
                  "the sum and " + batch.get(i).amount + " does not fit a long")
              : null;
      batch.get(i).sum.settle(sum, failure);
    }
  }

  private static Value value(long logId, StoreRecord record) {
    return new Value(logId, record == null ? 0 : record.version(), sum(record));
  }

  private static long sum(StoreRecord record) {
    return record == null ? 0 : ByteBuffer.wrap(record.value()).getLong();
  }
}
