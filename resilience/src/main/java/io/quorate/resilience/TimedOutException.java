package io.quorate.resilience;

/** An attempt, or the call as a whole, took too long. It may have taken effect, or may yet. */
public final class TimedOutException extends GuardException {
  private final boolean deadline;

  /** The time that the attempt had. */
  final long nanos;

  TimedOutException(String name, boolean deadline, long nanos) {
    super(
        (deadline ? "deadline passed during a call of " : "attempt timed out in a call of ")
            + name
            + " after "
            + DurationFormatter.text(nanos),
        true);
    this.deadline = deadline;
    this.nanos = nanos;
  }

  /** Always true: the call may have been sent. */
  @Override
  public boolean mayHaveTakenEffect() {
    return true;
  }

  /** Returns whether the time of the whole call is up, not only that of one attempt. */
  public boolean isDeadline() {
    return deadline;
  }
}
