package io.quorate.resilience;

import java.util.Arrays;
import java.util.concurrent.CancellationException;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.ExecutionException;

/** Failures as reported to callers. */
final class Failures {
  /** Failures of earlier attempts that are kept; further ones are dropped, to bound memory. */
  static final int MAX_KEPT = 8;

  /** Left on a failure by a guard that has given up retrying it. */
  private static final class GaveUp extends RuntimeException {
    GaveUp(String guard, int attempts) {
      super("guard " + guard + " gave up after " + attempts + " attempts", null, false, false);
    }
  }

  private Failures() {}

  /** The failure itself, out of the wrappers that futures put around it. */
  static Throwable unwrapped(Throwable failure) {
    Throwable unwrapped = failure;
    while ((unwrapped instanceof CompletionException || unwrapped instanceof ExecutionException)
        && unwrapped.getCause() != null) {
      unwrapped = unwrapped.getCause();
    }
    return unwrapped;
  }

  /**
   * Adds {@code earlier} to what {@code failure} has suppressed: never itself, never without end.
   */
  static void keep(Throwable failure, Throwable earlier) {
    if (earlier == failure || isSharedOrFull(failure, earlier)) {
      return;
    }
    failure.addSuppressed(earlier);
  }

  private static boolean isSharedOrFull(Throwable failure, Throwable earlier) {
    Throwable[] kept = failure.getSuppressed();
    return kept.length >= MAX_KEPT
        || Arrays.asList(kept).contains(earlier)
        // One that has this one suppressed already: a pair of shared exceptions, thrown in turns.
        || Arrays.asList(earlier.getSuppressed()).contains(failure);
  }

  /** The exception that {@code future} failed with. */
  static Throwable of(CompletableFuture<?> future) {
    try {
      future.join();
    } catch (CompletionException | CancellationException e) {
      return unwrapped(e);
    }
    throw new IllegalArgumentException("future must have failed, was " + future);
  }

  /** Tells people; {@link ExhaustedRetryTracker} tells other guards. */
  static void markGaveUp(Throwable failure, String guard, int attempts) {
    if (identityOf(failure) == failure) {
      failure.addSuppressed(new GaveUp(guard, attempts));
    }
  }

  /**
   * The mark of {@link #markGaveUp}, which the copies that {@code Blocking.await} throws share with
   * their original; without a mark, the failure itself.
   */
  static Throwable identityOf(Throwable failure) {
    for (Throwable kept : failure.getSuppressed()) {
      if (kept instanceof GaveUp) {
        return kept;
      }
    }
    return failure;
  }

  static Exception asException(Throwable failure) {
    if (failure instanceof Error error) {
      throw error;
    }
    return failure instanceof Exception e ? e : new ExecutionException(failure);
  }

  /** Throws {@code failure} as it is: what the work threw is what the caller catches. */
  @SuppressWarnings("unchecked") // the cast to X is what makes it unchecked here
  static <X extends Throwable> RuntimeException sneak(Throwable failure) throws X {
    throw (X) failure;
  }
}
