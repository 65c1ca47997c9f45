package io.quorate.core.callback;

import io.quorate.core.Environment;
import io.quorate.core.OperationException;
import io.quorate.core.RefusedException;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.Executor;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.concurrent.atomic.AtomicIntegerFieldUpdater;

/**
 * A future for users. Dependent actions run on the {@linkplain Environment#callbackExecutor
 * callback executor}, so they may block. A thread that waits for the future is woken directly by
 * the event loop.
 *
 * <p>The future always completes: if it is still open when the environment has closed, it fails.
 *
 * <p>Waiting on an event loop fails at once with an {@link IllegalStateException}, because that
 * loop may be the one that has to complete this future. This can happen to users' code if it was
 * added to the future at the very moment when the loop completed it.
 */
public class Reply<T> extends CompletableFuture<T> {
  @SuppressWarnings("rawtypes")
  private static final AtomicIntegerFieldUpdater<Reply> WAITING =
      AtomicIntegerFieldUpdater.newUpdater(Reply.class, "waiting");

  private final Environment environment;

  /** The part that holds this reply while it is open; null if none ever did. */
  OpenReplies.Part part;

  /** Links to neighbours in the list, and membership in it: guarded by {@link #part}. */
  Reply<?> newer;

  Reply<?> older;
  boolean listed;

  /** Threads in {@link #get}, which the future counts among its dependents. */
  private volatile int waiting;

  /** Creates a reply; it has failed already if {@code environment} has closed. */
  @SuppressWarnings("this-escape") // The list of open replies only fails them.
  public Reply(Environment environment) {
    this.environment = environment;
    if (!OpenReplies.of(environment).add(this)) {
      super.completeExceptionally(
          new RefusedException("the environment of node " + environment.self() + " is closed"));
    }
  }

  /** A reply whose callbacks run before all ordinary ones, for example about a lost lock. */
  public static <T> Reply<T> urgent(Environment environment) {
    return new Reply<>(environment) {
      @Override
      Executor executor() {
        return environment.urgentCallbackExecutor();
      }
    };
  }

  /**
   * Returns a reply for users with the result of {@code inner}, which may complete on an event
   * loop.
   */
  public static <T> CompletableFuture<T> of(Environment environment, CompletableFuture<T> inner) {
    if (inner.isDone()) {
      return inner;
    }
    Reply<T> reply = new Reply<>(environment);
    inner.whenComplete(reply::settle);
    return reply;
  }

  /**
   * As {@link #of}, for the end of a component. The reply also succeeds when the environment is
   * closed, and fails when an error stops the environment.
   */
  public static CompletableFuture<Void> ofEnd(
      Environment environment, CompletableFuture<Void> ended) {
    OpenReplies replies = OpenReplies.of(environment);
    Reply<Void> reply =
        new Reply<>(environment) {
          @Override
          void abandon(OperationException reason) {
            settle(null, replies.fatal());
          }
        };
    if (!reply.isDone()) {
      ended.whenComplete(
          (done, failure) -> reply.settle(null, failure == null ? replies.fatal() : failure));
      return reply;
    } else if (ended.isCompletedExceptionally()) {
      return ended;
    }
    return replies.fatal() == null
        ? CompletableFuture.completedFuture(null)
        : CompletableFuture.failedFuture(replies.fatal());
  }

  /** Completes this future because its environment has closed. */
  void abandon(OperationException reason) {
    settle(null, reason);
  }

  /** Completes this future with {@code failure}, or with {@code value} if that is null. */
  public void settle(T value, Throwable failure) {
    leave();
    if (getNumberOfDependents() <= waiting) {
      settleHere(value, failure);
      return;
    }
    try {
      executor().execute(() -> settleHere(value, failure));
    } catch (RejectedExecutionException e) {
      // The environment has closed: complete the future here rather than never.
      settleHere(value, failure);
    }
  }

  /** Runs what depends on this future. */
  Executor executor() {
    return environment.callbackExecutor();
  }

  private void settleHere(T value, Throwable failure) {
    if (failure == null) {
      super.complete(value);
    } else {
      super.completeExceptionally(Failures.cause(failure));
    }
  }

  private void leave() {
    if (part != null) {
      part.remove(this);
    }
  }

  @Override
  public boolean complete(T value) {
    leave();
    return super.complete(value);
  }

  @Override
  public boolean completeExceptionally(Throwable failure) {
    leave();
    return super.completeExceptionally(failure);
  }

  @Override
  public boolean cancel(boolean mayInterruptIfRunning) {
    leave();
    return super.cancel(mayInterruptIfRunning);
  }

  /** Dependent futures run their actions where they are completed: no longer on an event loop. */
  @Override
  public <U> CompletableFuture<U> newIncompleteFuture() {
    return new CompletableFuture<>();
  }

  @Override
  public T get() throws InterruptedException, ExecutionException {
    if (isDone()) {
      return super.get();
    }
    beginWait();
    try {
      return super.get();
    } finally {
      WAITING.decrementAndGet(this);
    }
  }

  @Override
  public T get(long timeout, TimeUnit unit)
      throws InterruptedException, ExecutionException, TimeoutException {
    if (isDone()) {
      return super.get(timeout, unit);
    }
    beginWait();
    try {
      return super.get(timeout, unit);
    } finally {
      WAITING.decrementAndGet(this);
    }
  }

  @Override
  public T join() {
    if (isDone()) {
      return super.join();
    }
    beginWait();
    try {
      return super.join();
    } finally {
      WAITING.decrementAndGet(this);
    }
  }

  private void beginWait() {
    Waits.of(environment).require();
    WAITING.incrementAndGet(this);
  }
}
