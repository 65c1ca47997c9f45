package io.quorate.replication.data;

import io.quorate.core.argument.Text;
import java.util.OptionalDouble;

/** A row of a table with named columns. Immutable. */
public final class CsvRow {
  private final CsvColumns columns;
  private final CsvCells cells;
  private final CsvDialect dialect;

  CsvRow(CsvColumns columns, CsvCells cells, CsvDialect dialect) {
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
    return cells.text(columns.indexOf(column));
  }

  /**
   * The number in {@code column}, with a decimal point or comma, and perhaps with separators for
   * thousands. A percentage is a fraction: {@code 12%} is 0.12.
   *
   * <p>The mark in {@code 1,234} may separate decimals or thousands. The other numbers in the first
   * 64 KiB of the file decide, and those of the same column take precedence. Other columns prove
   * thousands only if this column also has whole numbers from 10 to 999. Without evidence, the
   * number is refused. So is {@code 1.234} in a file with semicolons.
   *
   * @throws IllegalArgumentException if the cell is empty or not a number, or the file has no such
   *     column
   */
  public double number(String column) {
    double plain = plainNumber(column);
    if (!Double.isNaN(plain)) {
      return plain;
    }
    return otherNumber(column)
        .orElseThrow(() ->
            new IllegalArgumentException(
                "column "
                    + column
                    + (text(column).isBlank() ? " is empty" : " is " + text(column).strip())
                    + ": read it with optionalNumber if that is allowed"));
  }

  /**
   * The number in {@code column}; empty if the cell is empty, or has a text such as {@code NA} or
   * {@code null}. Otherwise fails as {@link #number} does.
   *
   * <p>The texts of a missing value include {@code NA}, {@code N/A}, {@code NaN}, {@code null} and
   * {@code None}.
   */
  public OptionalDouble optionalNumber(String column) {
    double plain = plainNumber(column);
    return Double.isNaN(plain) ? otherNumber(column) : OptionalDouble.of(plain);
  }

  /** NaN unless the cell has the usual form, and its mark is unambiguous. */
  private double plainNumber(String column) {
    int index = columns.indexOf(column);
    return dialect.numbers().hasDecimalPoints(index) ? cells.plainNumber(index) : Double.NaN;
  }

  private OptionalDouble otherNumber(String column) {
    String text = CsvNumbers.bare(text(column));
    OptionalDouble number = dialect.numbers().parse(text, columns.indexOf(column));
    if (number.isEmpty() && !CsvDialect.isMissing(text)) {
      throw new IllegalArgumentException(
          "column " + column + " must be a number, was " + Text.quote(text));
    }
    return number;
  }
}
