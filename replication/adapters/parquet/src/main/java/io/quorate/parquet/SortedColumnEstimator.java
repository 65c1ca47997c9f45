package io.quorate.parquet;

import io.quorate.replication.data.IndexedFormat;
import io.quorate.replication.data.SortedValues;
import java.util.Arrays;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import org.apache.parquet.column.EncodingStats;
import org.apache.parquet.column.statistics.Statistics;
import org.apache.parquet.hadoop.metadata.ColumnChunkMetaData;

/**
 * Estimates the {@link SortedValues} of a file from its footer alone. A sorted chunk stores one
 * dictionary entry and one run for each value, whereas a shuffled chunk needs several bits for each
 * row. These rules affect the order of the examples, so a change needs a new pinned setting.
 */
final class SortedColumnEstimator {
  private static final int MIN_RUN_ROWS = 32;
  private static final int TYPICAL_RUN_BYTES = 4;
  private static final int MAX_RUN_BYTES = 16;

  /** The size of a page's header and levels, without the four values of its statistics. */
  private static final int MAX_PAGE_OVERHEAD_BYTES = 100;

  private SortedColumnEstimator() {}

  static SortedValues of(ProjectedFooter footer) {
    return of(footer, 0);
  }

  /** Ignores the row groups with fewer than {@code minRows} rows. */
  static SortedValues of(ProjectedFooter footer, long minRows) {
    SortedValues most = SortedValues.NONE;
    for (LeafColumn leaf : footer.columns().leaves()) {
      // Row groups that begin with the same value are taken to have the same values.
      Map<Integer, Long> byMinimum = new HashMap<>();
      for (ProjectedFooter.RowGroup group : footer.groups()) {
        ColumnChunkMetaData chunk = group.chunks().get(leaf.index());
        long values = leaf.isList() || group.count() < minRows ? 0 : valuesOf(chunk);
        if (values > 0) {
          byMinimum.merge(Arrays.hashCode(chunk.getStatistics().getMinBytes()), values, Math::max);
        }
      }
      long count = byMinimum.values().stream().mapToLong(Long::longValue).sum();
      most = most.max(new SortedValues(count, byMinimum.keySet().hashCode()));
    }
    return most;
  }

  /** For each column of numbers or times, the values within the ranges of all row groups. */
  static Map<String, IndexedFormat.Range> overlaps(
      ProjectedFooter footer, List<LeafColumn> leaves) {
    Map<String, IndexedFormat.Range> overlaps = new HashMap<>();
    for (ProjectedFooter.RowGroup group : footer.groups()) {
      for (LeafColumn leaf : leaves) {
        ColumnChunkMetaData chunk = group.chunks().get(leaf.index());
        Statistics<?> statistics = chunk.getStatistics();
        if (statistics != null
            && statistics.hasNonNullValue()
            && chunk.getValueCount() - statistics.getNumNulls() >= MIN_RUN_ROWS
            && statistics.genericGetMin() instanceof Number min
            && statistics.genericGetMax() instanceof Number max) {
          overlaps.merge(
              chunk.getPath().toDotString(),
              new IndexedFormat.Range(min.doubleValue(), max.doubleValue()),
              IndexedFormat.Range::overlap);
        }
      }
    }
    return overlaps;
  }

  /** The number of values in a sorted chunk; 0 for any other chunk. */
  private static long valuesOf(ColumnChunkMetaData chunk) {
    Statistics<?> statistics = chunk.getStatistics();
    long rows = chunk.getValueCount();
    if (rows < MIN_RUN_ROWS
        || statistics == null
        || !statistics.hasNonNullValue()
        || statistics.getNumNulls() > rows / 2) {
      return 0;
    }
    if (Arrays.equals(statistics.getMinBytes(), statistics.getMaxBytes())) {
      return 1;
    }
    // Even in a compressed dictionary, a value takes about a byte.
    long dictionaryBytes = chunk.getFirstDataPageOffset() - chunk.getStartingPos();
    long bytes = chunk.getTotalUncompressedSize();
    long valueBytes = statistics.getMaxBytes().length;
    long values =
        Math.min(
            Math.min(dictionaryBytes, range(statistics)), bytes / (valueBytes + TYPICAL_RUN_BYTES));
    long overheadBytes = pages(chunk) * (MAX_PAGE_OVERHEAD_BYTES + 4 * valueBytes);
    boolean hasOneRunEach = bytes <= values * (valueBytes + MAX_RUN_BYTES) + overheadBytes;
    // More than 16 shuffled values need over four bits for each row.
    return hasOneRunEach && bytes < rows / 2 ? values : 0;
  }

  private static long range(Statistics<?> statistics) {
    if (statistics.genericGetMin() instanceof Number min
        && statistics.genericGetMax() instanceof Number max
        && (min instanceof Integer || min instanceof Long)) {
      return (long) (Math.abs(max.doubleValue() - min.doubleValue()) + 1);
    }
    return Long.MAX_VALUE;
  }

  private static long pages(ColumnChunkMetaData chunk) {
    EncodingStats stats = chunk.getEncodingStats();
    return stats == null
        ? 1
        : stats.getDataEncodings().stream().mapToLong(stats::getNumDataPagesEncodedAs).sum();
  }
}
