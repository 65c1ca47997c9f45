package io.quorate.core.lifecycle;

import io.quorate.core.Environment;
import io.quorate.core.callback.ReplyFuture;
import io.quorate.core.future.FailureInspector;
import java.util.Optional;
import java.util.Queue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.Consumer;

/**
 * The termination of a component that consists of other components. The termination fails with the
 * first part that fails, and completes once the component is closed and all parts have ended.
 * Thread-safe.
 */
public final class CompositeTermination {
  private final Environment environment;
  private final CompletableFuture<Void> ended = new CompletableFuture<>();
  private final AtomicInteger running = new AtomicInteger();
  private final Queue<CompletableFuture<?>> waiting = new ConcurrentLinkedQueue<>();
  private volatile boolean closed;

  /** Creates the end of an open component without parts. */
  public CompositeTermination(Environment environment) {
    this.environment = environment;
  }

  /** Adds the end of a part that closes with the component, or earlier. */
  public void await(CompletableFuture<Void> part) {
    running.incrementAndGet();
    part.whenComplete((done, failure) -> {
      failIf(failure);
      running.decrementAndGet();
      completeIfOver();
    });
  }

  /** Adds the end of a part that may outlive the component. */
  public void failWith(CompletableFuture<Void> part) {
    part.whenComplete((done, failure) -> failIf(failure));
  }

  private void failIf(Throwable failure) {
    if (failure != null) {
      ended.completeExceptionally(FailureInspector.cause(failure));
      waiting.forEach(future -> future.completeExceptionally(FailureInspector.cause(failure)));
    }
  }

  /** Fails {@code future} if a part fails before it completes. */
  public void failing(CompletableFuture<?> future) {
    waiting.add(future);
    future.whenComplete((done, failure) -> waiting.remove(future));
    if (ended.isCompletedExceptionally()) {
      ended.whenComplete((done, failure) -> future.completeExceptionally(failure));
    }
  }

  /** Passes the failure of the first part that fails to {@code listener}. */
  public void onFailure(Consumer<Throwable> listener) {
    ended.whenComplete((done, failure) -> Optional.ofNullable(failure).ifPresent(listener));
  }

  /** Records that the component has begun to close all its parts. */
  public void closed() {
    closed = true;
    completeIfOver();
  }

  private void completeIfOver() {
    if (closed && running.get() == 0) {
      ended.complete(null);
    }
  }

  /** A future for users, which also completes when the environment closes. */
  public CompletableFuture<Void> reply() {
    return ReplyFuture.ofEnd(environment, ended);
  }
}
