package io.quorate.consensus.raft.node;

import io.quorate.consensus.raft.RaftStoppedException;
import io.quorate.core.Environment;
import io.quorate.core.EventLoop;
import io.quorate.core.OperationException;
import io.quorate.core.callback.Aside;
import io.quorate.core.callback.InFlight;
import io.quorate.core.callback.Reply;
import java.time.Duration;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.RejectedExecutionException;
import java.util.function.Consumer;

/**
 * The pending operations of users, except commands and confirmed reads: each future completes by
 * its deadline at the latest, and when the group ends. Thread-safe.
 */
public final class Pending {
  private final Environment environment;
  private final EventLoop loop;
  private final InFlight<Call> calls;

  private static final class Call extends InFlight.Operation {
    /** Null after the end, so that the table keeps no result alive. */
    volatile Reply<?> reply;

    String late;
    boolean begun;

    Call(Reply<?> reply) {
      this.reply = reply;
      reply.whenComplete(
          (value, error) -> {
            end();
            this.reply = null;
          });
    }

    @Override
    protected boolean mayHaveTakenEffect() {
      return begun;
    }

    @Override
    protected void fail(OperationException failure) {
      Reply<?> open = reply;
      if (open != null) {
        open.settle(null, failure);
      }
    }
  }

  public Pending(Environment environment, EventLoop loop) {
    this.environment = environment;
    this.loop = loop;
    this.calls =
        new InFlight<Call>(loop)
            .expiring(environment.clock()::monotonicNanos, call -> call.abort(call.late, null));
  }

  /**
   * Runs {@code begin} on the loop with a future, which it must complete or pass on.
   *
   * @param what the name of the operation for time-outs: {@code "the change of members"}
   */
  public <T> CompletableFuture<T> begin(String what, Duration timeout, Consumer<Reply<T>> begin) {
    Reply<T> reply = new Reply<>(environment);
    Call call = new Call(reply);
    call.late = what + " not completed within " + timeout;
    onLoop(call, Optional.of(timeout), () -> begin.accept(reply));
    return reply;
  }

  /** As {@link #begin}, without a time-out. */
  public <T> CompletableFuture<T> begin(Consumer<Reply<T>> begin) {
    Reply<T> reply = new Reply<>(environment);
    onLoop(new Call(reply), Optional.empty(), () -> begin.accept(reply));
    return reply;
  }

  /** Fails all pending and later operations. */
  public void close(OperationException why) {
    if (loop.inLoop()) {
      calls.close(why.getMessage(), why);
    } else {
      Aside.on(loop, () -> calls.close(why.getMessage(), why));
    }
  }

  private void onLoop(Call call, Optional<Duration> timeout, Runnable begin) {
    try {
      loop.execute(
          () -> {
            long nowNanos = environment.clock().monotonicNanos();
            timeout.ifPresent(span -> call.expireAt(nowNanos + span.toNanos()));
            call.begun = calls.add(call);
            if (call.begun) {
              begin.run();
            }
          });
    } catch (RejectedExecutionException e) {
      call.fail(new RaftStoppedException("the environment is closed", e));
    }
  }
}
