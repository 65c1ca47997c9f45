package io.quorate.resilience;

import java.util.ArrayDeque;
import java.util.Queue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.BiConsumer;
import java.util.function.BiFunction;

/**
 * The future of a call, or a dependent stage. The future tracks its dependent stages until the call
 * ends, because the JDK drops a value without notice if all of them have timed out or were
 * cancelled.
 */
class CallStage<R> extends CompletableFuture<R> {
  private record Link(CallStage<?> stage, Link next) {}

  private final AtomicReference<Link> dependents = new AtomicReference<>();

  /** The first stage of the tree. */
  private final CallStage<?> call;

  /** True if this stage only does bookkeeping, for the guard or for a timer. */
  private volatile boolean passive;

  CallStage() {
    this.call = this;
  }

  private CallStage(CallStage<?> call) {
    this.call = call;
  }

  @Override
  public <U> CompletableFuture<U> newIncompleteFuture() {
    if (call.isDone()) {
      return new CompletableFuture<>();
    }
    CallStage<U> stage = new CallStage<>(call);
    dependents.updateAndGet(others -> new Link(stage, others));
    return stage;
  }

  /** As {@link #handle}, for an action that does not count as a caller. */
  final void observe(BiFunction<? super R, Throwable, ?> action) {
    markPassive(handle(action));
  }

  @Override
  public CompletableFuture<R> whenComplete(BiConsumer<? super R, ? super Throwable> action) {
    CompletableFuture<R> dependent = super.whenComplete(action);
    // The JDK stops the timer of orTimeout with an action of its own.
    if (action.getClass().getNestHost() == CompletableFuture.class) {
      markPassive(dependent);
    }
    return dependent;
  }

  private static void markPassive(CompletableFuture<?> dependent) {
    if (dependent instanceof CallStage<?> stage) {
      stage.passive = true;
    }
  }

  /** Before this stage completes: returns whether its value may reach a caller. */
  final boolean isWanted() {
    Queue<CallStage<?>> reached = new ArrayDeque<>();
    reached.add(this);
    while (!reached.isEmpty()) {
      if (reached.remove().visit(reached)) {
        return true;
      }
    }
    return false;
  }

  /** Returns whether a caller is at this stage, and adds the stages that get its value. */
  private boolean visit(Queue<CallStage<?>> reached) {
    if (isDone()) {
      return false;
    }
    // Waiting threads and other futures are dependents without a link.
    int unlinked = getNumberOfDependents();
    boolean isLast = true;
    for (Link link = dependents.get(); link != null; link = link.next) {
      unlinked--;
      if (!link.stage.passive) {
        isLast = false;
        reached.add(link.stage);
      }
    }
    return isLast || unlinked > 0;
  }
}
