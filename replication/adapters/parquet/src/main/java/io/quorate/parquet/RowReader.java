package io.quorate.parquet;

import io.quorate.replication.data.BrokenExampleException;
import io.quorate.replication.data.ExampleFormat;
import io.quorate.replication.data.FilePosition;
import io.quorate.replication.data.IndexedFormat;
import java.io.IOException;
import java.util.Optional;
import org.apache.parquet.column.page.PageReadStore;
import org.apache.parquet.example.data.Group;
import org.apache.parquet.example.data.simple.convert.GroupRecordConverter;
import org.apache.parquet.hadoop.ParquetFileReader;
import org.apache.parquet.io.ColumnIOFactory;
import org.apache.parquet.io.RecordReader;
import org.apache.parquet.schema.MessageType;

/** Reads the rows of one file. The chosen columns of one row group are in memory, compressed. */
final class RowReader<E> implements IndexedFormat.Reader<E> {
  private final ParquetFileReader file;
  private final MessageType columns;
  private final ExampleFormat.Parser<ParquetRow, E> parser;

  /** The index of the next row to return, and the size of the rows returned so far. */
  private long next;

  private long bytes;

  /** The index of the next row group, and of the first row in it. */
  private int group;

  private long groupEnd;
  private RecordReader<Group> rows;

  RowReader(
      ParquetFileReader file,
      MessageType columns,
      ExampleFormat.Parser<ParquetRow, E> parser,
      long first) {
    this.file = file;
    this.columns = columns;
    this.parser = parser;
    this.next = first;
    file.setRequestedSchema(columns);
  }

  @Override
  public Optional<E> next() throws IOException {
    ParquetRow row;
    try {
      if (next >= groupEnd && !advance()) {
        return Optional.empty();
      }
      row = new ParquetRow(rows.read());
    } catch (RuntimeException | LinkageError e) {
      // A codec whose library is missing fails with an error.
      throw new IOException("row group " + group + " cannot be decoded: " + e, e);
    }
    next++;
    bytes += row.size();
    try {
      return Optional.of(parser.parse(row));
    } catch (Exception e) {
      throw new BrokenExampleException(
          next, e.getMessage() == null ? e.toString() : e.getMessage());
    }
  }

  /** Moves to the row {@link #next} in a later row group; returns false at the end of the file. */
  private boolean advance() throws IOException {
    while (group < file.getRowGroups().size()) {
      long start = groupEnd;
      groupEnd += file.getRowGroups().get(group++).getRowCount();
      if (next < groupEnd) {
        PageReadStore pages = file.readRowGroup(group - 1);
        rows =
            new ColumnIOFactory(file.getFileMetaData().getCreatedBy())
                .getColumnIO(columns, file.getFileMetaData().getSchema())
                .getRecordReader(pages, new GroupRecordConverter(columns));
        for (long skipped = start; skipped < next; skipped++) {
          rows.read();
        }
        return true;
      }
    }
    return false;
  }

  @Override
  public FilePosition position() {
    return new FilePosition(bytes, next + 1);
  }

  @Override
  public void close() throws IOException {
    file.close();
  }
}
