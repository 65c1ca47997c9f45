package io.quorate.replication.data;

import io.quorate.core.argument.ArgumentBounds;

/**
 * The values by which the rows of a file are sorted or grouped. They may be labels, so {@link
 * FileBatches} reads a table with many such values at more places. They affect the order of the
 * examples, and must therefore depend only on the file and the format.
 *
 * @param count an estimate of the distinct values of a column that fill long runs of rows; 1 for a
 *     constant column, and 0 for a shuffled one
 * @param hash equal for files with the same values, which then count once
 * @since 0.2.0
 */
public record SortedValues(long count, int hash) {
  /** The values of a file that shows no order. */
  public static final SortedValues NONE = new SortedValues(0, 0);

  public SortedValues {
    ArgumentBounds.requireAtLeast("count", count, 0);
  }

  /** Chooses the column with more values. In a tie, either column distinguishes files. */
  public SortedValues max(SortedValues other) {
    if (count == other.count) {
      return new SortedValues(count, 31 * hash + other.hash);
    }
    return count > other.count ? this : other;
  }
}
