package io.quorate.resilience;

import java.math.BigDecimal;

/** Formats durations for people. */
final class DurationFormatter {
  private DurationFormatter() {}

  /**
   * {@code 50 ms}, {@code 1.5 s}, {@code 2 min}: in the largest unit with a value of at least one.
   */
  static String text(long nanos) {
    if (nanos < 1_000) {
      return nanos + " ns";
    }
    if (nanos < 1_000_000) {
      return number(nanos, 1_000) + " us";
    }
    if (nanos < 1_000_000_000) {
      return number(nanos, 1_000_000) + " ms";
    }
    if (nanos < 120_000_000_000L) {
      return number(nanos, 1_000_000_000) + " s";
    }
    return number(nanos, 60_000_000_000L) + " min";
  }

  /** At most three decimal places, without trailing zeros. */
  private static String number(long nanos, long unit) {
    long thousandths = Math.round((double) nanos * 1000 / unit);
    return BigDecimal.valueOf(thousandths, 3).stripTrailingZeros().toPlainString();
  }
}
