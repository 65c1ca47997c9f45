package io.quorate.core.lifecycle;

import io.quorate.core.Clock;
import io.quorate.core.EventLoop;
import io.quorate.core.OperationException;
import io.quorate.core.RefusedException;
import io.quorate.core.callback.ReplyFuture;
import io.quorate.core.future.FailureInspector;
import io.quorate.core.future.FutureCombinators;
import java.util.concurrent.Callable;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.concurrent.RejectedExecutionException;
import java.util.function.BiConsumer;
import java.util.function.Supplier;

/**
 * The lifecycle of one component on its event loop. A scope hands work to the loop, repeats it, and
 * completes the component's open calls when the component or the loop ends. No method throws
 * because the loop has ended. Thread-safe.
 *
 * <p>A closed scope refuses {@linkplain #call calls} and stops repetitions. It still runs single
 * tasks while the loop runs, because components send their last messages after they have closed.
 */
public final class Scope implements EventLoop {
  private static final Timer NEVER = () -> {};

  private final EventLoop loop;
  private final Clock clock;
  private final String name;
  private final Runnable closeOwner;
  private final InFlightTable<Call<?>> calls;
  private volatile boolean closed;

  /** The reason for {@link #close(OperationException)}; otherwise null. */
  private volatile OperationException cause;

  /** Guarded by this scope's monitor. */
  private boolean loopEnded;

  /**
   * Creates an open scope.
   *
   * @param name the component in messages, such as {@code "store prices"}
   */
  public Scope(EventLoop loop, Clock clock, String name) {
    this(loop, clock, name, () -> {});
  }

  /**
   * Creates an open scope for a component that holds futures of its own.
   *
   * @param closeOwner runs once, on the thread that finds that the loop has ended
   */
  public Scope(EventLoop loop, Clock clock, String name, Runnable closeOwner) {
    this.loop = loop;
    this.clock = clock;
    this.name = name;
    this.closeOwner = closeOwner;
    this.calls =
        new InFlightTable<>(loop, arrived -> arrived.forEach(Call::begin), this::onLoopEnded);
  }

  /** Runs {@code task} on the loop. If the loop has ended, drops the task and closes the scope. */
  @Override
  public void execute(Runnable task) {
    offer(task);
  }

  /** As {@link #execute}; returns false if the task was dropped. */
  public boolean offer(Runnable task) {
    try {
      loop.execute(task);
      return true;
    } catch (RejectedExecutionException e) {
      onLoopEnded();
      return false;
    }
  }

  /** Runs {@code task} on the loop, or on this thread if the loop has ended. */
  public void finish(Runnable task) {
    if (!offer(task)) {
      task.run();
    }
  }

  /** Runs {@code task} on the loop after {@code nanos}, or here at once if the loop has ended. */
  public void finishAfter(long nanos, Runnable task) {
    if (schedule(nanos, task) == NEVER) {
      task.run();
    }
  }

  /** Runs {@code task} later. If the loop has ended, drops the task and closes the scope. */
  @Override
  public Timer schedule(long delayNanos, Runnable task) {
    try {
      return loop.schedule(delayNanos, task);
    } catch (RejectedExecutionException e) {
      onLoopEnded();
      return NEVER;
    }
  }

  /** As {@link #schedule}, but skips {@code task} if the scope has closed by then. */
  public Timer later(long delayNanos, Runnable task) {
    return schedule(
        delayNanos,
        () -> {
          if (!closed) {
            task.run();
          }
        });
  }

  /** Runs {@code task} after each pause of {@code nanos}, until the scope closes. */
  public void every(long nanos, Runnable task) {
    later(
        nanos,
        () -> {
          try {
            task.run();
          } finally {
            every(nanos, task);
          }
        });
  }

  /**
   * Passes the result of {@code future} to {@code next}, as by {@link #finish}. The failure is null
   * or {@linkplain FailureInspector#cause unwrapped}.
   */
  public <T> void then(CompletableFuture<T> future, BiConsumer<? super T, Throwable> next) {
    future.whenComplete(
        (value, failure) -> finish(() -> next.accept(value, FailureInspector.cause(failure))));
  }

  /**
   * Begins {@code work} on the loop, in the order of the calls. The result completes on the loop,
   * so wrap it in a {@link ReplyFuture} for users. Copy mutable arguments before this call.
   *
   * @return fails with a {@link RefusedException} if the scope closes before the work begins, and
   *     as indeterminate if it closes during the work
   */
  public <T> CompletableFuture<T> call(Supplier<? extends CompletableFuture<T>> work) {
    Call<T> call = new Call<>(work);
    if (closed) {
      call.abort(reason(), cause);
    } else {
      calls.submit(call);
    }
    return call.result;
  }

  /**
   * Runs {@code work} on {@code executor}. The result completes as by {@link #finish}, even if the
   * work throws an error.
   *
   * @return fails with a {@link RefusedException} if {@code executor} accepts no more tasks
   */
  public <T> CompletableFuture<T> blocking(Executor executor, Callable<? extends T> work) {
    CompletableFuture<T> result = new CompletableFuture<>();
    try {
      executor.execute(() -> runBlocking(work, result));
    } catch (RejectedExecutionException e) {
      result.completeExceptionally(new RefusedException("the environment is closed", e));
    }
    return result;
  }

  private <T> void runBlocking(Callable<? extends T> work, CompletableFuture<T> result) {
    T value;
    try {
      value = work.call();
    } catch (ProcessEnded e) {
      throw e;
    } catch (Throwable e) {
      // Users' code may run here, so errors too must reach the caller.
      finish(() -> result.completeExceptionally(e));
      return;
    }
    finish(() -> result.complete(value));
  }

  /**
   * Runs {@code step} on the loop until it succeeds. A step that cannot finish yet fails with a
   * {@link RefusedException}. The result fails with the step's last failure if {@code rule} allows
   * no further attempt, and like a {@linkplain #call call} if the scope closes.
   */
  public <T> CompletableFuture<T> repeat(
      Supplier<? extends CompletableFuture<T>> step, StepRetryRule rule) {
    return call(() -> {
      CompletableFuture<T> result = new CompletableFuture<>();
      attempt(step, rule, nowNanos(), rule.firstPauseNanos(), result);
      return result;
    });
  }

  private <T> void attempt(
      Supplier<? extends CompletableFuture<T>> step,
      StepRetryRule rule,
      long beganNanos,
      long pauseNanos,
      CompletableFuture<T> result) {
    then(
        FutureCombinators.begun(step),
        (value, failure) -> {
          long leftNanos = rule.timeoutNanos() - (nowNanos() - beganNanos);
          if (failure == null) {
            result.complete(value);
          } else if (leftNanos <= 0 || !rule.repeats().test(failure)) {
            result.completeExceptionally(failure);
          } else {
            long nextNanos = Math.min(rule.maxPauseNanos(), 2 * pauseNanos);
            later(
                Math.min(pauseNanos, leftNanos),
                () -> attempt(step, rule, beganNanos, nextNanos, result));
          }
        });
  }

  /** The monotonic time. */
  public long nowNanos() {
    return clock.monotonicNanos();
  }

  @Override
  public boolean inLoop() {
    return loop.inLoop();
  }

  @Override
  public void requireInLoop(String what) {
    loop.requireInLoop(what);
  }

  /** Returns whether {@link #close} was called, or the loop was found to have ended. */
  public boolean isClosed() {
    return closed;
  }

  /** Refuses later calls, fails the open ones, and stops repetitions. May be called twice. */
  public void close() {
    closed = true;
    if (loop.inLoop()) {
      failCalls();
    } else {
      execute(this::failCalls);
    }
  }

  /** As {@link #close()}; the failures of calls have the message and the cause {@code why}. */
  public void close(OperationException why) {
    cause = why;
    close();
  }

  private void onLoopEnded() {
    closed = true;
    synchronized (this) {
      if (loopEnded) {
        return;
      }
      loopEnded = true;
    }
    synchronized (calls) {
      failCalls();
    }
    closeOwner.run();
  }

  private void failCalls() {
    calls.close(reason(), cause);
  }

  private String reason() {
    return cause == null ? name + " is closed" : cause.getMessage();
  }

  private final class Call<T> extends InFlightTable.Operation {
    private final Supplier<? extends CompletableFuture<T>> work;
    private final CompletableFuture<T> result = new CompletableFuture<>();
    private boolean started;

    Call(Supplier<? extends CompletableFuture<T>> work) {
      this.work = work;
    }

    void begin() {
      if (closed) {
        abort(reason(), cause);
        return;
      }
      started = true;
      FutureCombinators.begun(work)
          .whenComplete((value, failure) -> {
            if (inLoop()) {
              settle(value, failure);
            } else {
              execute(() -> settle(value, failure));
            }
          });
    }

    private void settle(T value, Throwable failure) {
      if (calls.remove(this)) {
        FutureCombinators.settle(result, value, failure);
      }
    }

    @Override
    protected boolean mayHaveTakenEffect() {
      return started;
    }

    @Override
    protected void fail(OperationException failure) {
      if (end()) {
        result.completeExceptionally(failure);
      }
    }
  }
}
