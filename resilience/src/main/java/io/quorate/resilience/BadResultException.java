package io.quorate.resilience;

import io.quorate.resilience.judge.DiscardedResultCloser;
import java.util.concurrent.atomic.AtomicBoolean;

/**
 * Represents a result that counts as a failure, such as a status of 503, where an exception is
 * needed: retry, fallback and listeners receive it. Without a fallback, the caller gets the result
 * itself.
 *
 * <p>An {@link AutoCloseable} result is closed before the next attempt. If that attempt is never
 * sent, the caller gets this exception instead of the closed result.
 */
public final class BadResultException extends GuardException {
  private final transient Object result;
  private final AtomicBoolean isClosed = new AtomicBoolean();

  BadResultException(String name, Object result) {
    super("a call of " + name + " returned what counts as failed", true);
    this.result = result;
  }

  /** The result; null if the call returned null, or if this exception has been serialised. */
  public Object result() {
    return result;
  }

  /** Closes the result behind {@code failure}, if there is one, since no caller will receive it. */
  static void discard(Throwable failure) {
    if (failure instanceof BadResultException bad
        && DiscardedResultCloser.isResource(bad.result)
        && !bad.isClosed.getAndSet(true)) {
      DiscardedResultCloser.close(bad.result);
    }
  }

  /** Closes the result behind {@code failure}, unless it is the {@code answer} for the caller. */
  static void discardUnless(Throwable failure, Object answer) {
    if (failure instanceof BadResultException bad && bad.result != answer) {
      discard(failure);
    }
  }

  boolean isClosed() {
    return isClosed.get();
  }

  /** Always true: the request was sent and answered. */
  @Override
  public boolean mayHaveTakenEffect() {
    return true;
  }
}
