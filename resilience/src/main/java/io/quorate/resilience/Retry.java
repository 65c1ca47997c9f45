package io.quorate.resilience;

import java.io.IOException;
import java.io.UncheckedIOException;
import java.net.ConnectException;
import java.net.NoRouteToHostException;
import java.net.SocketTimeoutException;
import java.net.UnknownHostException;
import java.nio.channels.UnresolvedAddressException;
import java.time.Duration;
import java.util.Objects;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.function.BooleanSupplier;
import java.util.function.Function;
import java.util.function.LongSupplier;
import java.util.function.Predicate;

/**
 * Whether, when and how often to try again. A value; {@link Guard} carries it out.
 *
 * <p>Never retried, whatever is set here: refusals ({@link RejectedException}) other than by the
 * target of a {@link Picker}, cancellation, interruption,
 * what a guard further in has given up after retries of its own, and anything beyond
 * the deadline or the budget.
 *
 * @param maxAttempts attempts in all, the first included; 1 to 10,000,000
 * @param idempotent whether the call may take effect twice without harm; if not, only failures that
 *     cannot have taken effect are retried
 * @param mayHaveTakenEffect whether a failed attempt may have changed something all the same
 * @param backoff the wait before each further attempt
 * @param retryAfter what the callee asks for, read from a failure; it replaces the back-off. If it is
 *     empty, a failure that is a {@link LongSupplier} may state the wait in nanoseconds itself
 * @param retryAfterCap the longest wait that a callee may ask for; more is cut to this
 * @param only which failures are worth another attempt, whatever breaker and classifier make of
 *     them; empty: those that the classifier counts as failures
 */
public record Retry(
    int maxAttempts,
    boolean idempotent,
    Predicate<Throwable> mayHaveTakenEffect,
    Backoff backoff,
    Function<Throwable, OptionalLong> retryAfter,
    Duration retryAfterCap,
    Optional<Predicate<Throwable>> only) {
  public Retry {
    Checks.range("maxAttempts", maxAttempts, 1, 10_000_000);
    Objects.requireNonNull(mayHaveTakenEffect, "mayHaveTakenEffect");
    Objects.requireNonNull(backoff, "backoff");
    Objects.requireNonNull(retryAfter, "retryAfter");
    Checks.positive("retryAfterCap", retryAfterCap);
    Objects.requireNonNull(only, "only");
  }

  /** For calls that may be made twice: any failure is retried. */
  public static Retry idempotent(int maxAttempts) {
    return of(maxAttempts, true);
  }

  /**
   * For calls that must not take effect twice: only what was not sent is retried. The JDK's refused
   * and timed out connections are known. An exception that is a {@link BooleanSupplier} says itself
   * whether the call may have taken effect, as {@code RefusedException} of Quorate's stores does.
   * Say about other failures by {@link #withMayHaveTakenEffect}.
   *
   * <p>A client that follows redirects makes this unknowable: the first server may have taken the
   * order before the connection to the second fails, and both failures look alike. Use it with
   * {@code HttpClient.Redirect.NEVER} only.
   */
  public static Retry ifNotSent(int maxAttempts) {
    return of(maxAttempts, false);
  }

  private static Retry of(int maxAttempts, boolean idempotent) {
    return new Retry(
        maxAttempts,
        idempotent,
        Retry::mayHaveBeenSent,
        Backoff.fullJitter(Duration.ofMillis(5), Duration.ofSeconds(1)),
        failure -> OptionalLong.empty(),
        Duration.ofSeconds(10), Optional.empty());
  }

  public Retry withBackoff(Backoff backoff) {
    return new Retry(
        maxAttempts, idempotent, mayHaveTakenEffect, backoff, retryAfter, retryAfterCap, only);
  }

  /**
   * Retries only failures that {@code worth} accepts, whatever the breaker counts. A bad result is
   * asked about as a {@link BadResultException}. What must not take effect twice, refusals and
   * cancellations are still not retried.
   */
  public Retry withOnly(Predicate<Throwable> worth) {
    return new Retry(
        maxAttempts,
        idempotent,
        mayHaveTakenEffect,
        backoff,
        retryAfter,
        retryAfterCap,
        Optional.of(worth));
  }

  /**
   * Failures of {@code type} know whether they may have taken effect; others are judged as before.
   * Fits {@code (OperationException.class, OperationException::mayHaveTakenEffect)}.
   */
  public <X extends Throwable> Retry withMayHaveTakenEffect(Class<X> type, Predicate<X> knows) {
    Predicate<Throwable> before = mayHaveTakenEffect;
    return new Retry(
        maxAttempts,
        idempotent,
        failure ->
            type.isInstance(failure) ? knows.test(type.cast(failure)) : before.test(failure),
        backoff,
        retryAfter,
        retryAfterCap,
        only);
  }

  /**
   * Reads from a failure in how many nanoseconds the callee wants to be asked again.
   *
   * @param cap the longest wait granted
   */
  public Retry withRetryAfter(Function<Throwable, OptionalLong> retryAfter, Duration cap) {
    return new Retry(maxAttempts, idempotent, mayHaveTakenEffect, backoff, retryAfter, cap, only);
  }

  /**
   * Reads from a failure of {@code type} how long the callee wants to be left alone; others are
   * read as before. The cap stays.
   */
  public <X extends Throwable> Retry withRetryAfterFailure(
      Class<X> type, Function<? super X, Optional<Duration>> asked) {
    return withRetryAfter(type, failure -> failure, asked);
  }

  /**
   * Reads the same from a bad result of {@code type}: a response with status 503, say.
   */
  public <R> Retry withRetryAfterResult(
      Class<R> type, Function<? super R, Optional<Duration>> asked) {
    return withRetryAfter(
        type, failure -> failure instanceof BadResultException bad ? bad.result() : null, asked);
  }

  private <S> Retry withRetryAfter(
      Class<S> type,
      Function<Throwable, Object> source,
      Function<? super S, Optional<Duration>> asked) {
    Objects.requireNonNull(type, "type");
    Objects.requireNonNull(asked, "asked");
    Function<Throwable, OptionalLong> before = retryAfter;
    return withRetryAfter(
        failure -> {
          Object from = source.apply(failure);
          if (!type.isInstance(from)) {
            return before.apply(failure);
          }
          Optional<Duration> wait = asked.apply(type.cast(from));
          return wait.isPresent() ? OptionalLong.of(nanos(wait.get())) : OptionalLong.empty();
        },
        retryAfterCap);
  }

  private static long nanos(Duration wait) {
    return wait.compareTo(Duration.ofDays(365)) > 0 ? Long.MAX_VALUE : wait.toNanos();
  }

  /**
   * Returns whether {@code failure}, which the classifier calls {@code outcome}, asks for a retry.
   */
  boolean isWorth(Throwable failure, Outcome outcome) {
    return only.isPresent() ? only.get().test(failure) : outcome == Outcome.FAILURE;
  }

  /** The wait before attempt {@code attempt}, which follows {@code failure}. */
  long delayNanos(int attempt, Throwable failure, double unit) {
    OptionalLong asked = retryAfterOf(failure);
    if (asked.isEmpty() && failure instanceof LongSupplier pause && pause.getAsLong() >= 0) {
      // An earlier attempt would ignore the callee's wish, so a longer pause ends the call.
      return pause.getAsLong() > retryAfterCap.toNanos() ? Long.MAX_VALUE : pause.getAsLong();
    }
    return asked.isPresent()
        ? Math.max(0, Math.min(asked.getAsLong(), retryAfterCap.toNanos()))
        : Math.max(0, backoff.nanosBefore(attempt, unit));
  }

  private OptionalLong retryAfterOf(Throwable failure) {
    try {
      return retryAfter.apply(failure);
    } catch (RuntimeException e) {
      if (failure instanceof BadResultException) {
        // Written for the client's exceptions: knows nothing about results.
        return OptionalLong.empty();
      }
      throw e;
    }
  }

  /**
   * Returns whether the call may have been sent, judging by the exceptions of the JDK's clients and
   * of clients that name their exceptions alike.
   */
  static boolean mayHaveBeenSent(Throwable failure) {
    if (failure instanceof UncheckedIOException && failure.getCause() != null) {
      return mayHaveBeenSent(failure.getCause());
    }
    if (failure instanceof BooleanSupplier mayHaveTakenEffect) {
      return mayHaveTakenEffect.getAsBoolean();
    }
    return !(failure instanceof ConnectException
        || failure instanceof NoRouteToHostException
        || failure instanceof UnknownHostException
        || failure instanceof UnresolvedAddressException
        || isConnectTimeout(failure));
  }

  /** The JDK's sockets have no type of their own for it; clients do, by names that end alike. */
  private static boolean isConnectTimeout(Throwable failure) {
    if (failure instanceof IOException
        && failure.getClass().getName().endsWith("ConnectTimeoutException")) {
      return true;
    }
    String message = failure.getMessage();
    String start = "connect timed out";
    return failure instanceof SocketTimeoutException
        && message != null
        && message.regionMatches(true, 0, start, 0, start.length());
  }
}
