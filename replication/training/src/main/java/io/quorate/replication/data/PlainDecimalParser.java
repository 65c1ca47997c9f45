package io.quorate.replication.data;

import java.util.stream.DoubleStream;

/** Reads the usual cells of a table of numbers without a regular expression or a copy. */
final class PlainDecimalParser {
  /** A double holds every integer below this one exactly. */
  private static final long EXACT_LIMIT = 1L << 53;

  /** So many digits cannot overflow a long. */
  private static final int MAX_DIGITS = 18;

  /** The powers of ten that a double holds exactly. */
  private static final double[] POWERS =
      DoubleStream.iterate(1, power -> 10 * power).limit(23).toArray();

  /** Far more than the relative error of two roundings. */
  private static final double MARGIN = 0x1p-40;

  private PlainDecimalParser() {}

  /**
   * The value of the characters {@code [from, to)}, if they are only a minus, digits, a decimal
   * point and an exponent; otherwise NaN. Equals the result of {@link Double#parseDouble}.
   */
  static double parse(String row, int from, int to) {
    int first = from < to && row.charAt(from) == '-' ? from + 1 : from;
    int point = -1;
    long digits = 0;
    int end = first;
    for (; end < to; end++) {
      char next = row.charAt(end);
      if (next >= '0' && next <= '9') {
        digits = 10 * digits + next - '0';
      } else if (next == '.' && point < 0) {
        point = end;
      } else {
        break;
      }
    }
    int count = end - first - (point < 0 ? 0 : 1);
    if (count == 0 || (end < to && !isExponent(row, end, to))) {
      return Double.NaN;
    }
    int decimals = point < 0 ? 0 : end - 1 - point;
    boolean fits = count <= MAX_DIGITS || count - leadingZeros(row, first, end) <= MAX_DIGITS;
    double value =
        fits && end == to && decimals < POWERS.length
            ? divide(digits, POWERS[decimals])
            : Double.NaN;
    if (Double.isNaN(value)) {
      return Double.parseDouble(row.substring(from, to));
    }
    // Signs are often random, and a branch would be mispredicted.
    return value * (1 - 2 * (first - from));
  }

  private static int leadingZeros(String row, int from, int to) {
    int zeros = 0;
    for (int at = from; at < to && row.charAt(at) <= '0'; at++) {
      zeros += row.charAt(at) == '0' ? 1 : 0;
    }
    return zeros;
  }

  private static boolean isExponent(String row, int from, int to) {
    int at = from + 1;
    at += at < to && (row.charAt(at) == '-' || row.charAt(at) == '+') ? 1 : 0;
    boolean isValid = at < to && (row.charAt(from) == 'e' || row.charAt(from) == 'E');
    for (; isValid && at < to; at++) {
      isValid = row.charAt(at) >= '0' && row.charAt(at) <= '9';
    }
    return isValid;
  }

  /** The correctly rounded quotient; NaN if it is too near to the middle between two doubles. */
  private static double divide(long digits, double power) {
    double rounded = (double) digits;
    double quotient = rounded / power;
    if (digits < EXACT_LIMIT) {
      return quotient;
    }
    // The fused operation gives the exact remainder of the division.
    double rest = (Math.fma(-quotient, power, rounded) + (digits - (long) rounded)) / power;
    double corrected = quotient + rest * (1 + MARGIN);
    return corrected == quotient + rest * (1 - MARGIN) ? corrected : Double.NaN;
  }
}
