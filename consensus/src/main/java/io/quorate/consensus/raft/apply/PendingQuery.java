package io.quorate.consensus.raft.apply;

import io.quorate.consensus.raft.RaftStoppedException;
import io.quorate.consensus.raft.Read;
import io.quorate.consensus.replica.ReadDelayCallback;
import io.quorate.core.OperationException;
import io.quorate.core.callback.ReplyFuture;
import io.quorate.core.lifecycle.InFlightTable;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.CompletionStage;
import java.util.function.Function;

/** A read in progress: the query, and the caller that waits for it. */
public final class PendingQuery<M, T> extends InFlightTable.Operation
    implements EntryApplier.Query {
  private final CompletableFuture<T> result;
  public final Read mode;
  private final M machine;

  /** Exactly one of the two queries is null. */
  private final Function<? super M, ? extends T> query;

  private final Function<? super M, ? extends CompletionStage<T>> asyncQuery;

  /** The reason why the reader still waits, for the error message. */
  public String delay = "not confirmed";

  /** Null if there is no callback, or it has been called. */
  private ReadDelayCallback callback;

  /** The time at which the read fails; the table has an earlier one until a delay is reported. */
  private long endNanos;

  /** The gate of the group; null until the group has the reader. */
  private AnswerGate answers;

  /**
   * Creates a reader. Unless {@code result} is a {@link ReplyFuture}, its dependents must not
   * block.
   */
  public PendingQuery(
      CompletableFuture<T> result, M machine, Function<? super M, ? extends T> query, Read mode) {
    this(result, machine, query, null, mode);
  }

  /** Creates a reader that stays in flight until the stage of its query completes. */
  public static <M, T> PendingQuery<M, T> async(
      CompletableFuture<T> result,
      M machine,
      Function<? super M, ? extends CompletionStage<T>> query,
      Read mode) {
    return new PendingQuery<>(result, machine, null, query, mode);
  }

  private PendingQuery(
      CompletableFuture<T> result,
      M machine,
      Function<? super M, ? extends T> query,
      Function<? super M, ? extends CompletionStage<T>> asyncQuery,
      Read mode) {
    this.asyncQuery = asyncQuery;
    this.result = result;
    this.machine = machine;
    this.query = query;
    this.mode = mode;
  }

  /** Reports a delay to {@code delays}. Call this before the reader is queued. */
  public PendingQuery<M, T> reportingTo(ReadDelayCallback delays) {
    callback = delays;
    return this;
  }

  /** Sets the deadline, or the earlier time at which the read counts as delayed. */
  public void startClock(long nowNanos, long timeoutNanos) {
    endNanos = nowNanos + timeoutNanos;
    if (callback != null && callback.timeoutNanos() >= timeoutNanos) {
      callback = null;
    }
    expireAt(callback == null ? endNanos : nowNanos + callback.timeoutNanos());
  }

  /** For a late reader: reports the delay and returns true if the read has time left. */
  public boolean extend() {
    ReadDelayCallback waiting = callback;
    if (waiting != null) {
      callback = null;
      expireAt(endNanos);
      waiting.delayed();
    }
    return waiting != null;
  }

  public boolean usesLease() {
    return mode instanceof Read.Linearizable linearizable && linearizable.lease();
  }

  /** Makes the answer pass through {@code gate}. Call this before the reader is queued. */
  public void answerThrough(AnswerGate gate) {
    answers = gate;
  }

  /** Evaluates the query while the state does not change, and answers. */
  @Override
  public void serve() {
    if (result.isDone()) {
      end();
    } else if (isAsync()) {
      begin();
    } else {
      answer(evaluate());
    }
  }

  AnswerGate.Need need() {
    if (!(mode instanceof Read.Linearizable)) {
      return AnswerGate.Need.NOTHING;
    }
    return usesLease() ? AnswerGate.Need.DOUBTFUL_COMMANDS : AnswerGate.Need.ALL_COMMANDS;
  }

  private void answer(Runnable answer) {
    if (answers.isOpen(need())) {
      answer.run();
      end();
      return;
    }
    delay = answers.delay();
    answers.hold(
        need(),
        () -> {
          answer.run();
          end();
        },
        reason -> abort(reason, null));
  }

  boolean isAsync() {
    return asyncQuery != null;
  }

  private void begin() {
    try {
      asyncQuery.apply(machine).whenComplete(this::finish);
    } catch (Throwable e) {
      // As in evaluate: only the reader gets the exception.
      finish(null, e);
    }
  }

  private void finish(T value, Throwable failure) {
    if (end()) {
      boolean wrapped = failure instanceof CompletionException && failure.getCause() != null;
      settle(value, wrapped ? failure.getCause() : failure);
    }
  }

  /** Evaluates the query while the state does not change; run the result to answer. */
  Runnable evaluate() {
    try {
      T value = query.apply(machine);
      return () -> settle(value, null);
    } catch (Throwable e) {
      // The query has failed, not the state machine: only the reader gets the exception, even an
      // error.
      return () -> settle(null, e);
    }
  }

  @Override
  public void refuse(RaftStoppedException why) {
    abort(why.getMessage(), why);
  }

  @Override
  protected boolean mayHaveTakenEffect() {
    return false;
  }

  @Override
  protected void fail(OperationException failure) {
    end();
    settle(null, failure);
  }

  private void settle(T value, Throwable failure) {
    if (result instanceof ReplyFuture<T> reply) {
      reply.settle(value, failure);
    } else if (failure == null) {
      result.complete(value);
    } else {
      result.completeExceptionally(failure);
    }
  }
}
