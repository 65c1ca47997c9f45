package io.quorate.parquet;

import io.quorate.replication.data.DataFolder;
import java.io.IOException;
import java.io.InputStream;
import java.util.Map;
import java.util.Optional;
import java.util.Set;

/**
 * A folder whose Parquet files are described by a table's log. {@link ParquetFormat} applies that
 * description, so pass the table itself to it, and no other folder that wraps the table.
 *
 * @since 0.2.0
 */
public interface ParquetTable extends DataFolder {
  /**
   * The name of each column in the table, by its name in the files. Other stored columns were
   * dropped. A column that a file lacks was added later, and is null in that file.
   */
  Map<String, String> columnNames();

  /** The values of the partition columns in {@code file}; empty for null. */
  Map<String, Optional<String>> partitionValues(String file) throws IOException;

  /** The indexes of the rows of {@code file} that were deleted, from 0 on, in ascending order. */
  long[] deletedRows(String file) throws IOException;

  /**
   * Reads a file as it is stored, with its deleted rows. A table refuses {@link #open} for such a
   * file, since a folder that wraps the table would hide the deletions.
   *
   * @since 0.4.0
   */
  default InputStream openStored(String file, long from) throws IOException {
    return open(file, from);
  }

  /** The columns that are timestamps in the table. Files that have dates there are older. */
  default Set<String> timestampColumns() {
    return Set.of();
  }

  /**
   * Checks a column that a format has chosen, such as {@code user.age}.
   *
   * @throws IOException if its name in the files is unknown
   */
  default void requireReadable(String column) throws IOException {}

  @Override
  ParquetTable matching(String pattern);
}
