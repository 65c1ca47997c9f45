package io.quorate.replication.data;

import java.util.stream.DoubleStream;

/** Reads the usual cells of a table of numbers without a regular expression. */
final class PlainDecimalParser {
  /** A double holds every integer of so many digits exactly. */
  private static final int EXACT_DIGITS = 15;

  private static final double[] POWERS =
      DoubleStream.iterate(1, power -> 10 * power).limit(EXACT_DIGITS + 1).toArray();

  private PlainDecimalParser() {}

  /** The value of a cell that has only a minus, digits and a decimal point; otherwise NaN. */
  static double parse(String cell) {
    int first = cell.startsWith("-") ? 1 : 0;
    int point = -1;
    long digits = 0;
    for (int i = first; i < cell.length(); i++) {
      char next = cell.charAt(i);
      if (next >= '0' && next <= '9') {
        digits = 10 * digits + next - '0';
      } else if (next == '.' && point < 0) {
        point = i;
      } else {
        return Double.NaN;
      }
    }
    int count = cell.length() - first - (point < 0 ? 0 : 1);
    if (count == 0) {
      return Double.NaN;
    } else if (count > EXACT_DIGITS) {
      return Double.parseDouble(cell);
    }
    // Both numbers are exact, so their quotient is rounded correctly.
    double value = digits / POWERS[point < 0 ? 0 : cell.length() - 1 - point];
    return first == 1 ? -value : value;
  }
}
