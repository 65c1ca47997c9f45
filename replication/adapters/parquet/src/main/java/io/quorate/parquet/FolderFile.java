package io.quorate.parquet;

import io.quorate.replication.data.DataFolder;
import java.io.IOException;
import java.io.InputStream;
import org.apache.parquet.io.DelegatingSeekableInputStream;
import org.apache.parquet.io.InputFile;
import org.apache.parquet.io.SeekableInputStream;

/** A file of a {@link DataFolder} for Parquet's reader, which reads ranges. */
record FolderFile(DataFolder folder, String name) implements InputFile {
  @Override
  public long getLength() throws IOException {
    return folder.bytes(name);
  }

  /** Reads the stored bytes, beginning at {@code from}. */
  InputStream open(long from) throws IOException {
    return folder instanceof ParquetTable table
        ? table.openStored(name, from)
        : folder.open(name, from);
  }

  @Override
  public SeekableInputStream newStream() {
    Cursor cursor = new Cursor();
    return new DelegatingSeekableInputStream(cursor) {
      @Override
      public long getPos() {
        return cursor.position;
      }

      @Override
      public void seek(long position) throws IOException {
        if (position != cursor.position) {
          cursor.close();
          cursor.position = position;
        }
      }
    };
  }

  @Override
  public String toString() {
    return name;
  }

  /** Opens the file at the first read after each seek. */
  private final class Cursor extends InputStream {
    private long position;

    /** Null while the file is not open. */
    private InputStream open;

    @Override
    public int read() throws IOException {
      byte[] one = new byte[1];
      return readNBytes(one, 0, 1) == 0 ? -1 : one[0] & 0xff;
    }

    @Override
    public int read(byte[] target, int from, int length) throws IOException {
      if (open == null) {
        open = FolderFile.this.open(position);
      }
      int count = open.read(target, from, length);
      position += Math.max(0, count);
      return count;
    }

    @Override
    public void close() throws IOException {
      InputStream last = open;
      open = null;
      if (last != null) {
        last.close();
      }
    }
  }
}
