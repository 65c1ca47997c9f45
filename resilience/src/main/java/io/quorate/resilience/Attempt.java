package io.quorate.resilience;

import java.time.Duration;

/** One attempt of a call, as the callee may look at it. Safe for use by many threads. */
public interface Attempt {
  /** 1 for the first; counts retries and hedges. */
  int number();

  /** Returns whether it is sent while an earlier attempt of the same call is still out. */
  boolean isHedge();

  /** The time left for this attempt, by deadline and attempt timeout; send it along. */
  long remainingNanos();

  /** The same as a duration; some 292 years if there is no time limit. */
  default Duration remaining() {
    return Duration.ofNanos(remainingNanos());
  }

  /** Until when it is of use; give it to guards further in by {@link Guard#within}. */
  Deadline deadline();

  /**
   * Returns whether this attempt is abandoned: timed out, cancelled, or another attempt has won.
   */
  boolean isCancelled();

  /**
   * Runs {@code action} when this attempt is abandoned, to tell the work to stop: by {@code
   * statement::cancel} or {@code socket::close}, say, where interruption does nothing. Runs at once
   * if that is so already, and not at all once the work has ended by itself. What it throws is
   * logged.
   */
  default void onCancel(Guard.Action<?> action) {
    if (isCancelled()) {
      Interrupter.runContained(action, "");
    }
  }
}
