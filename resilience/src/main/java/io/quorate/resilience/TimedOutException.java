package io.quorate.resilience;

import java.util.function.BooleanSupplier;

/** An attempt, or the call as a whole, took too long. It may have taken effect, or may yet. */
public final class TimedOutException extends RuntimeException implements BooleanSupplier {
  private final boolean deadline;

  /** The time that the attempt had. */
  final long nanos;

  TimedOutException(String name, boolean deadline, long nanos) {
    super(
        (deadline ? "deadline passed during a call of " : "attempt timed out in a call of ")
            + name
            + " after "
            + DurationFormatter.text(nanos),
        null,
        true,
        false);
    this.deadline = deadline;
    this.nanos = nanos;
  }

  /** Always true: the call may have been sent. */
  public boolean mayHaveTakenEffect() {
    return true;
  }

  /** The same as {@link #mayHaveTakenEffect}, for code that does not depend on this module. */
  @Override
  public boolean getAsBoolean() {
    return mayHaveTakenEffect();
  }

  /** Returns whether the time of the whole call is up, not only that of one attempt. */
  public boolean isDeadline() {
    return deadline;
  }
}
