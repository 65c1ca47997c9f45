package io.quorate.examples.tabular;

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
 * Reads a {@link Table} from a {@link CsvFile}: finds out whether there is a header, which column
 * has the labels and what the others are.
 */
public final class TableReader {
  private static final int MAX_LABELS = 10_000;
  private static final int FIFTH = 5;

  private final Path file;
  private final List<CsvFile.Line> rows;
  private final CsvTableLayout layout;

  private TableReader(CsvFile csv, Optional<String> label) {
    this.file = csv.file();
    this.layout = CsvTableLayout.of(csv, label);
    this.rows = layout.rows();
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
    CsvFile csv = CsvFile.read(file);
    if (csv.lines().isEmpty()) {
      throw new TableException(file + ": line 1: empty: expected a table");
    }
    if (csv.lines().get(0).cells().size() < 2) {
      throw new TableException(
          file + ": line " + csv.lines().get(0).number()
              + ": expected a label and at least one number or text, separated by commas,"
              + " semicolons or tabs");
    }
    return new TableReader(csv, label).table();
  }

  private Table table() {
    if (rows.size() < FIFTH) {
      throw new TableException(file + ": needs at least 5 rows, has " + rows.size());
    }
    List<String> labels = labels();
    boolean sorted = isSorted(labels);
    List<CsvFile.Line> learned = new ArrayList<>();
    List<CsvFile.Line> heldOut = new ArrayList<>();
    int last = (int) (rows.size() * 4L / FIFTH);
    for (int i = 0; i < rows.size(); i++) {
      boolean held = sorted ? i % FIFTH == FIFTH - 1 : i >= last;
      (held ? heldOut : learned).add(rows.get(i));
    }
    List<ColumnEncoding> columns = layout.columns(learned);
    requireNumbers(columns);
    Scaling scaling = Scaling.of(learned.stream().map(line -> unscaled(columns, line)).toList());
    return new Table(
        layout.labelName(),
        columns,
        labels,
        scaling,
        learned.stream().map(line -> row(line, columns, labels, scaling)).toList(),
        heldOut.stream().map(line -> row(line, columns, labels, scaling)).toList());
  }

  /** Refuses rows that lack a number; says how many there are. */
  private void requireNumbers(List<ColumnEncoding> columns) {
    for (int i = 0; i < columns.size(); i++) {
      int at = i;
      List<CsvFile.Line> without =
          rows.stream().filter(row -> columns.get(at).lacks(layout.others(row).get(at))).toList();
      if (!without.isEmpty()) {
        throw at(
            without.get(0),
            "column " + columns.get(i).name() + " must have a finite number, was \""
                + layout.others(without.get(0)).get(i) + "\", as in " + without.size() + " of "
                + rows.size() + " rows: write numbers there, or leave out the rows or the column");
      }
    }
  }

  private List<String> labels() {
    TreeMap<String, Integer> known = new TreeMap<>();
    for (CsvFile.Line row : rows) {
      String label = layout.label(row);
      if (label.isEmpty()) {
        throw at(row, "no label in column " + layout.labelName());
      }
      known.merge(label, 1, Integer::sum);
    }
    if (known.size() < 2 || known.size() > MAX_LABELS) {
      throw new TableException(
          file + ": needs 2 to " + MAX_LABELS + " labels in column " + layout.labelName() + ", has "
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
            rows.stream().filter(row -> layout.label(row).equals(rare)).findFirst().orElseThrow(),
            "\"" + label + "\" and \"" + other + "\" are different labels: spell them the same");
      }
    }
    CsvFile.Line last = rows.get(rows.size() - 1);
    String label = layout.label(last);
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
      String label = layout.label(rows.get(i));
      counts.merge(label, 1, Integer::sum);
      changes += i > 0 && !label.equals(layout.label(rows.get(i - 1))) ? 1 : 0;
    }
    double same =
        counts.values().stream()
            .mapToDouble(count -> Math.pow((double) count / rows.size(), 2))
            .sum();
    return rows.size() > 2 * labels.size() && changes < (1 - same) * rows.size() / 2;
  }

  private float[] unscaled(List<ColumnEncoding> columns, CsvFile.Line line) {
    try {
      return Table.unscaled(columns, layout.others(line));
    } catch (IllegalArgumentException e) {
      throw at(line, e.getMessage());
    }
  }

  private Row row(
      CsvFile.Line line, List<ColumnEncoding> columns, List<String> labels, Scaling scaling) {
    return new Row(
        String.join(",", layout.others(line).stream().map(TableReader::quoted).toList()),
        Collections.binarySearch(labels, layout.label(line)),
        scaling.apply(unscaled(columns, line)));
  }

  private static String quoted(String cell) {
    return cell.indexOf(',') < 0 && cell.indexOf('"') < 0 && cell.indexOf('\n') < 0
        ? cell
        : '"' + cell.replace("\"", "\"\"") + '"';
  }

  private TableException at(CsvFile.Line line, String problem) {
    return new TableException(file + ": line " + line.number() + ": " + problem);
  }
}
