package io.quorate.core.argument;

import java.time.Duration;

/** Limits durations, so that they can be counted in nanoseconds. */
public final class DurationClamp {
  /** Four of these can be added to any time without an overflow. */
  private static final Duration LONGEST = Duration.ofDays(50 * 365);

  private DurationClamp() {}

  /** {@code span}, or 50 years if it is longer. */
  public static Duration countable(Duration span) {
    return span.compareTo(LONGEST) < 0 ? span : LONGEST;
  }

  /** As {@link #countable}, for a span that must be positive. */
  public static Duration requirePositive(String name, Duration span) {
    if (span.isNegative() || span.isZero()) {
      throw new IllegalArgumentException(name + " must be more than 0, was " + span);
    }
    return countable(span);
  }
}
