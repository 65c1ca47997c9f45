package io.quorate.core.callback;

import io.quorate.core.Environment;
import io.quorate.core.OperationException;
import io.quorate.core.RefusedException;
import io.quorate.core.future.FailureInspector;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.Executor;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.concurrent.atomic.AtomicIntegerFieldUpdater;
import java.util.concurrent.atomic.AtomicReferenceFieldUpdater;
import java.util.function.BiConsumer;
import java.util.function.Consumer;
import java.util.function.Function;
import java.util.function.Predicate;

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
public class ReplyFuture<T> extends CompletableFuture<T> {
  @SuppressWarnings("rawtypes")
  private static final AtomicIntegerFieldUpdater<ReplyFuture> WAITING =
      AtomicIntegerFieldUpdater.newUpdater(ReplyFuture.class, "waiting");

  @SuppressWarnings("rawtypes")
  private static final AtomicReferenceFieldUpdater<ReplyFuture, Consumer> OBSERVER =
      AtomicReferenceFieldUpdater.newUpdater(ReplyFuture.class, Consumer.class, "observer");

  private final Environment environment;

  /** See {@link #observe}; null if there is none, or it has been called. */
  private volatile Consumer<Throwable> observer;

  /** Changes only before a dependent action is added, which publishes the change. */
  private Executor executor;

  /** The part that holds this reply while it is open; null if none ever did. */
  OpenReplyRegistry.Part part;

  /** Links to neighbours in the list, and membership in it: guarded by {@link #part}. */
  ReplyFuture<?> newer;

  ReplyFuture<?> older;
  boolean listed;

  /** Threads in {@link #get}, which the future counts among its dependents. */
  private volatile int waiting;

  /** Creates a reply; it has failed already if {@code environment} has closed. */
  @SuppressWarnings("this-escape") // The list of open replies only fails them.
  public ReplyFuture(Environment environment) {
    this.environment = environment;
    OpenReplyRegistry replies = OpenReplyRegistry.of(environment);
    this.executor = replies.callerExecutor();
    if (!replies.add(this)) {
      super.completeExceptionally(
          new RefusedException("the environment of node " + environment.self() + " is closed"));
    }
  }

  /** Creates a dependent stage, which ends with {@code source} when the environment closes. */
  ReplyFuture(ReplyFuture<?> source) {
    this.environment = source.environment;
    this.executor = source.executor;
  }

  /**
   * As {@link #of}, with a {@code decoder} that is user code and must not run on an event loop. No
   * other code may depend on {@code inner}.
   */
  public static <S, T> CompletableFuture<T> decoded(
      Environment environment,
      CompletableFuture<S> inner,
      Function<? super S, ? extends T> decoder) {
    return decoded(environment, inner, decoder, encoded -> false);
  }

  /** As above, but a result that {@code isQuick} is decoded on the thread that produces it. */
  public static <S, T> CompletableFuture<T> decoded(
      Environment environment,
      CompletableFuture<S> inner,
      Function<? super S, ? extends T> decoder,
      Predicate<? super S> isQuick) {
    if (inner.isDone()) {
      return inner.thenApply(decoder);
    }
    ReplyFuture<T> reply = new ReplyFuture<>(environment);
    direct(inner)
        .whenComplete((value, failure) -> {
          if (failure != null) {
            reply.settle(null, failure);
          } else if (isQuick.test(value)) {
            decode(value, decoder, reply::settle);
          } else if (reply.hasActions()) {
            // One change of thread serves both the decoder and the actions.
            reply.leave();
            run(reply.executor, () -> decode(value, decoder, reply::settleHere));
          } else {
            reply.leave();
            run(environment.callbackExecutor(), () -> decode(value, decoder, reply::settle));
          }
        });
    return reply;
  }

  /**
   * Lets the actions of {@code reply} run on the thread that produces its result, which saves a
   * change of thread. Only for a reply that no user gets, before its first action is added.
   */
  public static <T> CompletableFuture<T> direct(CompletableFuture<T> reply) {
    if (reply instanceof ReplyFuture<T> source) {
      source.executor = Runnable::run;
    }
    return reply;
  }

  private static <S, T> void decode(
      S encoded, Function<? super S, ? extends T> decoder, BiConsumer<T, Throwable> outcome) {
    CompletableFuture.completedFuture(encoded).<T>thenApply(decoder).whenComplete(outcome);
  }

  /** A reply whose callbacks run before all ordinary ones, for example about a lost lock. */
  public static <T> ReplyFuture<T> urgent(Environment environment) {
    return new ReplyFuture<>(environment) {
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
    ReplyFuture<T> reply = new ReplyFuture<>(environment);
    inner.whenComplete(reply::settle);
    return reply;
  }

  /**
   * As {@link #of}, for the end of a component. The reply also succeeds when the environment is
   * closed, and fails when an error stops the environment.
   */
  public static CompletableFuture<Void> ofEnd(
      Environment environment, CompletableFuture<Void> ended) {
    OpenReplyRegistry replies = OpenReplyRegistry.of(environment);
    ReplyFuture<Void> reply =
        new ReplyFuture<>(environment) {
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
    if (hasActions()) {
      run(executor(), () -> settleHere(value, failure));
    } else if (executor instanceof CallerContext context) {
      // The caller may add an action at this very moment, which then runs on this thread.
      context.runHere(() -> settleHere(value, failure));
    } else {
      settleHere(value, failure);
    }
  }

  private boolean hasActions() {
    return getNumberOfDependents() > waiting;
  }

  private static void run(Executor executor, Runnable completion) {
    try {
      executor.execute(completion);
    } catch (RejectedExecutionException e) {
      // The environment has closed: complete the future here rather than never.
      completion.run();
    }
  }

  /** Runs the dependent actions. */
  Executor executor() {
    return executor;
  }

  /**
   * Passes the failure, or null, to {@code quick} on the thread that settles this future. Unlike an
   * action, it costs no change of thread.
   */
  void observe(Consumer<Throwable> quick) {
    observer = quick;
    if (isDone()) {
      notifyObserver(
          isCompletedExceptionally() ? handle((value, failure) -> failure).join() : null);
    }
  }

  private void notifyObserver(Throwable failure) {
    Consumer<Throwable> quick = observer;
    if (quick != null && OBSERVER.compareAndSet(this, quick, null)) {
      quick.accept(failure);
    }
  }

  private void settleHere(T value, Throwable failure) {
    // Before the caller's actions, which may be slow.
    notifyObserver(failure);
    if (failure == null) {
      super.complete(value);
    } else {
      super.completeExceptionally(FailureInspector.cause(failure));
    }
    // An observer that was added meanwhile has not seen this future as done.
    notifyObserver(failure);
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
    BlockingWaitGuard.of(environment).require(environment);
    WAITING.incrementAndGet(this);
  }
}
