package io.quorate.consensus.raft.apply;

import io.quorate.core.storage.CorruptionException;
import io.quorate.core.storage.NoSpaceException;
import io.quorate.core.storage.Storage;
import io.quorate.core.storage.StorageFile;
import io.quorate.core.storage.io.StorageInput;
import java.io.ByteArrayInputStream;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.io.SequenceInputStream;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collections;
import java.util.List;
import java.util.zip.CRC32C;
import java.util.zip.CheckedInputStream;

/**
 * A temporary file that is written in large pieces, and then read once. Bytes that do not fit on
 * the disk stay in the heap, since a replica must apply committed entries even then. No file is
 * open between calls, so a group may stop at any time. All methods block; used by one thread at a
 * time.
 */
final class SpoolFile extends OutputStream {
  /** Reads the content of a spool. */
  interface Sink {
    void read(InputStream in) throws IOException;
  }

  private final Storage storage;
  private final String path;

  /** The checksum of the first {@link #fileBytes} of the file. */
  private final CRC32C crc = new CRC32C();

  private final List<InputStream> overflow = new ArrayList<>();
  private long fileBytes;

  SpoolFile(Storage storage, String path) {
    this.storage = storage;
    this.path = path;
  }

  @Override
  public void write(int value) {
    write(new byte[] {(byte) value}, 0, 1);
  }

  @Override
  public void write(byte[] bytes, int from, int length) {
    if (!overflow.isEmpty() || !tryAppend(bytes, from, length)) {
      overflow.add(new ByteArrayInputStream(Arrays.copyOfRange(bytes, from, from + length)));
    }
  }

  private boolean tryAppend(byte[] bytes, int from, int length) {
    try (StorageFile file = storage.exists(path) ? storage.open(path) : storage.create(path)) {
      file.write(fileBytes, ByteBuffer.wrap(bytes, from, length));
      // Syncs of the log would otherwise wait for all unwritten data of this file.
      file.force(false);
    } catch (NoSpaceException full) {
      return false;
    }
    crc.update(bytes, from, length);
    fileBytes += length;
    return true;
  }

  /** Checks the file, and passes all written bytes to {@code sink}. */
  void readInto(Sink sink) throws IOException {
    InputStream rest = new SequenceInputStream(Collections.enumeration(overflow));
    if (fileBytes == 0) {
      sink.read(rest);
      return;
    }
    try (StorageFile file = storage.openToRead(path)) {
      CRC32C found = new CRC32C();
      new CheckedInputStream(new StorageInput(file, 0, fileBytes), found)
          .transferTo(nullOutputStream());
      if (found.getValue() != crc.getValue()) {
        throw new CorruptionException(
            path, 0, "CRC32C " + crc.getValue() + ", the contents have " + found.getValue());
      }
      sink.read(new SequenceInputStream(new StorageInput(file, 0, fileBytes), rest));
    }
  }

  /** Deletes the content; the spool may then be used again. */
  void clear() {
    overflow.clear();
    crc.reset();
    fileBytes = 0;
    storage.delete(path);
  }
}
