package io.quorate.replication.data;

import java.util.Arrays;
import java.util.List;

/** Splits a row of CSV into cells. */
final class CsvCellSplitter {
  /**
   * Limit for the cells of a row: a line with more is not a row of a table, and would need much
   * memory.
   */
  private static final int MAX_CELLS = 1 << 20;

  private static final int USUAL_CELLS = 16;

  private CsvCellSplitter() {}

  static List<String> parse(String row, char separator) {
    return split(row, separator, false, USUAL_CELLS).texts();
  }

  /**
   * Finds the cells of {@code row}.
   *
   * @param skipsBlanks whether blanks after a separator are no part of the cell
   * @param expected the likely number of cells; at least 1
   */
  static CsvCells split(String row, char separator, boolean skipsBlanks, int expected) {
    int[] bounds = new int[2 * expected];
    int length = row.length();
    int count = 0;
    int at = 0;
    while (true) {
      while (skipsBlanks && at > 0 && separator != ' ' && at < length && row.charAt(at) == ' ') {
        at++;
      }
      if (2 * count == bounds.length) {
        bounds = Arrays.copyOf(bounds, 2 * bounds.length);
      }
      char first = at < length ? row.charAt(at) : 0;
      int end;
      if (first == '"') {
        end = closing(row, at + 1);
        bounds[2 * count] = at + 1;
        bounds[2 * count + 1] = ~end;
        end++;
        if (end < length && row.charAt(end) != separator) {
          String cell = new CsvCells(row, bounds, count + 1).text(count);
          throw new IllegalArgumentException("a quote inside an unquoted cell, after " + cell);
        }
      } else {
        end = row.indexOf(separator, at);
        end = end < 0 ? length : end;
        if (first == ' ' && isCutQuote(row.substring(at, end))) {
          throw new IllegalArgumentException(
              "a space before an opening quote: " + row.substring(at, end));
        }
        bounds[2 * count] = at;
        bounds[2 * count + 1] = end;
      }
      if (++count == MAX_CELLS) {
        throw new IllegalArgumentException("more than " + MAX_CELLS + " cells");
      }
      if (end >= length) {
        return new CsvCells(row, bounds, count);
      }
      at = end + 1;
    }
  }

  /**
   * Returns whether the cell was ended by a separator within quotes, since a space precedes the
   * quotes.
   */
  private static boolean isCutQuote(String cell) {
    String text = cell.strip();
    return text.startsWith("\"") && (text.length() == 1 || !text.endsWith("\""));
  }

  /** The position of the closing quote of a cell that begins at {@code at}. */
  private static int closing(String row, int at) {
    int end = row.indexOf('"', at);
    while (end >= 0 && end + 1 < row.length() && row.charAt(end + 1) == '"') {
      end = row.indexOf('"', end + 2);
    }
    if (end < 0) {
      throw new IllegalArgumentException("a quote is never closed");
    }
    return end;
  }
}
