package io.quorate.replication.data;

import java.io.IOException;
import java.nio.file.Path;
import java.text.Normalizer;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.OptionalDouble;
import java.util.TreeMap;
import java.util.stream.IntStream;

/**
 * A CSV file in memory, for programs that do not know its columns in advance. Immutable.
 *
 * <p>The file has any form that {@link ExampleFormat#csvByName(ExampleFormat.Parser)} reads, but
 * its header is optional. The first row is the header if it has a word above a column of numbers.
 * Words for a missing value, such as {@code NA}, do not count. If no column of numbers decides, the
 * first row is the header unless one of its cells occurs again in its column. The table omits empty
 * columns, and the row and column numbers that pandas writes.
 *
 * @since 0.5.0
 */
public final class CsvTable {
  /**
   * A row of the table.
   *
   * @param number the number of its last line in the file, from 1 on
   * @param cells one for each column, without quotes and surrounding blanks. They are in Unicode's
   *     form NFKC, so that equal texts have equal characters
   */
  public record Line(long number, List<String> cells) {
    public Line {
      cells = List.copyOf(cells);
    }

    /** The number of cells up to the last one with text. */
    private int width() {
      int width = cells.size();
      while (width > 0 && cells.get(width - 1).isEmpty()) {
        width--;
      }
      return width;
    }
  }

  private final Optional<Line> header;
  private final List<String> names;
  private final List<Line> rows;
  private final CsvNumbers numbers;

  private CsvTable(List<Line> lines, char separator) {
    List<String> first = lines.isEmpty() ? List.of() : lines.getFirst().cells();
    List<Line> others = lines.stream().skip(1).toList();
    boolean named = others.isEmpty() || isHeader(first, others);
    // The row 0,1 is too likely to be data.
    boolean numbered = first.size() > 2 && CsvDialect.isCount(first, 0);
    header = named ? lines.stream().findFirst() : Optional.empty();
    names =
        IntStream.range(0, first.size())
            .mapToObj(i -> named && !first.get(i).isEmpty() ? first.get(i) : String.valueOf(i + 1))
            .toList();
    rows = named || numbered ? others : lines;
    numbers = new CsvNumbers(rows.stream().map(Line::cells).toList(), separator);
  }

  /**
   * Reads {@code file} on the calling thread. An empty file gives a table without columns.
   *
   * @throws IOException if the file cannot be read, does not fit into the heap, or has rows of
   *     different widths; names the file, and the line if there is one
   */
  public static CsvTable read(Path file) throws IOException {
    List<Line> lines = new ArrayList<>();
    char[] separator = {','};
    try {
      WholeFileReader.read(
          file,
          new CsvLineFormat(),
          (line, number) -> {
            separator[0] = line.separator();
            lines.add(new Line(number, line.cells().stream().map(CsvTable::normalized).toList()));
          });
      lines.removeIf(line -> line.width() == 0);
      return new CsvTable(filledColumns(lines, width(file, lines)), separator[0]);
    } catch (OutOfMemoryError e) {
      lines.clear();
      throw new IOException(file + ": too large for the memory of this process", e);
    }
  }

  /**
   * Splits one row whose cells are separated by commas, and may be quoted.
   *
   * @throws IllegalArgumentException if its quotes do not match
   */
  public static List<String> cellsOf(String row) {
    return CsvCellSplitter.parse(row, ',');
  }

  /** The row with the names of the columns; empty if the file has none. */
  public Optional<Line> header() {
    return header;
  }

  /** The name of each column. A column without one has its number, from 1 on. */
  public List<String> names() {
    return names;
  }

  /** All rows below the header. */
  public List<Line> rows() {
    return rows;
  }

  /** Returns whether at least half of the filled cells of a column are numbers. Reads all rows. */
  public boolean hasNumbers(int column) {
    return hasNumbers(rows, column);
  }

  /**
   * The value of a cell, as for {@link CsvRow#number}; empty if the cell is not a number.
   *
   * @param column from 0 on
   * @throws IllegalArgumentException if the cell's mark may separate decimals or thousands
   */
  public OptionalDouble number(Line row, int column) {
    return numbers.parse(row.cells().get(column), column);
  }

  private static String normalized(String cell) {
    return Normalizer.normalize(cell, Normalizer.Form.NFKC).strip();
  }

  /** The most common width, which all lines must have. Empty cells at their ends do not count. */
  private static int width(Path file, List<Line> lines) throws IOException {
    TreeMap<Integer, Integer> counts = new TreeMap<>();
    lines.forEach(line -> counts.merge(line.width(), 1, Integer::sum));
    int width = 0;
    for (int other : counts.navigableKeySet()) {
      // Cells may be missing at the end of a line, but are never added: the larger width wins.
      width = counts.get(other) >= counts.getOrDefault(width, 0) ? other : width;
    }
    int named = lines.isEmpty() ? 0 : lines.getFirst().width();
    if (lines.stream().allMatch(line -> line.cells().size() >= named)) {
      // The last columns may have a name but no values.
      width = Math.max(width, named);
    }
    for (Line line : lines) {
      if (line.width() > width || line.cells().size() < width) {
        int found = line.width() > width ? line.width() : line.cells().size();
        throw new IOException(
            file + ": line " + line.number() + ": expected " + width + " cells, found " + found);
      }
    }
    return width;
  }

  private static List<Line> filledColumns(List<Line> lines, int width) {
    List<Integer> kept = IntStream.range(0, width).filter(i -> hasData(lines, i)).boxed().toList();
    return lines.stream()
        .map(line -> new Line(line.number(), kept.stream().map(line.cells()::get).toList()))
        .toList();
  }

  /** Returns whether a column has values, other than row numbers without a name. */
  private static boolean hasData(List<Line> lines, int column) {
    List<String> below = cellsIn(lines.subList(1, lines.size()), column);
    boolean counts =
        below.size() > 1
            && lines.getFirst().cells().get(column).isEmpty()
            && (CsvDialect.isCount(below, 0) || CsvDialect.isCount(below, 1));
    return below.isEmpty() || !(counts || below.stream().allMatch(String::isEmpty));
  }

  private static boolean isHeader(List<String> first, List<Line> others) {
    // A word such as NA may be either a missing value or a name, so its column proves nothing.
    List<Integer> numeric =
        IntStream.range(0, first.size())
            .filter(i -> first.get(i).isEmpty() || !CsvDialect.isMissing(first.get(i)))
            .filter(i -> hasNumbers(others, i))
            .boxed()
            .toList();
    return numeric.isEmpty()
        ? IntStream.range(0, first.size()).noneMatch(i -> cellsIn(others, i).contains(first.get(i)))
        : numeric.stream()
            .map(first::get)
            .anyMatch(cell -> !cell.isEmpty() && !CsvNumbers.isNumberOrPercentage(cell));
  }

  private static boolean hasNumbers(List<Line> lines, int column) {
    List<String> filled = cellsIn(lines, column).stream().filter(cell -> !cell.isEmpty()).toList();
    return !filled.isEmpty()
        && 2 * filled.stream().filter(CsvNumbers::isNumberOrPercentage).count() >= filled.size();
  }

  private static List<String> cellsIn(List<Line> lines, int column) {
    return lines.stream().map(line -> line.cells().get(column)).toList();
  }
}
