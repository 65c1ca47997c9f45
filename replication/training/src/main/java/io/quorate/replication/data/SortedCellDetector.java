package io.quorate.replication.data;

import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Set;

/**
 * Finds the {@link SortedValues} of a text file in a sample of its lines. A column is sorted if
 * most samples repeat the value before them. Only values that fill a run count, so the rare values
 * of a sparse column do not. These rules affect the order of the examples, as {@link
 * InterleavePlanner} does.
 *
 * <p>It examines the first 64 cells of a line and the last one. A run has about 32 rows or more.
 */
final class SortedCellDetector {
  /** The distance between two samples, in examples. */
  static final int STRIDE = 8;

  private static final int MIN_RUN_SAMPLES = 4;
  private static final int MAX_COLUMNS = 64;
  private static final int MAX_VALUES = 2_048;

  private final List<Column> leading = new ArrayList<>();

  /** The label often ends a line, after any number of cells. */
  private final Column last = new Column();

  private long samples;

  /**
   * Adds a line. Without a separator, cells end at commas and white space, as in JSON or LIBSVM.
   */
  void add(byte[] line, int length, byte[] separator) {
    samples++;
    int column = 0;
    int hash = 0;
    boolean quoted = false;
    for (int i = 0; i < length; i++) {
      byte next = line[i];
      quoted ^= next == '"';
      boolean separates =
          separator.length > 0 ? next == separator[0] : next == ',' || next == ' ' || next == '\t';
      if (separates && !quoted) {
        addLeading(column++, hash);
        hash = 0;
      } else {
        hash = 31 * hash + next;
      }
    }
    last.add(hash);
  }

  private void addLeading(int column, int hash) {
    if (column < MAX_COLUMNS) {
      if (column == leading.size()) {
        leading.add(new Column());
      }
      leading.get(column).add(hash);
    }
  }

  SortedValues values() {
    SortedValues most = last.values(samples);
    for (Column column : leading) {
      most = most.max(column.values(samples));
    }
    return most;
  }

  private static final class Column {
    private final Set<Integer> inRuns = new HashSet<>();
    private int previous;
    private long run;
    private long repeats;

    void add(int value) {
      run = value == previous ? run + 1 : 1;
      previous = value;
      repeats += run > 1 ? 1 : 0;
      if (run == MIN_RUN_SAMPLES && inRuns.size() < MAX_VALUES) {
        inRuns.add(value);
      }
    }

    SortedValues values(long samples) {
      boolean sorted = inRuns.size() > 1 ? 2 * repeats > samples : run == samples;
      return sorted ? new SortedValues(inRuns.size(), inRuns.hashCode()) : SortedValues.NONE;
    }
  }
}
