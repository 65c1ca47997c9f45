package io.quorate.core.callback;

import io.quorate.core.Environment;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.Executor;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.function.BiConsumer;
import java.util.function.BiFunction;
import java.util.function.Consumer;
import java.util.function.Function;

/**
 * A {@link ResourceClaim} or one of its dependent stages. Reports each use to its {@link
 * ResourceCustody}.
 */
class ClaimStage<T> extends ReplyFuture<T> {
  final ResourceCustody custody;

  ClaimStage(Environment environment, boolean hasReceiver) {
    super(environment);
    this.custody = new ResourceCustody(this, null, hasReceiver);
  }

  private ClaimStage(ClaimStage<?> source) {
    super(source);
    this.custody = new ResourceCustody(this, source.custody, false);
  }

  @Override
  public <U> CompletableFuture<U> newIncompleteFuture() {
    CompletableFuture<U> dependent =
        custody.isUndecided() ? new ClaimStage<>(this) : new CompletableFuture<>();
    onAttended();
    return dependent;
  }

  /** Called when a thread or a dependent stage begins to wait. */
  void onAttended() {}

  /** Runs {@code task} when this stage completes, without counting as a caller. */
  final void observe(Runnable task) {
    ResourceCustody.Action action = custody.new Action(true);
    if (super.whenComplete((value, failure) -> task.run()) instanceof ClaimStage<T> tracked) {
      tracked.custody.runs(action);
    }
  }

  @Override
  public boolean complete(T value) {
    return abandonedIf(super.complete(value));
  }

  @Override
  public boolean completeExceptionally(Throwable failure) {
    return abandonedIf(super.completeExceptionally(failure));
  }

  @Override
  public boolean cancel(boolean mayInterruptIfRunning) {
    return abandonedIf(super.cancel(mayInterruptIfRunning));
  }

  private boolean abandonedIf(boolean completed) {
    if (completed) {
      onAbandoned();
    }
    return completed;
  }

  /** Called when the caller has completed this stage. */
  void onAbandoned() {
    custody.abandon();
  }

  @Override
  public <U> CompletableFuture<U> thenApply(Function<? super T, ? extends U> code) {
    return track(code, action -> super.thenApply(applying(action, code)));
  }

  @Override
  public <U> CompletableFuture<U> thenApplyAsync(Function<? super T, ? extends U> code) {
    return thenApplyAsync(code, defaultExecutor());
  }

  @Override
  public <U> CompletableFuture<U> thenApplyAsync(
      Function<? super T, ? extends U> code, Executor executor) {
    return track(code, action -> super.thenApplyAsync(applying(action, code), executor));
  }

  @Override
  public CompletableFuture<Void> thenAccept(Consumer<? super T> code) {
    return track(code, action -> super.thenAccept(accepting(action, code)));
  }

  @Override
  public CompletableFuture<Void> thenAcceptAsync(Consumer<? super T> code) {
    return thenAcceptAsync(code, defaultExecutor());
  }

  @Override
  public CompletableFuture<Void> thenAcceptAsync(Consumer<? super T> code, Executor executor) {
    return track(code, action -> super.thenAcceptAsync(accepting(action, code), executor));
  }

  @Override
  public <U> CompletableFuture<U> thenCompose(
      Function<? super T, ? extends CompletionStage<U>> code) {
    return track(code, action -> super.thenCompose(composing(action, code)));
  }

  @Override
  public <U> CompletableFuture<U> thenComposeAsync(
      Function<? super T, ? extends CompletionStage<U>> code) {
    return thenComposeAsync(code, defaultExecutor());
  }

  @Override
  public <U> CompletableFuture<U> thenComposeAsync(
      Function<? super T, ? extends CompletionStage<U>> code, Executor executor) {
    return track(code, action -> super.thenComposeAsync(composing(action, code), executor));
  }

  @Override
  public <U> CompletableFuture<U> handle(BiFunction<? super T, Throwable, ? extends U> code) {
    return track(code, action -> super.handle(combining(action, code)));
  }

  @Override
  public <U> CompletableFuture<U> handleAsync(BiFunction<? super T, Throwable, ? extends U> code) {
    return handleAsync(code, defaultExecutor());
  }

  @Override
  public <U> CompletableFuture<U> handleAsync(
      BiFunction<? super T, Throwable, ? extends U> code, Executor executor) {
    return track(code, action -> super.handleAsync(combining(action, code), executor));
  }

  @Override
  public CompletableFuture<T> whenComplete(BiConsumer<? super T, ? super Throwable> code) {
    return track(code, action -> super.whenComplete(acceptingBoth(action, code)));
  }

  @Override
  public CompletableFuture<T> whenCompleteAsync(BiConsumer<? super T, ? super Throwable> code) {
    return whenCompleteAsync(code, defaultExecutor());
  }

  @Override
  public CompletableFuture<T> whenCompleteAsync(
      BiConsumer<? super T, ? super Throwable> code, Executor executor) {
    return track(code, action -> super.whenCompleteAsync(acceptingBoth(action, code), executor));
  }

  @Override
  public <U, V> CompletableFuture<V> thenCombine(
      CompletionStage<? extends U> other, BiFunction<? super T, ? super U, ? extends V> code) {
    return track(code, action -> super.thenCombine(other, combining(action, code)));
  }

  @Override
  public <U, V> CompletableFuture<V> thenCombineAsync(
      CompletionStage<? extends U> other, BiFunction<? super T, ? super U, ? extends V> code) {
    return thenCombineAsync(other, code, defaultExecutor());
  }

  @Override
  public <U, V> CompletableFuture<V> thenCombineAsync(
      CompletionStage<? extends U> other,
      BiFunction<? super T, ? super U, ? extends V> code,
      Executor executor) {
    return track(code, action -> super.thenCombineAsync(other, combining(action, code), executor));
  }

  @Override
  public <U> CompletableFuture<Void> thenAcceptBoth(
      CompletionStage<? extends U> other, BiConsumer<? super T, ? super U> code) {
    return track(code, action -> super.thenAcceptBoth(other, acceptingBoth(action, code)));
  }

  @Override
  public <U> CompletableFuture<Void> thenAcceptBothAsync(
      CompletionStage<? extends U> other, BiConsumer<? super T, ? super U> code) {
    return thenAcceptBothAsync(other, code, defaultExecutor());
  }

  @Override
  public <U> CompletableFuture<Void> thenAcceptBothAsync(
      CompletionStage<? extends U> other,
      BiConsumer<? super T, ? super U> code,
      Executor executor) {
    return track(
        code, action -> super.thenAcceptBothAsync(other, acceptingBoth(action, code), executor));
  }

  @Override
  public T get() throws InterruptedException, ExecutionException {
    custody.beginWait();
    try {
      return custody.read(super.get());
    } finally {
      custody.endWait();
    }
  }

  @Override
  public T get(long timeout, TimeUnit unit)
      throws InterruptedException, ExecutionException, TimeoutException {
    custody.beginWait();
    try {
      return custody.read(super.get(timeout, unit));
    } finally {
      custody.endWait();
    }
  }

  @Override
  public T join() {
    custody.beginWait();
    try {
      return custody.read(super.join());
    } finally {
      custody.endWait();
    }
  }

  @Override
  public T getNow(T valueIfAbsent) {
    return isDone() ? join() : valueIfAbsent;
  }

  /** The value, without counting as a caller; null if there is none. */
  final T peek() {
    return isDone() && !isCompletedExceptionally() ? super.getNow(null) : null;
  }

  private <U> CompletableFuture<U> track(
      Object code, Function<ResourceCustody.Action, CompletableFuture<U>> attach) {
    boolean isTimer = code.getClass().getNestHost() == CompletableFuture.class;
    ResourceCustody.Action action = custody.new Action(isTimer);
    CompletableFuture<U> dependent = attach.apply(action);
    if (dependent instanceof ClaimStage<U> tracked) {
      tracked.custody.runs(action);
    }
    return dependent;
  }

  private <U> Function<T, U> applying(
      ResourceCustody.Action action, Function<? super T, ? extends U> code) {
    return value -> action.end(code.apply(action.begin(value)));
  }

  private Consumer<T> accepting(ResourceCustody.Action action, Consumer<? super T> code) {
    return value -> code.accept(action.begin(value));
  }

  private <U> Function<T, CompletionStage<U>> composing(
      ResourceCustody.Action action, Function<? super T, ? extends CompletionStage<U>> code) {
    return value -> code.apply(action.begin(value)).thenApply(action::end);
  }

  private <U, V> BiFunction<T, U, V> combining(
      ResourceCustody.Action action, BiFunction<? super T, ? super U, ? extends V> code) {
    return (value, other) -> action.end(code.apply(action.begin(value), other));
  }

  private <U> BiConsumer<T, U> acceptingBoth(
      ResourceCustody.Action action, BiConsumer<? super T, ? super U> code) {
    return (value, other) -> code.accept(action.begin(value), other);
  }
}
