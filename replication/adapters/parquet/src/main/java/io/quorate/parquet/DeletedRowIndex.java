package io.quorate.parquet;

import java.io.IOException;

/** The rows of a file that its table has deleted. Immutable. */
final class DeletedRowIndex {
  private final long[] rows;

  private DeletedRowIndex(long[] rows) {
    this.rows = rows;
  }

  static DeletedRowIndex of(FolderFile file) throws IOException {
    return new DeletedRowIndex(
        file.folder() instanceof ParquetTable table ? table.deletedRows(file.name()) : new long[0]);
  }

  int count() {
    return rows.length;
  }

  /** The index in the file of the remaining row {@code index}. */
  long storedIndex(long index) {
    // rows[i] - i remaining rows precede the deleted row i.
    int low = 0;
    int high = rows.length;
    while (low < high) {
      int middle = (low + high) >>> 1;
      if (rows[middle] - middle <= index) {
        low = middle + 1;
      } else {
        high = middle;
      }
    }
    return index + low;
  }
}
