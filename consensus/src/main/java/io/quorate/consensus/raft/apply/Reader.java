package io.quorate.consensus.raft.apply;

import io.quorate.consensus.raft.RaftStoppedException;
import io.quorate.consensus.raft.Read;
import io.quorate.core.OperationException;
import io.quorate.core.callback.InFlight;
import io.quorate.core.callback.Reply;
import java.util.concurrent.CompletableFuture;
import java.util.function.Function;

/** A read in progress: the query, and the caller that waits for it. */
public final class Reader<M, T> extends InFlight.Operation implements Applier.Query {
  private final CompletableFuture<T> result;
  public final Read mode;
  private final M machine;
  private final Function<? super M, ? extends T> query;

  /** The reason why the reader still waits, for the error message. Written by the group's loop. */
  public String delay = "not confirmed";

  /** Creates a reader. Unless {@code result} is a {@link Reply}, its dependents must not block. */
  public Reader(
      CompletableFuture<T> result, M machine, Function<? super M, ? extends T> query, Read mode) {
    this.result = result;
    this.machine = machine;
    this.query = query;
    this.mode = mode;
  }

  public boolean usesLease() {
    return mode instanceof Read.Linearizable linearizable && linearizable.lease();
  }

  /** Evaluates the query while the state does not change, and answers. */
  @Override
  public void serve() {
    if (!result.isDone()) {
      evaluate().run();
    }
    end();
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
    if (result instanceof Reply<T> reply) {
      reply.settle(value, failure);
    } else if (failure == null) {
      result.complete(value);
    } else {
      result.completeExceptionally(failure);
    }
  }
}
