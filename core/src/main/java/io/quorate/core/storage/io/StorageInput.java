package io.quorate.core.storage.io;

import io.quorate.core.storage.StorageFile;
import java.io.InputStream;
import java.nio.ByteBuffer;
import java.util.Objects;

/**
 * Reads a part of a file in large pieces. Closing it leaves the file open. Belongs to one thread at
 * a time.
 *
 * @hidden
 */
public class StorageInput extends InputStream {
  private static final int BUFFER_BYTES = 1 << 16;

  private final StorageFile file;
  private final long end;
  private final ByteBuffer buffer = ByteBuffer.allocate(BUFFER_BYTES).limit(0);
  private long position;

  /** Reads {@code file} from offset {@code from} to {@code end} or the end of the file. */
  public StorageInput(StorageFile file, long from, long end) {
    this.file = Objects.requireNonNull(file, "file");
    this.position = from;
    this.end = end;
  }

  /** Reads {@code file} from offset {@code from} to its end. */
  public StorageInput(StorageFile file, long from) {
    this(file, from, Long.MAX_VALUE);
  }

  @Override
  public int read() {
    return fill() ? buffer.get() & 0xff : -1;
  }

  @Override
  public int read(byte[] target, int from, int length) {
    if (length == 0) {
      return 0;
    }
    if (!fill()) {
      return -1;
    }
    int count = Math.min(length, buffer.remaining());
    buffer.get(target, from, count);
    return count;
  }

  /** More than 0 unless the end is reached. Reads ahead if necessary. */
  @Override
  public int available() {
    return fill() ? buffer.remaining() : 0;
  }

  private boolean fill() {
    if (!buffer.hasRemaining()) {
      buffer.clear().limit((int) Math.min(buffer.capacity(), end - position));
      position += file.read(position, buffer);
      buffer.flip();
    }
    return buffer.hasRemaining();
  }
}
