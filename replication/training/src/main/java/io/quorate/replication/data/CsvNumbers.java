package io.quorate.replication.data;

import java.util.Arrays;
import java.util.List;
import java.util.OptionalDouble;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * The notation of the numbers in a CSV file. Immutable.
 *
 * <p>The mark in {@code 1,234} or {@code 1.234} separates either decimals or thousands. The other
 * numbers of the column decide or, if none of them shows its decimal mark, those of the other
 * columns. Without such evidence a point separates decimals, except between semicolons.
 *
 * <p>Columns may differ in their notation, so other columns prove thousands only for a column that
 * also has whole numbers such as {@code 980}. A column with three decimals in each cell has none,
 * apart from placeholders such as 0 and -1.
 */
final class CsvNumbers {
  private static final int POINT = 1;
  private static final int COMMA = 2;

  private static final Pattern PLAIN =
      Pattern.compile("[+-]?(\\d++([.,]\\d*+)?|[.,]\\d++)([eE][+-]?\\d++)?");

  /** A number with thousands; the group is their separator. */
  private static final Pattern GROUPED =
      Pattern.compile(
          "[+-]?[1-9]\\d{0,2}([.,' \u2019\u00a0\u2009\u202f])\\d{3}(?:\\1\\d{3}){0,20}"
              + "(?!\\1)(?:[.,]\\d*+)?");

  private static final Pattern AMBIGUOUS = Pattern.compile("[+-]?[1-9]\\d{0,2}[.,]\\d{3}");
  private static final Pattern TENS_OR_HUNDREDS = Pattern.compile("[1-9]\\d{1,2}");
  private static final Pattern IP_ADDRESS = Pattern.compile("\\d{1,3}(\\.\\d{3}){3}");
  private static final Pattern PERCENT = Pattern.compile("[ \u00a0\u202f]?%$");

  private final char separator;

  /** The decimal marks that the numbers of each column show, as bits. */
  private final int[] columnMarks;

  /** The decimal marks that occur in any column. An id such as {@code 12.345.678} has none. */
  private final int fileMarks;

  /** The decimal marks that follow from the thousands of any column, as in {@code 3.645.000}. */
  private final int impliedMarks;

  /** Whether a column has a whole number from 10 to 999; known only if it shows no mark. */
  private final boolean[] hasWholeNumbers;

  CsvNumbers(List<List<String>> rows, char separator) {
    this.separator = separator;
    columnMarks = new int[rows.stream().mapToInt(List::size).max().orElse(0)];
    hasWholeNumbers = new boolean[columnMarks.length];
    int all = 0;
    // The first row may number the columns.
    boolean isFirst = true;
    for (List<String> row : rows) {
      for (int i = 0; i < row.size(); i++) {
        String cell = row.get(i);
        boolean knowsPoint = (columnMarks[i] & all & POINT) != 0;
        if (cell.indexOf(',') >= 0 || (!knowsPoint && cell.indexOf('.') >= 0)) {
          int mark = decimalMarkOf(withoutPercent(cell));
          columnMarks[i] |= mark;
          all |= cell.indexOf(mark == POINT ? '.' : ',') >= 0 ? mark : 0;
        } else if (columnMarks[i] == 0 && !hasWholeNumbers[i] && !isFirst) {
          hasWholeNumbers[i] = TENS_OR_HUNDREDS.matcher(bare(cell)).matches();
        }
      }
      isFirst = false;
    }
    fileMarks = all;
    impliedMarks = Arrays.stream(columnMarks).reduce(0, (one, other) -> one | other);
  }

  /** Returns 0 unless {@code text} is a number that shows its notation. */
  private static int decimalMarkOf(String text) {
    String number = ungrouped(text);
    if (!PLAIN.matcher(number).matches()
        || AMBIGUOUS.matcher(number).matches()
        || IP_ADDRESS.matcher(text).matches()) {
      return 0;
    } else if (number.indexOf('.') >= 0 || number.indexOf(',') >= 0) {
      return number.indexOf('.') >= 0 ? POINT : COMMA;
    }
    // The only marks of this number separate thousands.
    return text.indexOf('.') >= 0 ? COMMA : POINT;
  }

  /** Returns whether {@code cell} is a number in any notation, other than a percentage. */
  static boolean isNumber(String cell) {
    return PLAIN.matcher(ungrouped(bare(cell))).matches();
  }

  static boolean isNumberOrPercentage(String cell) {
    return !Double.isNaN(PlainDecimalParser.parse(cell, 0, cell.length()))
        || isNumber(withoutPercent(cell));
  }

  /** The cell without blanks around it, and without quotes that followed a blank. */
  static String bare(String cell) {
    String text = cell.strip();
    boolean quoted = text.length() > 1 && text.startsWith("\"") && text.endsWith("\"");
    return quoted ? text.substring(1, text.length() - 1).strip() : text;
  }

  private static String withoutPercent(String cell) {
    String text = bare(cell);
    return text.endsWith("%") ? PERCENT.matcher(text).replaceFirst("") : text;
  }

  /** Removes the separators that can only be those of thousands, and replaces a long minus. */
  private static String ungrouped(String text) {
    String signed = text.replace('\u2212', '-');
    Matcher grouped = GROUPED.matcher(signed);
    return grouped.matches() && !PLAIN.matcher(signed).matches()
        ? signed.replace(grouped.group(1), "")
        : signed;
  }

  private int ownMarks(int column) {
    return column < columnMarks.length ? columnMarks[column] : 0;
  }

  private int marks(int column) {
    if (ownMarks(column) != 0) {
      return ownMarks(column);
    }
    return fileMarks == 0 && hasWholeNumbers(column) ? impliedMarks : fileMarks;
  }

  private boolean hasWholeNumbers(int column) {
    return column < hasWholeNumbers.length && hasWholeNumbers[column];
  }

  /** Returns whether {@code 1.234} has three decimals in {@code column}. */
  boolean hasDecimalPoints(int column) {
    return (marks(column) & POINT) != 0 || (marks(column) == 0 && separator != ';');
  }

  /**
   * A number in Java's notation; any other cell without the blanks around it.
   *
   * @throws IllegalArgumentException if the mark may separate decimals or thousands
   */
  String normalize(String cell, int column) {
    String text = bare(cell);
    if (hasDecimalPoints(column) && needsNoChange(text)) {
      return text;
    }
    String number = ungrouped(text);
    if (AMBIGUOUS.matcher(number).matches() && hasThousands(number, column)) {
      return number.replace(",", "").replace(".", "");
    }
    return PLAIN.matcher(number).matches() ? number.replace(',', '.') : text;
  }

  /** Spares the usual cells the regular expressions. Commas, blanks and apostrophes are low. */
  private static boolean needsNoChange(String text) {
    for (int i = 0; i < text.length(); i++) {
      if (text.charAt(i) <= ',' || text.charAt(i) > 'z') {
        return false;
      }
    }
    return text.indexOf('.') == text.lastIndexOf('.');
  }

  private boolean hasThousands(String ambiguous, int column) {
    boolean comma = ambiguous.indexOf(',') >= 0;
    if (comma ? marks(column) == COMMA : hasDecimalPoints(column)) {
      return false;
    }
    // Between commas, another column's "1,2" may well be a list.
    boolean usesOthers = (comma || separator != ',') && hasWholeNumbers(column);
    int evidence = usesOthers ? marks(column) : ownMarks(column);
    if (evidence == (comma ? POINT : COMMA)) {
      return true;
    }
    throw new IllegalArgumentException(
        "the mark in \""
            + ambiguous
            + "\" may separate decimals or thousands: save the file with commas between the"
            + " cells, with decimal points, and without marks for thousands");
  }

  /**
   * The value of a number, or the fraction of a percentage; empty for any other cell. Fails as
   * {@link #normalize} does.
   */
  OptionalDouble parse(String cell, int column) {
    double plain = PlainDecimalParser.parse(cell, 0, cell.length());
    if (!Double.isNaN(plain) && hasDecimalPoints(column)) {
      return OptionalDouble.of(plain);
    }
    String number = normalize(withoutPercent(cell), column);
    return PLAIN.matcher(number).matches()
        ? OptionalDouble.of(Double.parseDouble(number) / (bare(cell).endsWith("%") ? 100 : 1))
        : OptionalDouble.empty();
  }
}
