package io.quorate.replication.data;

import java.io.Closeable;
import java.io.IOException;
import java.io.InputStream;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.TreeMap;

/**
 * A format whose files state the number of their examples and can be read from any example on, such
 * as Parquet. {@link FileBatches} needs no counting pass over such files. It therefore cannot skip
 * broken examples: the first one fails the work that reads it.
 */
public interface IndexedFormat<E> extends ExampleFormat<E> {
  /**
   * The contents of a file, as its own index states them.
   *
   * @param examples at least 0
   * @param checksum of that index, by which workers compare their files
   * @param kinds for each column that is read, the kind of its values, such as "numbers". Files are
   *     refused if they have different kinds for one column
   * @param sorted the order of the rows, as far as the index shows it
   * @param ranges for each column of numbers or times, the overlap of the ranges of its row groups;
   *     empty if the format has no statistics. A table counts as sorted unless all ranges overlap
   */
  record Summary(
      long examples,
      long checksum,
      Map<String, String> kinds,
      SortedValues sorted,
      Optional<Map<String, Range>> ranges) {
    public Summary {
      kinds = Collections.unmodifiableMap(new TreeMap<>(kinds));
      Objects.requireNonNull(sorted, "sorted");
      ranges = ranges.map(TreeMap::new).map(Collections::unmodifiableMap);
    }
  }

  /**
   * The values from {@code min} to {@code max}; none if {@code min} is greater.
   *
   * @since 0.2.0
   */
  record Range(double min, double max) {
    /** The values that are in both ranges. */
    public Range overlap(Range other) {
      return new Range(Math.max(min, other.min), Math.min(max, other.max));
    }
  }

  /**
   * An open file. The line of its position is the number of the next example, from 1 on. The offset
   * grows by the size of each example in memory, approximately.
   */
  interface Reader<E> extends ExampleReader<E>, Closeable {
    /**
     * Frees buffers of more than {@code maxBytes} before a pause, and keeps the position. A worker
     * has several readers for each of its shards.
     */
    default void trim(long maxBytes) {}

    /**
     * The size of the buffers that {@link #trim} can free.
     *
     * @since 0.2.0
     */
    default long bufferedBytes() {
      return 0;
    }
  }

  /** Reads the index of a file, and no examples. */
  Summary summarize(DataFolder folder, String file) throws IOException;

  /**
   * Returns true only if the rows show that the table is in random order. Such a table is read at
   * fewer places. Called for a table whose summaries have ranges that overlap, and which has no
   * groups or {@linkplain #hasUnrelatedGroups unrelated} ones.
   *
   * @param files the files that have examples; at least one
   * @since 0.2.0
   */
  default boolean isShuffled(DataFolder folder, List<String> files) throws IOException {
    return false;
  }

  /**
   * Returns true only if the table's partitions and {@link SortedValues} are not those of a column
   * that training must mix, such as the label.
   *
   * @param files the files that have examples; at least one
   * @since 0.2.0
   */
  default boolean hasUnrelatedGroups(DataFolder folder, List<String> files) throws IOException {
    return false;
  }

  /** Opens a file at the example with the index {@code first}, from 0 on. */
  Reader<E> read(DataFolder folder, String file, long first) throws IOException;

  /** Always fails, since the format needs random access. */
  @Override
  default ExampleReader<E> open(InputStream bytes, FilePosition start) throws IOException {
    throw new IOException("this format cannot be read as a stream: use FileBatches");
  }
}
