package io.quorate.core.callback;

import io.quorate.core.Environment;
import io.quorate.core.RefusedException;
import io.quorate.core.Registration;
import java.util.concurrent.CompletableFuture;
import java.util.function.Consumer;

/**
 * A future of a resource that must be released. The resource is released automatically if all
 * callers have stopped waiting, on this future or on its dependent stages: after {@code get} with a
 * time-out or an interrupt, {@code orTimeout} or {@code cancel}.
 */
public final class Claim<T> extends ClaimStage<T> {

  /** The claim to which this one passes its resource; null if it is the caller's. */
  private volatile Claim<?> outer;

  private volatile Runnable abandoned = () -> {};

  public Claim(Environment environment) {
    super(environment);
  }

  /** Returns a claim for the resource of {@code source}, which may complete on an event loop. */
  public static <T> CompletableFuture<T> of(
      Environment environment, CompletableFuture<T> source, Consumer<? super T> release) {
    Claim<T> claim = new Claim<>(environment);
    source.whenComplete(
        (resource, failure) -> {
          if (failure != null) {
            claim.settle(null, failure);
          } else if (!claim.offer(resource, () -> release.accept(resource))) {
            claim.settle(null, new RefusedException("no caller was waiting for the value"));
          }
        });
    return claim;
  }

  /** Returns whether no caller would receive the resource now. */
  public boolean isGivenUp() {
    Claim<?> receiver = outer;
    return isDone() || !custody.isWanted() || receiver != null && receiver.isGivenUp();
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
  void onAbandoned() {
    super.onAbandoned();
    abandoned.run();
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
    boolean accepted = custody.accept(value, found);
    if (accepted) {
      settle(value, null);
    }
    return accepted;
  }
}
