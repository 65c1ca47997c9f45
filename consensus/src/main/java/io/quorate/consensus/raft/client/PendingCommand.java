package io.quorate.consensus.raft.client;

import io.quorate.consensus.raft.apply.ProposalCallback;
import io.quorate.consensus.replica.KeyedCommand;
import io.quorate.consensus.replica.LateResultCommand;
import io.quorate.core.IndeterminateException;
import io.quorate.core.OperationException;
import io.quorate.core.flow.BudgetClaim;
import io.quorate.core.lifecycle.InFlightTable;

/**
 * A command in progress, until its caller has an answer. Written by the group's loop, except that
 * the outcome may arrive on any thread.
 */
public final class PendingCommand<R> extends InFlightTable.Operation
    implements ProposalCallback<R> {
  /** The interval at which an extended deadline is reconsidered. */
  private static final long STEP_NANOS = 100_000_000;

  public final byte[] command;
  private final CommandSubmitter<?, R> submitter;
  private final Answer<? super R> answer;

  /** The time by which the deadline may still be extended, see {@link LateResultCommand}. */
  long extraNanos;

  /** See {@link LateResultCommand#isUrgent}. */
  boolean urgent;

  /** See {@link LateResultCommand#isOfLease}. */
  boolean ofLease;

  /** See {@link KeyedCommand#frees}. */
  boolean mayOvertake;

  public long session;
  public long sequence;

  /** The last batch in which this was the last command; null if there is none. */
  volatile BudgetClaim batch;

  /** True if an attempt is in progress. */
  boolean underWay;

  /** True if the last attempt has had no effect. */
  boolean wasRefused;

  /** True if an earlier attempt may have put the command into the log. */
  boolean uncertain;

  /** The reason why the last attempt failed; null if there was none. */
  public OperationException refusal;

  /** Receives the answer, once. */
  public interface Answer<R> {
    /** Called with a result, or with a failure. */
    void settle(R result, Throwable failure);
  }

  PendingCommand(
      CommandSubmitter<?, R> submitter,
      byte[] command,
      long deadlineNanos,
      Answer<? super R> answer) {
    this.submitter = submitter;
    this.command = command;
    this.answer = answer;
    expireAt(deadlineNanos);
  }

  /** Returns whether the command may be in the log. */
  @Override
  protected boolean mayHaveTakenEffect() {
    return underWay || uncertain;
  }

  @Override
  protected long extensionNanos() {
    if (extraNanos == 0 || !mayHaveTakenEffect() || !submitter.canAwait(this)) {
      return 0;
    }
    long step = Math.min(STEP_NANOS, extraNanos);
    extraNanos -= step;
    return step;
  }

  @Override
  public void applied(long index, R result) {
    end(result, null);
  }

  @Override
  public void failed(OperationException cause) {
    submitter.attemptFailed(this, cause);
  }

  @Override
  public void ended(OperationException cause) {
    if (uncertain && !cause.mayHaveTakenEffect()) {
      fail(new IndeterminateException("an earlier attempt was not answered", cause));
    } else {
      fail(cause);
    }
  }

  @Override
  protected void fail(OperationException cause) {
    end(null, cause);
  }

  private void end(R result, OperationException failure) {
    if (end()) {
      submitter.ended(this, failure == null);
      try {
        answer.settle(result, failure);
      } catch (RuntimeException e) {
        answer.settle(null, new IndeterminateException("the result cannot be returned", e));
      }
    }
  }
}
