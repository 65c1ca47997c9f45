package io.quorate.consensus.raft.node;

import io.quorate.consensus.replica.Awaited;
import io.quorate.core.IndeterminateException;
import io.quorate.core.OperationException;
import java.util.concurrent.atomic.AtomicIntegerFieldUpdater;

/**
 * A command in progress, until its caller has an answer. Written by the group's loop, except that
 * the outcome may arrive on any thread.
 */
public final class Operation<R> implements Completion<R> {
  @SuppressWarnings("rawtypes")
  private static final AtomicIntegerFieldUpdater<Operation> DONE =
      AtomicIntegerFieldUpdater.newUpdater(Operation.class, "done");

  final byte[] command;
  long deadlineNanos;
  private final Client<?, R> client;
  private final Answer<? super R> answer;

  /** 1 once the caller has been answered, whatever the state of its future. */
  private volatile int done;

  /** The previous operation, while both wait in the queue. */
  Operation<R> previous;

  /** The time by which the deadline may be extended, see {@link Awaited}; 0 once it has been. */
  long extraNanos;

  /** True if the deadline has been extended. */
  boolean extended;

  long session;
  long sequence;

  /** True if an attempt is in progress. */
  boolean underWay;

  /** True if an earlier attempt may have put the command into the log. */
  boolean uncertain;

  /** The reason why the last attempt failed; null if there was none. */
  OperationException refusal;

  /** Receives the answer, once. */
  public interface Answer<R> {
    /** Called with a result, or with a failure. */
    void settle(R result, Throwable failure);
  }

  Operation(Client<?, R> client, byte[] command, long deadlineNanos, Answer<? super R> answer) {
    this.client = client;
    this.command = command;
    this.deadlineNanos = deadlineNanos;
    this.answer = answer;
  }

  /** Returns whether the command may be in the log. */
  boolean mayHaveBegun() {
    return underWay || uncertain;
  }

  boolean isDone() {
    return done == 1;
  }

  @Override
  public void applied(long index, R result) {
    end(result, null);
  }

  @Override
  public void failed(OperationException cause) {
    client.attemptFailed(this, cause);
  }

  @Override
  public void ended(OperationException cause) {
    end(null, cause);
  }

  /** Ends the operation with a failure. */
  void fail(OperationException cause) {
    end(null, cause);
  }

  private void end(R result, OperationException failure) {
    if (DONE.compareAndSet(this, 0, 1)) {
      client.ended(this, failure == null);
      try {
        answer.settle(result, failure);
      } catch (RuntimeException e) {
        answer.settle(null, new IndeterminateException("the result cannot be returned", e));
      }
    }
  }
}
