package io.quorate.replication.data;

import java.util.List;
import java.util.Map;
import java.util.OptionalDouble;
import java.util.regex.Pattern;

/** A row of a table with named columns. Immutable. */
public final class CsvRow {
  private static final Pattern NUMBER =
      Pattern.compile("[+-]?(\\d+\\.?\\d*|\\.\\d+)([eE][+-]?\\d+)?");

  private final Map<String, Integer> columns;
  private final List<String> cells;

  CsvRow(Map<String, Integer> columns, List<String> cells) {
    this.columns = columns;
    this.cells = cells;
  }

  /**
   * The text in {@code column}; may be empty.
   *
   * @throws IllegalArgumentException if the file has no such column
   */
  public String text(String column) {
    Integer at = columns.get(column);
    if (at == null) {
      throw new IllegalArgumentException(
          "there is no column " + column + ", only " + columns.keySet() + otherSeparator());
    }
    return cells.get(at);
  }

  /** A hint if the only column name looks like a row with another separator. */
  private String otherSeparator() {
    String first = String.join("", columns.keySet());
    for (char other : new char[] {';', '\t', ',', '|'}) {
      if (columns.size() == 1 && first.indexOf(other) >= 0) {
        return ": its cells seem to be separated by "
            + (other == '\t' ? "tabs" : "'" + other + "'");
      }
    }
    return "";
  }

  /**
   * The number in {@code column}, with a decimal point if it has decimals.
   *
   * @throws IllegalArgumentException if the cell is empty or not a number, or the file has no such
   *     column
   */
  public double number(String column) {
    return optionalNumber(column)
        .orElseThrow(
            () ->
                new IllegalArgumentException(
                    "column "
                        + column
                        + " is empty: read it with optionalNumber if that is allowed"));
  }

  /**
   * The number in {@code column}; empty if the cell is empty. Otherwise fails as {@link #number}
   * does.
   */
  public OptionalDouble optionalNumber(String column) {
    String text = text(column).strip();
    if (text.isEmpty()) {
      return OptionalDouble.empty();
    }
    if (!NUMBER.matcher(text).matches()) {
      throw new IllegalArgumentException(
          "column " + column + " must be a number, was \"" + text + "\"");
    }
    return OptionalDouble.of(Double.parseDouble(text));
  }
}
