package io.quorate.resilience;

import io.quorate.resilience.judge.DiscardedResultCloser;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;

/**
 * The future of an asynchronous call. It completes with an answer, with that of the fallback, or
 * with a failure. If the caller completes the future, this class determines whether the reason was
 * a time-out.
 */
abstract class CallResult<R> extends CallStage<R> {
  final Pipeline p;

  /** Null if there is none. */
  private final Fallback<R> fallback;

  /** Null if no context is carried along. */
  private final Executor context;

  private final ClassLoader classes = RealTime.contextClasses();

  private volatile boolean recovering;

  /** The failure of the last attempt, even if the future has a value; null if there is none. */
  private volatile Throwable failure;

  /** True if the call completed this future; otherwise the caller did. */
  private volatile boolean endedHere;

  /** The caller's replacement for a late answer, in an array; null if there is none. */
  private volatile Object[] lateAnswer;

  CallResult(Pipeline p, Fallback<R> fallback, Executor context) {
    this.p = p;
    this.fallback = fallback;
    this.context = context;
  }

  /** Runs {@code step}, and ends the call even if user code throws. */
  final void safely(Runnable step) {
    try {
      step.run();
    } catch (RuntimeException | Error e) {
      p.failures.increment();
      fail(e);
    }
  }

  /** Ends a failed call: with the fallback's answer if there is one. */
  final void fail(Throwable failure) {
    this.failure = failure;
    if (fallback == null || recovering || !Guard.asksFallback(failure)) {
      end(failure);
      return;
    }
    recovering = true;
    p.fallbacks.increment();
    p.listener.onFallback(p.name, failure);
    inContext(() -> recover(failure));
  }

  final Throwable failure() {
    return failure;
  }

  private void recover(Throwable failure) {
    try {
      fallback
          .recoverAsync(failure)
          .whenComplete((answer, thrown) -> {
            if (thrown == null) {
              BadResultException.discardUnless(failure, answer);
              answer(answer);
            } else {
              endWithout(Failures.unwrapped(thrown), failure);
            }
          });
    } catch (RuntimeException | Error e) {
      endWithout(e, failure);
    }
  }

  /** Ends the call after the fallback has failed too. */
  private void endWithout(Throwable none, Throwable failure) {
    if (none != failure) {
      BadResultException.discard(failure);
    }
    Failures.keep(none, failure);
    end(none);
  }

  /** Ends the call. A result that counts as a failure is returned if there is no better answer. */
  @SuppressWarnings("unchecked") // a result that an attempt of this call returned
  private void end(Throwable failure) {
    if (failure instanceof BadResultException bad && !bad.isClosed()) {
      if (!answer((R) bad.result())) {
        BadResultException.discard(bad);
      }
    } else {
      endedHere = true;
      completeExceptionally(failure);
    }
  }

  /** Returns false if the caller has ended the call, or no stage would receive a resource. */
  final boolean answer(R result) {
    endedHere = true;
    if (DiscardedResultCloser.isResource(result) && !isWanted()) {
      cancel(false);
    }
    return complete(result);
  }

  @Override
  public CompletableFuture<R> completeOnTimeout(R value, long timeout, TimeUnit unit) {
    lateAnswer = new Object[] {value};
    Runnable cancel = p.timer.schedule(Math.max(0, unit.toNanos(timeout)), () -> complete(value));
    observe((result, failure) -> {
      cancel.run();
      return null;
    });
    return this;
  }

  /** The reason why the caller ended the call, if the caller stopped waiting; else null. */
  final Throwable lateness(R result, Throwable failure) {
    if (endedHere) {
      return null;
    }
    Object[] late = lateAnswer;
    if (failure == null) {
      return late != null && late[0] == result ? new TimeoutException() : null;
    }
    boolean isTimeout = failure instanceof TimeoutException || failure instanceof TimedOutException;
    return isTimeout ? failure : null;
  }

  final void inContext(Runnable task) {
    Runnable step = context == null ? task : () -> context.execute(task);
    RealTime.runWith(classes, () -> safely(step));
  }
}
