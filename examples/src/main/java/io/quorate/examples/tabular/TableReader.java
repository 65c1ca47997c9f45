package io.quorate.examples.tabular;

import io.quorate.replication.data.CsvTable;
import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Collections;
import java.util.HashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Optional;
import java.util.SortedMap;
import java.util.TreeMap;

/**
 * Makes a {@link Table} of a {@link CsvTable}: chooses the column with the labels, encodes the
 * others, and holds out a fifth of the rows.
 */
public final class TableReader {
  private static final int MAX_LABELS = 10_000;
  private static final int FIFTH = 5;

  private final Path file;
  private final CsvTable csv;
  private final List<CsvTable.Line> rows;
  private final int labelAt;

  private TableReader(Path file, CsvTable csv, Optional<String> label) {
    this.file = file;
    this.csv = csv;
    this.rows = csv.rows();
    if (csv.names().isEmpty()) {
      throw new TableException(file + ": line 1: empty: expected a table");
    }
    if (csv.names().size() < 2) {
      throw at(
          csv.header().orElseGet(rows::getFirst),
          "expected a label and at least one number or text, separated by commas, semicolons or"
              + " tabs");
    }
    this.labelAt = label.isPresent() ? csv.names().indexOf(label.get()) : LabelColumn.of(csv);
    if (labelAt < 0) {
      throw new TableException(
          file + ": no column " + label.get() + " for labels; there are "
              + String.join(", ", csv.names()));
    }
  }

  /**
   * Reads {@code file}.
   *
   * @throws TableException if it cannot be read or is no such table; names the line, if there is
   *     one
   */
  public static Table read(Path file) {
    return read(file, Optional.empty());
  }

  /** As {@link #read(Path)}; the column called {@code label} has the labels, if one is given. */
  public static Table read(Path file, Optional<String> label) {
    try {
      return new TableReader(file, CsvTable.read(file), label).table();
    } catch (IOException e) {
      throw new TableException(e.getMessage());
    }
  }

  private Table table() {
    if (rows.size() < FIFTH) {
      throw new TableException(file + ": needs at least 5 rows, has " + rows.size());
    }
    List<String> labels = labels();
    boolean sorted = isSorted(labels);
    List<CsvTable.Line> learned = new ArrayList<>();
    List<CsvTable.Line> heldOut = new ArrayList<>();
    int last = (int) (rows.size() * 4L / FIFTH);
    for (int i = 0; i < rows.size(); i++) {
      boolean held = sorted ? i % FIFTH == FIFTH - 1 : i >= last;
      (held ? heldOut : learned).add(rows.get(i));
    }
    List<ColumnEncoding> columns = new ArrayList<>();
    for (int i = 0; i < csv.names().size(); i++) {
      if (i != labelAt) {
        columns.add(csv.hasNumbers(i) ? numbers(i) : texts(i, learned));
      }
    }
    Scaling scaling = Scaling.of(learned.stream().map(line -> unscaled(columns, line)).toList());
    return new Table(
        labelName(),
        columns,
        labels,
        scaling,
        learned.stream().map(line -> row(line, columns, labels, scaling)).toList(),
        heldOut.stream().map(line -> row(line, columns, labels, scaling)).toList());
  }

  /** Refuses rows that lack a number; says how many there are. */
  private ColumnEncoding numbers(int i) {
    ColumnEncoding column = ColumnEncoding.ofNumbers(csv.names().get(i));
    List<CsvTable.Line> without =
        rows.stream().filter(row -> column.lacks(row.cells().get(i))).toList();
    if (!without.isEmpty()) {
      throw at(
          without.getFirst(),
          column.notANumber(without.getFirst().cells().get(i)).getMessage() + ", as in "
              + without.size() + " of " + rows.size()
              + " rows: write numbers there, or leave out the rows or the column");
    }
    return column;
  }

  /** Refuses a column such as one of dates, whose cells mostly have no letter. */
  private ColumnEncoding texts(int i, List<CsvTable.Line> learned) {
    List<String> cells = learned.stream().map(line -> line.cells().get(i)).toList();
    long wordless =
        cells.stream().filter(cell -> cell.chars().noneMatch(Character::isLetter)).count();
    if (2 * wordless > cells.size()) {
      throw at(
          rows.getFirst(),
          "column " + csv.names().get(i) + " has neither numbers nor text: \""
              + rows.getFirst().cells().get(i) + "\"; write numbers, or leave the column out");
    }
    return ColumnEncoding.ofTexts(csv.names().get(i), cells);
  }

  private String labelName() {
    return csv.names().get(labelAt);
  }

  private String labelOf(CsvTable.Line line) {
    return line.cells().get(labelAt);
  }

  private List<String> labels() {
    TreeMap<String, Integer> known = new TreeMap<>();
    for (CsvTable.Line row : rows) {
      String label = labelOf(row);
      if (label.isEmpty()) {
        throw at(row, "no label in column " + labelName());
      }
      known.merge(label, 1, Integer::sum);
    }
    if (known.size() < 2 || known.size() > MAX_LABELS) {
      throw new TableException(
          file + ": needs 2 to " + MAX_LABELS + " labels in column " + labelName() + ", has "
              + known.size());
    }
    requireAlike(known);
    return List.copyOf(known.keySet());
  }

  /**
   * Refuses what was probably not meant as a label: one that a frequent one was mistyped for, and a
   * line of sums at the end.
   */
  private void requireAlike(SortedMap<String, Integer> known) {
    Map<String, String> plain = new HashMap<>();
    for (String label : known.keySet()) {
      String other = plain.put(label.toLowerCase(Locale.ROOT).replaceAll("[ ._-]+", ""), label);
      if (other != null && isRare(known.get(label), known.get(other))) {
        String rare = known.get(label) < known.get(other) ? label : other;
        throw at(
            rows.stream().filter(row -> labelOf(row).equals(rare)).findFirst().orElseThrow(),
            "\"" + label + "\" and \"" + other + "\" are different labels: spell them the same");
      }
    }
    CsvTable.Line last = rows.get(rows.size() - 1);
    String label = labelOf(last);
    if (known.size() > 2
        && known.get(label) == 1
        && known.entrySet().stream().allMatch(e -> e.getKey().equals(label) || e.getValue() > 3)) {
      throw at(last, "the last line alone has the label \"" + label + "\": leave out sums");
    }
  }

  private static boolean isRare(int one, int other) {
    return 10 * Math.min(one, other) < Math.max(one, other);
  }

  /**
   * Returns whether rows of one label stand together: then the last ones are no sample of all.
   * Among rows in any order, a row's label differs from the one before as often as two labels drawn
   * from all.
   */
  private boolean isSorted(List<String> labels) {
    Map<String, Integer> counts = new HashMap<>();
    int changes = 0;
    for (int i = 0; i < rows.size(); i++) {
      String label = labelOf(rows.get(i));
      counts.merge(label, 1, Integer::sum);
      changes += i > 0 && !label.equals(labelOf(rows.get(i - 1))) ? 1 : 0;
    }
    double same =
        counts.values().stream()
            .mapToDouble(count -> Math.pow((double) count / rows.size(), 2))
            .sum();
    return rows.size() > 2 * labels.size() && changes < (1 - same) * rows.size() / 2;
  }

  private float[] unscaled(List<ColumnEncoding> columns, CsvTable.Line line) {
    try {
      return Table.unscaled(columns, inputs(columns, line));
    } catch (IllegalArgumentException e) {
      throw at(line, e.getMessage());
    }
  }

  /** The cells except the label, with their numbers in Java's notation. */
  private List<String> inputs(List<ColumnEncoding> columns, CsvTable.Line line) {
    List<String> cells = new ArrayList<>();
    for (int i = 0; i < line.cells().size(); i++) {
      if (i != labelAt) {
        ColumnEncoding column = columns.get(cells.size());
        cells.add(column.isText() ? line.cells().get(i) : number(column, line, i));
      }
    }
    return cells;
  }

  private String number(ColumnEncoding column, CsvTable.Line line, int i) {
    double value = csv.number(line, i).orElseThrow(() -> column.notANumber(line.cells().get(i)));
    return value == (long) value ? Long.toString((long) value) : Double.toString(value);
  }

  /** Computes the features first, which names a line with a bad number. */
  private Row row(
      CsvTable.Line line, List<ColumnEncoding> columns, List<String> labels, Scaling scaling) {
    float[] features = scaling.apply(unscaled(columns, line));
    return new Row(
        String.join(",", inputs(columns, line).stream().map(TableReader::quoted).toList()),
        Collections.binarySearch(labels, labelOf(line)),
        features);
  }

  private static String quoted(String cell) {
    return cell.indexOf(',') < 0 && cell.indexOf('"') < 0 && cell.indexOf('\n') < 0
        ? cell
        : '"' + cell.replace("\"", "\"\"") + '"';
  }

  private TableException at(CsvTable.Line line, String problem) {
    return new TableException(file + ": line " + line.number() + ": " + problem);
  }
}
