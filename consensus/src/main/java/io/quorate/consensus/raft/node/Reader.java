package io.quorate.consensus.raft.node;

import io.quorate.consensus.raft.RaftStoppedException;
import io.quorate.consensus.raft.Read;
import io.quorate.core.OperationException;
import io.quorate.core.callback.InFlight;
import io.quorate.core.callback.Reply;
import java.util.function.Function;

/** A read in progress: the query, and the caller that waits for it. */
public final class Reader<M, T> extends InFlight.Operation implements Applier.Query {
  final Reply<T> reply;
  final Read mode;
  private final M machine;
  private final Function<? super M, ? extends T> query;

  /** The reason why the reader still waits, for the error message. Written by the group's loop. */
  String delay = "not confirmed";

  public Reader(Reply<T> reply, M machine, Function<? super M, ? extends T> query, Read mode) {
    this.reply = reply;
    this.machine = machine;
    this.query = query;
    this.mode = mode;
  }

  boolean usesLease() {
    return mode instanceof Read.Linearizable linearizable && linearizable.lease();
  }

  /** Evaluates the query while the state does not change, and answers. */
  @Override
  public void serve() {
    if (!reply.isDone()) {
      evaluate().run();
    }
    end();
  }

  /** Evaluates the query while the state does not change; run the result to answer. */
  Runnable evaluate() {
    try {
      T value = query.apply(machine);
      return () -> reply.settle(value, null);
    } catch (Throwable e) {
      // The query has failed, not the state machine: only the reader gets the exception, even an
      // error.
      return () -> reply.settle(null, e);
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
    reply.settle(null, failure);
  }
}
