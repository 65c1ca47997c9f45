package io.quorate.replication.parameters.rows;

import io.quorate.core.storage.StorageFile;
import java.io.OutputStream;
import java.nio.ByteBuffer;

/** Writes to a file from its beginning, in large pieces. */
final class FileOutput extends OutputStream {
  private final StorageFile file;
  private final byte[] buffer = new byte[1 << 16];
  private int buffered;
  private long written;

  FileOutput(StorageFile file) {
    this.file = file;
  }

  /** The number of bytes written so far. */
  long size() {
    return written + buffered;
  }

  @Override
  public void write(int b) {
    if (buffered == buffer.length) {
      flush();
    }
    buffer[buffered++] = (byte) b;
  }

  @Override
  public void write(byte[] source, int from, int length) {
    if (length > buffer.length - buffered) {
      flush();
    }
    if (length > buffer.length) {
      file.write(written, ByteBuffer.wrap(source, from, length));
      written += length;
    } else {
      System.arraycopy(source, from, buffer, buffered, length);
      buffered += length;
    }
  }

  @Override
  public void flush() {
    file.write(written, ByteBuffer.wrap(buffer, 0, buffered));
    written += buffered;
    buffered = 0;
  }
}
