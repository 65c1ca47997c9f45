package io.quorate.core.storage.io;

import io.quorate.core.storage.StorageFile;
import java.io.OutputStream;
import java.nio.ByteBuffer;
import java.util.Objects;
import java.util.zip.CRC32C;

/**
 * Writes a file from its beginning in large pieces, and computes its checksum. Syncs the file after
 * every megabyte: other files share the disk, and their syncs would otherwise wait for all
 * unwritten data. Yields the processor often, see {@link WriterYieldPolicy}. Closing it leaves the
 * file open. Belongs to one thread at a time.
 *
 * @hidden
 */
public final class StorageOutput extends OutputStream {
  private static final int BUFFER_BYTES = 256 << 10;
  private static final int SYNC_BYTES = 1 << 20;

  private final StorageFile file;
  private final CRC32C crc = new CRC32C();
  private final ByteBuffer buffer = ByteBuffer.allocate(BUFFER_BYTES);
  private final WriterYieldPolicy yieldPolicy = new WriterYieldPolicy();
  private long flushedBytes;
  private long syncedBytes;

  public StorageOutput(StorageFile file) {
    this.file = Objects.requireNonNull(file, "file");
  }

  @Override
  public void write(int value) {
    if (!buffer.hasRemaining()) {
      flush();
    }
    buffer.put((byte) value);
  }

  @Override
  public void write(byte[] source) {
    write(source, 0, source.length);
  }

  @Override
  public void write(byte[] source, int from, int length) {
    int at = from;
    int end = from + length;
    while (at < end) {
      if (!buffer.hasRemaining()) {
        flush();
      }
      int count = Math.min(buffer.remaining(), end - at);
      buffer.put(source, at, count);
      at += count;
      yieldPolicy.wrote(bytes());
    }
  }

  @Override
  public void flush() {
    buffer.flip();
    crc.update(buffer.duplicate());
    int length = buffer.remaining();
    file.write(flushedBytes, buffer);
    flushedBytes += length;
    buffer.clear();
    if (flushedBytes - syncedBytes >= SYNC_BYTES) {
      file.force(false);
      syncedBytes = flushedBytes;
    }
  }

  /** The number of bytes written so far. */
  public long bytes() {
    return flushedBytes + buffer.position();
  }

  /** The CRC32C of all bytes written so far. */
  public int crc() {
    flush();
    return (int) crc.getValue();
  }

  /** Makes everything written so far durable. */
  public void force() {
    flush();
    file.force(true);
  }
}
