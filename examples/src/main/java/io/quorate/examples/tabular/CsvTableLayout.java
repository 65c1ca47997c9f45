package io.quorate.examples.tabular;

import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.function.Predicate;
import java.util.stream.IntStream;

/**
 * The structure of a table: its header, its rows and the column to predict.
 *
 * @param header the names of the columns; their numbers if the file has no header
 * @param rows all lines except the header
 * @param labelAt the index of the column to predict
 */
record CsvTableLayout(CsvFile csv, List<String> header, List<CsvFile.Line> rows, int labelAt) {
  private static final Set<String> LABEL_NAMES = Set.of("label", "class", "target", "category");

  /** Detects the layout of {@code csv}; {@code label} names the column to predict, if given. */
  static CsvTableLayout of(CsvFile csv, Optional<String> label) {
    List<CsvFile.Line> lines = csv.lines();
    CsvFile.Line first = lines.get(0);
    List<CsvFile.Line> others = lines.subList(1, lines.size());
    boolean headed = others.isEmpty() || isHeader(first, others);
    List<CsvFile.Line> rows = headed || numbersColumns(first) ? others : lines;
    List<String> header =
        IntStream.range(0, first.cells().size())
            .mapToObj(i ->
                headed && !first.cells().get(i).isEmpty()
                    ? first.cells().get(i)
                    : String.valueOf(i + 1))
            .toList();
    int labelAt = label.isPresent() ? header.indexOf(label.get()) : labelAt(header, headed, rows);
    if (labelAt < 0) {
      throw new TableException(
          csv.file()
              + ": no column "
              + label.get()
              + " for labels; there are "
              + String.join(", ", header));
    }
    return new CsvTableLayout(csv, header, rows, labelAt);
  }

  /**
   * Returns whether the first line is a header: words above numbers or, if all cells are words,
   * words that do not occur again.
   */
  private static boolean isHeader(CsvFile.Line first, List<CsvFile.Line> others) {
    boolean numbers = false;
    for (int i = 0; i < first.cells().size(); i++) {
      if (hasNumbers(others, i)) {
        numbers = true;
        if (!NumberStyle.isNumber(first.cells().get(i)) && !first.cells().get(i).isEmpty()) {
          return true;
        }
      }
    }
    return !numbers
        && IntStream.range(0, first.cells().size())
            .noneMatch(i ->
                others.stream().anyMatch(line -> line.cells().get(i).equals(first.cells().get(i))));
  }

  /**
   * Returns whether the line is {@code 0,1,2,...}, as pandas names unnamed columns. Such columns
   * are still numbered from 1, as in a file without a header. The line {@code 0,1} is an example.
   */
  private static boolean numbersColumns(CsvFile.Line line) {
    List<String> cells = line.cells();
    return cells.size() > 2
        && IntStream.range(0, cells.size()).allMatch(i -> cells.get(i).equals(String.valueOf(i)));
  }

  /** Returns whether at least half of the values of column {@code i} are numbers. */
  private static boolean hasNumbers(List<CsvFile.Line> rows, int i) {
    long filled = count(rows, i, cell -> !cell.isEmpty());
    return filled > 0 && 2 * count(rows, i, NumberStyle::isNumber) >= filled;
  }

  private static long count(List<CsvFile.Line> rows, int i, Predicate<String> what) {
    return rows.stream().map(row -> row.cells().get(i)).filter(what).count();
  }

  /**
   * The column with a typical name for labels. Otherwise, among the columns with repeated words:
   * the first if that is the first column of the table, the only one, or the last if that is the
   * last column of the table.
   */
  private static int labelAt(List<String> header, boolean headed, List<CsvFile.Line> rows) {
    int last = header.size() - 1;
    List<Integer> named =
        IntStream.rangeClosed(0, last)
            .filter(i -> headed && LABEL_NAMES.contains(header.get(i).toLowerCase(Locale.ROOT)))
            .boxed()
            .toList();
    if (named.size() == 1) {
      return named.get(0);
    }
    List<Integer> words =
        IntStream.rangeClosed(0, last)
            .filter(i -> !hasNumbers(rows, i) && repeats(rows, i))
            .boxed()
            .toList();
    if (words.contains(0) || words.isEmpty()) {
      return 0;
    }
    return words.size() == 1 || !words.contains(last) ? words.get(0) : last;
  }

  private static boolean repeats(List<CsvFile.Line> rows, int i) {
    Set<String> values = new HashSet<>();
    rows.forEach(row -> values.add(row.cells().get(i)));
    return values.size() > 1 && 2 * values.size() <= rows.size();
  }

  String labelName() {
    return header.get(labelAt);
  }

  String label(CsvFile.Line line) {
    return line.cells().get(labelAt);
  }

  /** All cells except the label. */
  List<String> others(CsvFile.Line line) {
    List<String> cells = new ArrayList<>(line.cells());
    cells.remove(labelAt);
    return cells;
  }

  /**
   * The columns without the label, as found in the training rows.
   *
   * @throws TableException if the number format of a column is ambiguous
   */
  List<ColumnEncoding> columns(List<CsvFile.Line> learned) {
    Map<Integer, NumberStyle> styles = styles();
    List<ColumnEncoding> columns = new ArrayList<>();
    for (int i = 0; i < header.size(); i++) {
      int at = i;
      if (i == labelAt) {
        continue;
      }
      NumberStyle style = styles.get(i);
      columns.add(
          style != null
              ? ColumnEncoding.ofNumbers(header.get(i), style)
              : texts(at, learned.stream().map(line -> line.cells().get(at)).toList()));
    }
    return columns;
  }

  private ColumnEncoding texts(int i, List<String> cells) {
    long wordless =
        cells.stream().filter(cell -> cell.chars().noneMatch(Character::isLetter)).count();
    if (2 * wordless > cells.size()) {
      throw new TableException(
          csv.file()
              + ": line "
              + rows.get(0).number()
              + ": column "
              + header.get(i)
              + " has neither numbers nor text: \""
              + rows.get(0).cells().get(i)
              + "\"; write numbers, or leave the column out");
    }
    return ColumnEncoding.ofTexts(header.get(i), cells);
  }

  /** The number format of each column; an ambiguous column uses that of the others. */
  private Map<Integer, NumberStyle> styles() {
    Map<Integer, NumberStyle> styles = new HashMap<>();
    List<Integer> open = new ArrayList<>();
    Set<NumberStyle> known = new HashSet<>();
    for (int i = 0; i < header.size(); i++) {
      int at = i;
      if (i == labelAt || !hasNumbers(rows, i)) {
        continue;
      }
      List<String> cells = rows.stream().map(row -> row.cells().get(at)).toList();
      NumberStyle one = style(i, cells, NumberStyle.POINT);
      if (one == style(i, cells, NumberStyle.COMMA)) {
        known.add(one);
      } else {
        open.add(i);
      }
      styles.put(i, one);
    }
    open.forEach(i -> styles.put(i, usual(i, known)));
    return styles;
  }

  private NumberStyle style(int i, List<String> cells, NumberStyle usual) {
    try {
      return NumberStyle.of(cells, usual);
    } catch (IllegalArgumentException e) {
      throw new TableException(
          csv.file() + ": column " + header.get(i) + " " + e.getMessage() + ": use one format");
    }
  }

  private NumberStyle usual(int i, Set<NumberStyle> known) {
    if (known.size() == 1) {
      return known.iterator().next();
    }
    for (CsvFile.Line row : rows) {
      String cell = row.cells().get(i);
      // A comma in a comma-separated file was quoted, so it separates thousands; a point then marks
      // decimals.
      boolean clear = ",\t".indexOf(csv.separator()) >= 0 || !NumberStyle.isAmbiguous(cell);
      if (!clear) {
        throw new TableException(
            csv.file()
                + ": line "
                + row.number()
                + ": column "
                + header.get(i)
                + ": "
                + cell
                + " may have thousands or three decimals: omit the separator, or use another number"
                + " of decimals");
      }
    }
    return NumberStyle.POINT;
  }
}
