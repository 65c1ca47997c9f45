package io.quorate.resilience;

import java.util.function.BooleanSupplier;

/**
 * Represents a result that counts as a failure, such as a status of 503, where an exception is
 * needed: retry, fallback and listeners receive it. Without a fallback, the caller gets the result
 * itself.
 */
public final class BadResultException extends RuntimeException implements BooleanSupplier {
  private final transient Object result;

  BadResultException(String name, Object result) {
    super("a call of " + name + " returned what counts as failed", null, true, false);
    this.result = result;
  }

  /** The result; null if the call returned null, or if this exception has been serialised. */
  public Object result() {
    return result;
  }

  /** Always true: the request was sent and answered. */
  public boolean mayHaveTakenEffect() {
    return true;
  }

  /** The same as {@link #mayHaveTakenEffect}, for code that does not depend on this module. */
  @Override
  public boolean getAsBoolean() {
    return mayHaveTakenEffect();
  }
}
