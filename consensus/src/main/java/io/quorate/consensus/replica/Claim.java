package io.quorate.consensus.replica;

import io.quorate.core.Environment;
import io.quorate.core.Registration;
import io.quorate.core.callback.Reply;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;

/**
 * A future of a resource that must be released. If no caller waits for the future any more when the
 * resource arrives, the resource is released automatically: after {@code get} with a time-out or an
 * interrupt, {@code orTimeout} or {@code cancel}.
 */
public final class Claim<T> extends Reply<T> {
  /** True if a thread has stopped waiting. */
  private volatile boolean timedOut;

  /** The claim to which this one passes its resource; null if it is the caller's. */
  private volatile Claim<?> outer;

  private volatile Runnable abandoned = () -> {};

  public Claim(Environment environment) {
    super(environment);
  }

  /** Returns whether no caller would receive the resource now. */
  public boolean isGivenUp() {
    Claim<?> receiver = outer;
    return isDone()
        || timedOut && getNumberOfDependents() == 0
        || receiver != null && receiver.isGivenUp();
  }

  /**
   * Runs {@code task} when the caller completes or cancels this future. Unlike a dependent action,
   * it does not count as a caller that waits.
   */
  public void whenAbandoned(Runnable task) {
    abandoned = task;
  }

  /** Gives up {@code source}, from which this claim gets its resource, together with this one. */
  public void waitsFor(CompletableFuture<?> source) {
    if (source instanceof Claim<?> inner) {
      inner.outer = this;
    }
    whenAbandoned(() -> source.cancel(false));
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
      abandoned.run();
    }
    return completed;
  }

  /**
   * Completes the future with {@code value}; closes {@code found} and returns false if no caller
   * waits.
   */
  public boolean offer(T value, Registration found) {
    if (isGivenUp()) {
      found.close();
      return false;
    }
    settle(value, null);
    whenComplete(
        (taken, error) -> {
          if (error != null) {
            found.close();
          }
        });
    return true;
  }

  @Override
  public T get() throws InterruptedException, ExecutionException {
    try {
      return super.get();
    } catch (InterruptedException e) {
      timedOut = true;
      throw e;
    }
  }

  @Override
  public T get(long timeout, TimeUnit unit)
      throws InterruptedException, ExecutionException, TimeoutException {
    try {
      return super.get(timeout, unit);
    } catch (TimeoutException | InterruptedException e) {
      timedOut = true;
      throw e;
    }
  }
}
