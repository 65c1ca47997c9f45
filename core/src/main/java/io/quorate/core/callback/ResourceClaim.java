package io.quorate.core.callback;

import io.quorate.core.Environment;
import io.quorate.core.RefusedException;
import io.quorate.core.Registration;
import java.util.concurrent.CompletableFuture;
import java.util.function.Consumer;

/**
 * A future of a resource that must be released. The claim is abandoned once {@code orTimeout} or
 * {@code cancel} has ended this future or all its dependent stages. A {@code get} that times out
 * does not abandon the claim, but a resource that then reaches no thread and no action is released.
 */
public final class ResourceClaim<T> extends ClaimStage<T> {

  /** The claim to which this one passes its resource; null if it is the caller's. */
  private volatile ResourceClaim<?> outer;

  private volatile Runnable abandoned = () -> {};

  private volatile Runnable attended = () -> {};

  public ResourceClaim(Environment environment) {
    this(environment, false);
  }

  private ResourceClaim(Environment environment, boolean hasReceiver) {
    super(environment, hasReceiver);
  }

  /** A claim whose resource serves code that the call has named, such as a subscriber. */
  public static <T> ResourceClaim<T> withOwnReceiver(Environment environment) {
    return new ResourceClaim<>(environment, true);
  }

  /** Returns a claim for the resource of {@code source}, which may complete on an event loop. */
  public static <T> CompletableFuture<T> of(
      Environment environment, CompletableFuture<T> source, Consumer<? super T> release) {
    return of(new ResourceClaim<>(environment), source, release);
  }

  /** As above, with a new {@code claim}. */
  public static <T> CompletableFuture<T> of(
      ResourceClaim<T> claim, CompletableFuture<T> source, Consumer<? super T> release) {
    source.whenComplete((resource, failure) -> {
      if (failure != null) {
        claim.settle(null, failure);
      } else if (!claim.offer(resource, () -> release.accept(resource))) {
        claim.settle(null, new RefusedException("no caller was waiting for the value"));
      }
    });
    return claim;
  }

  /** Cancels {@code future} if it is a claim or one of its dependent stages. */
  public static void withdraw(CompletableFuture<?> future) {
    if (future instanceof ClaimStage<?> request) {
      request.cancel(false);
    }
  }

  /** Returns whether the caller has ended this future, or all its dependent stages. */
  public boolean isGivenUp() {
    ResourceClaim<?> receiver = outer;
    return isDone() || !custody.isWanted() || receiver != null && receiver.isGivenUp();
  }

  /** Returns whether a wait has timed out, and no thread or action would receive the resource. */
  public boolean isUnattended() {
    ResourceClaim<?> receiver = outer;
    return custody.isUnattended() || receiver != null && receiver.isUnattended();
  }

  /** Runs {@code task} whenever a thread or an action begins to wait for this future. */
  public void whenAttended(Runnable task) {
    attended = task;
  }

  @Override
  void onAttended() {
    attended.run();
  }

  /**
   * Runs {@code task} when the caller completes or cancels this future. Unlike a dependent action,
   * it does not count as a caller that waits.
   */
  public void whenAbandoned(Runnable task) {
    abandoned = task;
  }

  /**
   * Abandons {@code source}, from which this claim gets its resource, when this claim is abandoned.
   */
  public void waitsFor(CompletableFuture<?> source) {
    if (source instanceof ResourceClaim<?> inner) {
      inner.outer = this;
      whenAttended(inner::onAttended);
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
