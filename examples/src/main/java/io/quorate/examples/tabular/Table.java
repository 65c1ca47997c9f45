package io.quorate.examples.tabular;

import io.quorate.replication.data.CsvTable;
import java.util.List;

/**
 * Labelled rows of numbers and texts. Immutable; safe for use by many threads.
 *
 * @param label the name of the column that is learned
 * @param columns the others
 * @param labels sorted
 * @param scaling of the features of all columns
 * @param training four fifths of the rows, in the file's order
 * @param heldOut the others: the last ones, or, if the file is in the order of its labels, every
 *     fifth
 */
public record Table(
    String label,
    List<ColumnEncoding> columns,
    List<String> labels,
    Scaling scaling,
    List<Row> training,
    List<Row> heldOut) {
  public Table {
    columns = List.copyOf(columns);
    labels = List.copyOf(labels);
    training = List.copyOf(training);
    heldOut = List.copyOf(heldOut);
  }

  /** The number of inputs that a model gets for a row. */
  public int features() {
    return columns.stream().mapToInt(ColumnEncoding::features).sum();
  }

  /** The number of columns with texts. */
  public long texts() {
    return columns.stream().filter(ColumnEncoding::isText).count();
  }

  /**
   * The features of a row that is given as text, as in {@link Row#text}.
   *
   * @throws IllegalArgumentException if it has another number of cells, or something else than
   *     finite numbers where numbers belong
   */
  public float[] features(String text) {
    return scaling.apply(unscaled(text));
  }

  /** As {@link #features(String)}, without the scaling. */
  public float[] unscaled(String text) {
    return unscaled(columns, text.isEmpty() ? List.of() : CsvTable.cellsOf(text));
  }

  /** The features of {@code cells}, one for each of {@code columns}. */
  static float[] unscaled(List<ColumnEncoding> columns, List<String> cells) {
    if (cells.size() != columns.size()) {
      throw new IllegalArgumentException(
          "expected " + columns.size() + " values, found " + cells.size());
    }
    float[] features = new float[columns.stream().mapToInt(ColumnEncoding::features).sum()];
    int at = 0;
    for (int i = 0; i < cells.size(); i++) {
      columns.get(i).write(cells.get(i).strip(), features, at);
      at += columns.get(i).features();
    }
    return features;
  }
}
