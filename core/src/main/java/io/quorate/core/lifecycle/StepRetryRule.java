package io.quorate.core.lifecycle;

import io.quorate.core.OperationException;
import java.util.function.Predicate;

/**
 * The rule by which {@link Scope#repeat} repeats a step. The pause doubles after each failure.
 *
 * @param firstPauseNanos the pause after the first failure
 * @param maxPauseNanos the longest pause
 * @param timeoutNanos no attempt begins later than this after the first
 * @param repeats selects the failures after which the step is repeated
 */
public record StepRetryRule(
    long firstPauseNanos, long maxPauseNanos, long timeoutNanos, Predicate<Throwable> repeats) {
  public StepRetryRule {
    if (firstPauseNanos < 1 || maxPauseNanos < firstPauseNanos) {
      throw new IllegalArgumentException(
          "pauses must be positive and ascending, were "
              + firstPauseNanos
              + " and "
              + maxPauseNanos);
    }
  }

  /** Repeats an idempotent step after each {@link OperationException}, without a deadline. */
  public static StepRetryRule pausing(long firstPauseNanos, long maxPauseNanos) {
    return new StepRetryRule(
        firstPauseNanos, maxPauseNanos, Long.MAX_VALUE, OperationException.class::isInstance);
  }

  /** The same rule with a deadline. */
  public StepRetryRule within(long timeoutNanos) {
    return new StepRetryRule(firstPauseNanos, maxPauseNanos, timeoutNanos, repeats);
  }

  /** The same rule for other failures. */
  public StepRetryRule after(Predicate<Throwable> repeats) {
    return new StepRetryRule(firstPauseNanos, maxPauseNanos, timeoutNanos, repeats);
  }
}
