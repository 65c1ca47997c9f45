package io.quorate.consensus.store.lease;

import io.quorate.core.Environment;
import io.quorate.core.IndeterminateException;
import io.quorate.core.OperationException;
import io.quorate.core.RefusedException;
import io.quorate.core.Registration;
import io.quorate.core.callback.CallbackRoutes;
import io.quorate.core.callback.Claim;
import io.quorate.core.callback.Failures;
import java.util.Objects;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.function.Function;
import java.util.function.Predicate;

/**
 * Holds a resource for exactly as long as some work runs.
 *
 * @param name the resource in messages
 * @param isHeld tests whether the resource is still valid
 */
public record ScopedUse<R extends Registration>(
    Environment environment, String name, Predicate<R> isHeld) {
  /**
   * Begins {@code work} with the result of {@code acquiring}, unless the caller no longer waits.
   */
  public <T> CompletableFuture<T> run(
      CompletableFuture<Optional<R>> acquiring,
      Function<? super R, ? extends CompletionStage<T>> work) {
    Claim<T> result = new Claim<>(environment);
    result.waitsFor(acquiring);
    acquiring.whenCompleteAsync(
        (found, failure) -> {
          if (failure != null) {
            result.settle(null, failure);
          } else if (found.isEmpty()) {
            result.settle(null, new RefusedException(name + " did not become free in time"));
          } else if (result.isGivenUp() || !isHeld.test(found.get())) {
            found.get().close();
            result.settle(null, new RefusedException(name + " was released before the work began"));
          } else {
            CompletableFuture.completedFuture(found.get())
                .<T>thenCompose(
                    held -> Objects.requireNonNull(work.apply(held), "the work returned null"))
                .whenComplete(
                    (value, thrown) -> result.settle(value, release(found.get(), thrown)));
          }
        },
        CallbackRoutes.of(environment).ofCaller());
    return result;
  }

  /** Returns the failure for the caller, or null. */
  private Throwable release(R resource, Throwable thrown) {
    boolean lost = !isHeld.test(resource);
    resource.close();
    if (thrown != null && OperationException.hadNoEffect(thrown)) {
      // A refusal promises that nothing has happened, but earlier steps of the work may have.
      return new IndeterminateException(
          "the work with " + name + " failed: " + Failures.reason(thrown), Failures.cause(thrown));
    }
    return thrown == null && lost
        ? new IndeterminateException(name + " was lost or closed before the work ended")
        : thrown;
  }
}
