package io.quorate.parquet;

import io.quorate.replication.data.DataFolder;
import java.io.IOException;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import org.apache.parquet.ParquetReadOptions;
import org.apache.parquet.column.statistics.Statistics;
import org.apache.parquet.conf.PlainParquetConfiguration;
import org.apache.parquet.hadoop.ParquetFileReader;
import org.apache.parquet.hadoop.metadata.BlockMetaData;
import org.apache.parquet.hadoop.metadata.ColumnChunkMetaData;
import org.apache.parquet.hadoop.metadata.ColumnPath;

/** Counts the parts of a table that is ordered by any column, such as an unread id or date. */
final class AppendedPartCounter {
  private AppendedPartCounter() {}

  /**
   * The number of files, or of the first file's row groups if that is larger. Returns 1 unless a
   * column has disjoint ranges in the table's first and last row group.
   */
  static int count(DataFolder folder, List<String> files) throws IOException {
    List<BlockMetaData> first = groupsOf(new FolderFile(folder, files.get(0)));
    List<BlockMetaData> last = groupsOf(new FolderFile(folder, files.get(files.size() - 1)));
    Map<ColumnPath, Statistics<?>> atStart = new HashMap<>();
    first.get(0).getColumns().forEach(chunk -> atStart.put(chunk.getPath(), chunk.getStatistics()));
    for (ColumnChunkMetaData chunk : last.get(last.size() - 1).getColumns()) {
      Statistics<?> start = atStart.get(chunk.getPath());
      Statistics<?> end = chunk.getStatistics();
      if (start != null && end != null && areDisjoint(start, end)) {
        return Math.max(files.size(), first.size());
      }
    }
    return 1;
  }

  @SuppressWarnings("unchecked") // Equal Parquet types have values of the same class.
  private static <T extends Comparable<T>> boolean areDisjoint(
      Statistics<T> one, Statistics<?> other) {
    return one.hasNonNullValue()
        && other.hasNonNullValue()
        && one.type().equals(other.type())
        && (one.compareMaxToValue((T) other.genericGetMin()) < 0
            || one.compareMinToValue((T) other.genericGetMax()) > 0);
  }

  private static List<BlockMetaData> groupsOf(FolderFile file) throws IOException {
    ParquetReadOptions options =
        ParquetReadOptions.builder(new PlainParquetConfiguration()).build();
    try (ParquetFileReader reader = ParquetFileReader.open(file, options)) {
      return reader.getRowGroups();
    }
  }
}
