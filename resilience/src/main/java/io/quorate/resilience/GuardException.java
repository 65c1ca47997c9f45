package io.quorate.resilience;

import java.util.function.BooleanSupplier;

/**
 * A failure that a guard or one of its parts reports, as opposed to an exception of the work. A
 * {@code switch} over the three subclasses is exhaustive.
 *
 * <p>These exceptions are frequent under overload, so they record no stack when they are created.
 *
 * @since 0.5.0
 */
public abstract sealed class GuardException extends RuntimeException
    implements BooleanSupplier, Cloneable
    permits RejectedException, TimedOutException, BadResultException {

  GuardException(String message, boolean keepsSuppressed) {
    super(message, null, keepsSuppressed, true);
  }

  /** Returns whether the call may have been sent. */
  public abstract boolean mayHaveTakenEffect();

  /** The same as {@link #mayHaveTakenEffect}, for code that does not depend on this module. */
  @Override
  public final boolean getAsBoolean() {
    return mayHaveTakenEffect();
  }

  /** Records nothing. Only {@link #setStackTrace} gives this exception a stack. */
  @Override
  @SuppressWarnings("UnsynchronizedOverridesSynchronized") // Changes no state.
  public final Throwable fillInStackTrace() {
    return this;
  }

  /** Returns a copy, to which a waiting thread can give its own stack. */
  @Override
  public final GuardException clone() {
    try {
      return (GuardException) super.clone();
    } catch (CloneNotSupportedException e) {
      throw new AssertionError(e);
    }
  }
}
