package io.quorate.parquet;

import io.quorate.core.Registration;
import io.quorate.replication.data.BrokenExampleException;
import io.quorate.replication.data.ExampleFormat;
import io.quorate.replication.data.FilePosition;
import io.quorate.replication.data.IndexedFormat;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import org.apache.parquet.hadoop.metadata.ColumnChunkMetaData;

/** Reads the rows of one file, page by page. The file is open only while a page is read. */
final class RowReader<E> implements IndexedFormat.Reader<E> {
  private final ProjectedFooter footer;
  private final FolderTimeUnitResolver.Check units;
  private final ExampleFormat.Parser<ParquetRow, E> parser;

  /** The index of the next row to return, and the size of the rows returned so far. */
  private long next;

  private long bytes;

  /** The index of the next row group, and the rows of the present one. */
  private int group;

  private long groupStart;
  private long groupEnd;
  private final List<ChunkReader> chunks = new ArrayList<>();

  /** The ranges of the present row group, which a remote folder fetches whole. */
  private final List<Registration> retained = new ArrayList<>();

  RowReader(
      ProjectedFooter footer,
      FolderTimeUnitResolver.Check units,
      ExampleFormat.Parser<ParquetRow, E> parser,
      long first) {
    this.footer = footer;
    this.units = units;
    this.parser = parser;
    this.next = first;
  }

  @Override
  public Optional<E> next() throws IOException {
    long stored = footer.deleted().storedIndex(next);
    if (stored >= groupEnd && !advance(stored)) {
      return Optional.empty();
    }
    LeafValueBuffer[] cells = new LeafValueBuffer[chunks.size()];
    long[] numbers = new long[cells.length];
    for (int i = 0; i < cells.length; i++) {
      try {
        ChunkReader chunk = chunks.get(i);
        if (!chunk.readNumber(stored - groupStart, numbers, i)) {
          cells[i] = chunk.read(stored - groupStart);
        }
      } catch (IOException | RuntimeException | LinkageError e) {
        // A codec whose native library cannot be loaded fails with an error.
        String column = String.join(".", footer.columns().leaves().get(i).column().getPath());
        throw new IOException(
            "column " + column + " of row group " + group + " cannot be decoded: " + e, e);
      }
    }
    next++;
    ParquetRow row = new ParquetRow(footer.columns(), cells, numbers, units);
    try {
      return Optional.of(parser.parse(row));
    } catch (Exception e) {
      throw new BrokenExampleException(
          next, e.getMessage() == null ? e.toString() : e.getMessage());
    } finally {
      bytes += row.size();
    }
  }

  /** Moves to a stored row in a later row group; returns false at the end of the file. */
  private boolean advance(long stored) throws IOException {
    while (group < footer.groups().size()) {
      ProjectedFooter.RowGroup rows = footer.groups().get(group++);
      groupStart = groupEnd;
      groupEnd += rows.count();
      if (stored < groupEnd) {
        close();
        chunks.clear();
        FolderFile file = footer.file();
        for (Map.Entry<Long, Long> range : rows.ranges().entrySet()) {
          retained.add(file.folder().retain(file.name(), range.getKey(), range.getValue()));
        }
        for (LeafColumn leaf : footer.columns().leaves()) {
          ColumnChunkMetaData chunk = rows.chunks().get(leaf.index());
          chunks.add(new ChunkReader(footer, leaf, chunk, stored - groupStart));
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
  public long bufferedBytes() {
    return chunks.stream().mapToLong(ChunkReader::bytesInMemory).sum();
  }

  @Override
  public void trim(long maxBytes) {
    long left = maxBytes;
    for (ChunkReader chunk : chunks) {
      if (chunk.bytesInMemory() > left) {
        chunk.release();
      }
      left -= chunk.bytesInMemory();
    }
  }

  @Override
  public void close() {
    trim(0);
    retained.forEach(Registration::close);
    retained.clear();
  }
}
