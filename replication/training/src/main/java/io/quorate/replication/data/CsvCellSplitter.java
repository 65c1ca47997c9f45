package io.quorate.replication.data;

import java.util.ArrayList;
import java.util.List;

/** Splits a row of CSV into cells. */
final class CsvCellSplitter {
  /**
   * Limit for the cells of a row: a line with more is not a row of a table, and would need much
   * memory.
   */
  private static final int MAX_CELLS = 1 << 20;

  private CsvCellSplitter() {}

  static List<String> parse(String row, char separator) {
    return parse(row, separator, false);
  }

  /** With {@code skipsBlanks}, blanks after a separator are no part of the cell. */
  static List<String> parse(String row, char separator, boolean skipsBlanks) {
    List<String> cells = new ArrayList<>();
    int at = 0;
    while (true) {
      while (skipsBlanks && at > 0 && separator != ' ' && row.startsWith(" ", at)) {
        at++;
      }
      int end;
      if (at < row.length() && row.charAt(at) == '"') {
        end = closing(row, at + 1);
        cells.add(row.substring(at + 1, end).replace("\"\"", "\""));
        end++;
        if (end < row.length() && row.charAt(end) != separator) {
          throw new IllegalArgumentException(
              "a quote inside an unquoted cell, after " + cells.get(cells.size() - 1));
        }
      } else {
        end = row.indexOf(separator, at);
        end = end < 0 ? row.length() : end;
        String cell = row.substring(at, end);
        if (isCutQuote(cell)) {
          throw new IllegalArgumentException("a space before an opening quote: " + cell);
        }
        cells.add(cell);
      }
      if (cells.size() == MAX_CELLS) {
        throw new IllegalArgumentException("more than " + MAX_CELLS + " cells");
      }
      if (end >= row.length()) {
        return cells;
      }
      at = end + 1;
    }
  }

  /**
   * Returns whether the cell was ended by a separator within quotes, since a space precedes the
   * quotes.
   */
  private static boolean isCutQuote(String cell) {
    if (cell.isEmpty() || cell.charAt(0) != ' ') {
      return false;
    }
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
