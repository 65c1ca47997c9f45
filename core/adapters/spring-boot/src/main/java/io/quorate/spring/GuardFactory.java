package io.quorate.spring;

import static java.util.Objects.requireNonNullElse;

import io.quorate.resilience.Backoff;
import io.quorate.resilience.Bulkhead;
import io.quorate.resilience.CircuitBreakerOptions;
import io.quorate.resilience.Guard;
import io.quorate.resilience.Outcome;
import io.quorate.resilience.RateLimiter;
import io.quorate.resilience.RealTime;
import io.quorate.resilience.Retry;
import io.quorate.resilience.RetryBudget;
import java.time.Duration;
import java.util.List;
import java.util.function.Consumer;
import java.util.function.Predicate;
import org.springframework.core.NestedRuntimeException;

/** Builds the {@link Guard} for the settings of one name. */
final class GuardFactory {
  private static final Duration MAX_BACKOFF = Duration.ofSeconds(1);
  private static final int MAX_BURST = 1_000_000;
  private static final int MAX_RESERVE = 1_000_000;

  // As in RetryBudget.defaults.
  private static final int RETRIES_PER_SECOND = 1;

  private final String name;
  private final Guard.Builder guard;

  private GuardFactory(String name) {
    this.name = name;
    this.guard = Guard.named(name).context(CallerContext::capture);
  }

  /** Throws an {@link IllegalArgumentException} that names the setting if a value is invalid. */
  static Guard create(String name, GuardProperties settings) {
    return new GuardFactory(name).build(settings);
  }

  private Guard build(GuardProperties settings) {
    apply("deadline", settings.deadline(), guard::deadline);
    apply("timeout", settings.timeout(), guard::timeout);
    apply("retry", settings.retry(), this::addRetry);
    apply("breaker", settings.breaker(), this::addBreaker);
    apply("bulkhead", settings.bulkhead(), calls -> guard.limit(Bulkhead.of(name, calls)));
    apply("rate-limit", settings.rateLimit(), this::addRateLimit);
    apply("wait-for-permit", settings.waitForPermit(), guard::waitForPermit);
    apply("ignored-exceptions", settings.ignoredExceptions(), this::ignore);
    if (settings.waitForPermit() != null
        && settings.bulkhead() == null
        && settings.rateLimit() == null) {
      throw new IllegalArgumentException(
          QuorateGuards.PREFIX + "." + name + ".wait-for-permit needs a bulkhead or a rate-limit");
    }
    return guard.build();
  }

  private <T> void apply(String setting, T value, Consumer<T> part) {
    try {
      if (value != null) {
        part.accept(value);
      }
    } catch (IllegalArgumentException e) {
      throw new IllegalArgumentException(
          QuorateGuards.PREFIX + "." + name + "." + setting + ": " + e.getMessage(), e);
    }
  }

  private void addRetry(GuardProperties.Retries settings) {
    if (settings.idempotent() == null && settings.attempts() > 1) {
      throw new IllegalArgumentException(
          "retry.idempotent is missing. Set it to true if a call may take effect twice, as a read"
              + " may: any failure is then retried. Set it to false if it must not, as a payment"
              + " must not: only attempts that were never sent are then retried");
    }
    if (!(settings.budgetPercent() >= 0 && settings.budgetPercent() <= 100)) {
      throw new IllegalArgumentException(
          "budget-percent must be between 0 and 100, was " + settings.budgetPercent());
    }
    if (settings.budgetReserve() < 1 || settings.budgetReserve() > MAX_RESERVE) {
      throw new IllegalArgumentException(
          "budget-reserve must be 1 to " + MAX_RESERVE + ", was " + settings.budgetReserve());
    }
    guard.budget(
        RetryBudget.of(
            settings.budgetPercent() / 100,
            RETRIES_PER_SECOND,
            settings.budgetReserve(),
            RealTime.clock().getAsLong()));
    Retry retry =
        Boolean.TRUE.equals(settings.idempotent())
            ? Retry.idempotent(settings.attempts())
            : Retry.ifNotSent(settings.attempts());
    Duration longest =
        requireNonNullElse(settings.maxBackoff(), longer(settings.backoff(), MAX_BACKOFF));
    Predicate<Throwable> mayHaveBeenSent = retry.mayHaveTakenEffect();
    guard.retry(
        retry
            .withBackoff(Backoff.fullJitter(settings.backoff(), longest))
            // Spring's clients wrap the exception of a refused connection.
            .withMayHaveTakenEffect(
                NestedRuntimeException.class,
                wrapper -> wrapper.getCause() == null || mayHaveBeenSent.test(wrapper.getCause())));
  }

  private void addBreaker(GuardProperties.Breaker settings) {
    if (!settings.enabled()) {
      return;
    }
    CircuitBreakerOptions usual = CircuitBreakerOptions.defaults();
    int minCalls =
        requireNonNullElse(settings.minCalls(), Math.min(usual.minCalls(), settings.window()));
    Duration longest =
        requireNonNullElse(
            settings.maxOpenFor(), longer(settings.openFor(), usual.open().longest()));
    guard.breaker(
        usual
            .withCountWindow(settings.window(), minCalls)
            .withFailurePercent(settings.failurePercent())
            .withOpen(settings.openFor(), longest, usual.open().jitter())
            .withSlowCalls(settings.slowCall(), settings.slowPercent()));
  }

  private void addRateLimit(GuardProperties.RateLimit settings) {
    int burst = requireNonNullElse(settings.burst(), (int) Math.min(settings.permits(), MAX_BURST));
    guard.limit(RateLimiter.of(name, settings.permits(), settings.period(), burst));
  }

  private void ignore(List<Class<? extends Throwable>> types) {
    // Spring's binder does not check the bound of the element type.
    for (Class<?> type : types) {
      if (!Throwable.class.isAssignableFrom(type)) {
        throw new IllegalArgumentException(type.getName() + " is not an exception");
      }
    }
    Outcome.Classifier standard = Outcome.Classifier.standard();
    Predicate<Throwable> isIgnored =
        error ->
            SecurityRules.isDenial(error)
                || types.stream().anyMatch(type -> type.isInstance(error));
    guard.classify((result, error) ->
        error != null && isIgnored.test(error) ? Outcome.IGNORED : standard.of(result, error));
  }

  private static Duration longer(Duration one, Duration other) {
    return one.compareTo(other) > 0 ? one : other;
  }
}
