package io.quorate.resilience;

import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.atomic.AtomicReference;

/**
 * Runs blocking work on an executor, as a stage that completes only when the work has ended.
 * Cancelling the stage interrupts the work, or prevents its start; the executor's thread is left
 * without a pending interrupt.
 */
final class BlockingWork<T, R> extends CompletableFuture<R> implements Runnable {
  /** The state while no thread runs the work. */
  private enum Rest {
    WAITING,
    INTERRUPTING,
    OVER
  }

  private final Object work;
  private final boolean targeted;
  private final T target;
  private final Attempt attempt;

  /** The thread that runs the work, or one of {@link Rest}. */
  private final AtomicReference<Object> worker = new AtomicReference<>(Rest.WAITING);

  /** The thread that submits the work; null once the work is submitted. */
  private volatile Object starter;

  /** True if a guard within the work has already retried its final failure. */
  private volatile boolean gaveUp;

  private BlockingWork(Object work, boolean targeted, T target, Attempt attempt) {
    this.work = work;
    this.targeted = targeted;
    this.target = target;
    this.attempt = attempt;
  }

  /** Runs {@code work}, one of the functional interfaces of {@link Guard}. */
  static <T, R> CompletableFuture<R> start(
      Executor executor,
      Executor context,
      Object work,
      boolean targeted,
      T target,
      Attempt attempt) {
    BlockingWork<T, R> stage = new BlockingWork<>(work, targeted, target, attempt);
    stage.starter = Interrupter.currentThread();
    try {
      executor.execute(context == null ? stage : () -> context.execute(stage));
    } catch (RejectedExecutionException e) {
      // The executor is full: no request was sent, and the callee has not failed.
      stage.completeExceptionally(new RejectedException.LimitExceeded(String.valueOf(executor)));
    }
    stage.starter = null;
    return stage;
  }

  @Override
  public void run() {
    if (!worker.compareAndSet(Rest.WAITING, Interrupter.currentThread())) {
      return;
    }
    long giveUps = ExhaustedRetryTracker.count();
    R result = null;
    Throwable failure = null;
    try {
      result = invoke();
    } catch (Throwable thrown) {
      failure = thrown;
    }
    Interrupter.leave(worker, Rest.OVER);
    gaveUp =
        ExhaustedRetryTracker.count() != giveUps
            && ExhaustedRetryTracker.areWithin(failure, result, giveUps);
    if (failure == null) {
      complete(result);
    } else {
      completeExceptionally(failure);
    }
  }

  private boolean isLate() {
    return attempt instanceof AsyncAttempt<?, ?> asynchronous && asynchronous.isLate();
  }

  boolean gaveUp() {
    return gaveUp;
  }

  /** An executor may run work on the caller's thread, where no timer of the call runs yet. */
  private R invoke() throws Exception {
    return Interrupter.currentThread() == starter && attempt instanceof AsyncAttempt<?, ?> bounded
        ? bounded.runHere(work, targeted, target)
        : SyncCall.invoke(work, targeted, target, attempt);
  }

  @Override
  public boolean cancel(boolean mayInterruptIfRunning) {
    if (worker.compareAndSet(Rest.WAITING, Rest.OVER)) {
      return super.cancel(mayInterruptIfRunning);
    }
    Interrupter.interrupt(worker, Rest.INTERRUPTING, isLate());
    return isCancelled();
  }
}
