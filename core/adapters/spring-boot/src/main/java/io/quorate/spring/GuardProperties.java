package io.quorate.spring;

import java.time.Duration;
import java.util.List;
import org.springframework.boot.context.properties.bind.DefaultValue;

/**
 * The settings under {@code quorate.guards.NAME}. A guard has only the parts that are set; Spring
 * binds the others to null. This type is public for the completion in IDEs.
 *
 * @param deadline the time limit of a whole call, including retries and waits
 * @param timeout the time limit of one attempt
 * @param retry repeats failed attempts
 * @param breaker refuses calls while too many fail
 * @param bulkhead the largest number of concurrent attempts
 * @param rateLimit limits the attempts in a period
 * @param waitForPermit the longest wait for the bulkhead and the rate limit; no wait by default
 * @param ignoredExceptions exceptions that are not retried, and that the breaker does not count
 * @since 0.3.0
 */
public record GuardProperties(
    Duration deadline,
    Duration timeout,
    Retries retry,
    Breaker breaker,
    Integer bulkhead,
    RateLimit rateLimit,
    Duration waitForPermit,
    @DefaultValue List<Class<? extends Throwable>> ignoredExceptions) {

  /**
   * The retries of a guard.
   *
   * @param attempts the number of attempts, including the first
   * @param idempotent whether a call may take effect twice; if not, only attempts that were never
   *     sent are repeated. It has no default
   * @param backoff the upper bound of the first random wait, which doubles with each retry
   * @param maxBackoff the largest upper bound; 1 s by default, or {@code backoff} if that is longer
   * @param budgetPercent the retries that are allowed for 100 calls, beyond the reserve
   * @param budgetReserve the retries that the budget saves up, and begins with
   * @since 0.3.0
   */
  public record Retries(
      @DefaultValue("3") int attempts,
      Boolean idempotent,
      @DefaultValue("5ms") Duration backoff,
      Duration maxBackoff,
      @DefaultValue("10") double budgetPercent,
      @DefaultValue("50") int budgetReserve) {}

  /**
   * The circuit breaker of a guard.
   *
   * @param enabled whether the guard has a breaker
   * @param failurePercent the share of failed calls at which the breaker opens
   * @param window the number of recent calls that count
   * @param minCalls the number of calls below which the breaker stays closed; 20 by default, or
   *     {@code window} if that is smaller
   * @param openFor the first open period, which doubles while the failures continue
   * @param maxOpenFor the longest open period; 2 s by default, or {@code openFor} if that is longer
   * @param slowCall the duration beyond which a call is slow; zero turns this check off
   * @param slowPercent the share of slow calls at which the breaker opens
   * @since 0.3.0
   */
  public record Breaker(
      @DefaultValue("true") boolean enabled,
      @DefaultValue("50") double failurePercent,
      @DefaultValue("60") int window,
      Integer minCalls,
      @DefaultValue("100ms") Duration openFor,
      Duration maxOpenFor,
      @DefaultValue("0") Duration slowCall,
      @DefaultValue("100") double slowPercent) {}

  /**
   * The rate limit of a guard, for this process alone.
   *
   * @param permits the average number of attempts in a period
   * @param period the length of the period
   * @param burst the number of attempts that may begin at once; {@code permits} by default
   * @since 0.3.0
   */
  public record RateLimit(long permits, @DefaultValue("1s") Duration period, Integer burst) {}
}
