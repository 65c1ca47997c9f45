package io.quorate.replication.data;

import io.quorate.core.argument.Text;
import java.util.List;
import java.util.OptionalDouble;

/** A row of a table with named columns. Immutable. */
public final class CsvRow {
  private final CsvColumns columns;
  private final List<String> cells;
  private final CsvDialect dialect;

  CsvRow(CsvColumns columns, List<String> cells, CsvDialect dialect) {
    this.dialect = dialect;
    this.columns = columns;
    this.cells = cells;
  }

  /**
   * The text in {@code column}, without blanks after the separator; may be empty. The name may
   * differ in letter case from that in the file, if only one column matches.
   *
   * @throws IllegalArgumentException if the file has no such column
   */
  public String text(String column) {
    return cells.get(columns.indexOf(column));
  }

  /**
   * The number in {@code column}, with a decimal point or comma. A number such as {@code 1,234} is
   * refused unless other numbers at the beginning of the file have a decimal comma. In a file with
   * semicolons, {@code 1.234} likewise needs other numbers with a decimal point.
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
                        + (text(column).isBlank() ? " is empty" : " is " + text(column).strip())
                        + ": read it with optionalNumber if that is allowed"));
  }

  /**
   * The number in {@code column}; empty if the cell is empty, or has a text such as {@code NA} or
   * {@code null}. Otherwise fails as {@link #number} does.
   */
  public OptionalDouble optionalNumber(String column) {
    String cell = text(column);
    double plain = dialect.hasDecimalPoints() ? PlainDecimalParser.parse(cell) : Double.NaN;
    if (!Double.isNaN(plain)) {
      return OptionalDouble.of(plain);
    }
    String text = dialect.normalize(cell);
    if (CsvDialect.isMissing(text)) {
      return OptionalDouble.empty();
    }
    if (!CsvDialect.isNumber(text)) {
      throw new IllegalArgumentException(
          "column " + column + " must be a number, was " + Text.quote(text));
    }
    return OptionalDouble.of(Double.parseDouble(text));
  }
}
