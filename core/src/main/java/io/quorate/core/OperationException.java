package io.quorate.core;

import java.util.Objects;
import java.util.concurrent.CompletionException;
import java.util.concurrent.ExecutionException;
import java.util.function.BooleanSupplier;

/**
 * An operation failed. Tells the caller the one thing it must know: whether the operation may have
 * taken effect all the same.
 *
 * <p>{@link RefusedException}: it has had no effect and never will, so trying again is safe. {@link
 * IndeterminateException}: it may have taken effect, or may at any later time; try again only what
 * is idempotent. A {@code switch} over these two is exhaustive, and both may be extended.
 *
 * <p>As a {@link BooleanSupplier} it tells the same to code that does not know this module, such as
 * {@code Retry.ifNotSent} of {@code quorate-resilience}. The exceptions of that module do the same,
 * so {@link #hadNoEffect} works for the failures of all modules.
 */
public abstract sealed class OperationException extends RuntimeException
    implements BooleanSupplier, Cloneable permits RefusedException, IndeterminateException {
  OperationException(String message, Throwable cause) {
    super(message, cause);
  }

  /**
   * Returns whether the operation that ended with {@code failure} certainly had no effect, so that
   * a retry is safe. Accepts any failure of any module, as thrown by a call or passed on by a
   * future in a {@link CompletionException} or an {@link ExecutionException}.
   *
   * @return true for a {@link RefusedException} and for a {@code RejectedException} of a guard;
   *     false if the effect is unknown, which includes exceptions from outside this library
   */
  public static boolean hadNoEffect(Throwable failure) {
    Throwable cause = Objects.requireNonNull(failure, "failure");
    // Only these two wrappers: other code may have had effects before it wrapped a refusal.
    while (cause instanceof CompletionException || cause instanceof ExecutionException) {
      cause = cause.getCause();
    }
    return cause instanceof BooleanSupplier mayHaveTakenEffect
        && !mayHaveTakenEffect.getAsBoolean();
  }

  /** Returns whether the operation may have taken effect, or may still do so. */
  public abstract boolean mayHaveTakenEffect();

  /** The same as {@link #mayHaveTakenEffect}. */
  @Override
  public final boolean getAsBoolean() {
    return mayHaveTakenEffect();
  }

  /** Returns a copy, to which a waiting thread can give its own stack. */
  @Override
  public final OperationException clone() {
    try {
      return (OperationException) super.clone();
    } catch (CloneNotSupportedException e) {
      throw new AssertionError(e);
    }
  }
}
