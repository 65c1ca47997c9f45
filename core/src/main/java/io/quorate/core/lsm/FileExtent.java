package io.quorate.core.lsm;

import io.quorate.core.codec.ByteReader;
import io.quorate.core.codec.ByteWriter;
import io.quorate.core.storage.CorruptionException;
import io.quorate.core.storage.Storage;
import io.quorate.core.storage.StorageFile;
import java.nio.ByteBuffer;
import java.util.Locale;
import java.util.zip.CRC32C;

/**
 * Bytes of a file, with their checksum: {@code text path | varint position | varint length | int32
 * crc}.
 *
 * @param crc the CRC32C of the bytes
 */
public record FileExtent(String path, long position, int length, int crc) {
  private static final int MAX_PATH_BYTES = 512;

  /** Reads the output of {@link #write}. */
  public static FileExtent decode(ByteReader in) {
    return new FileExtent(
        in.text(MAX_PATH_BYTES, "path"),
        in.varint(),
        in.varint(Integer.MAX_VALUE, "length"),
        in.int32());
  }

  public void write(ByteWriter out) {
    out.text(path).varint(position).varint(length).int32(crc);
  }

  /** The name of the file without its directory. */
  public String name() {
    return path.substring(path.lastIndexOf('/') + 1);
  }

  /**
   * Opens the file and reads the bytes. Blocks.
   *
   * @throws CorruptionException if the file is missing, or the bytes are damaged
   */
  public byte[] read(Storage storage) {
    if (!storage.exists(path)) {
      throw new CorruptionException(path, position, "the file is missing");
    }
    try (StorageFile file = storage.openToRead(path)) {
      return read(file);
    }
  }

  /** As {@link #read(Storage)}, from the open file. */
  public byte[] read(StorageFile file) {
    byte[] bytes = new byte[length];
    int read = file.read(position, ByteBuffer.wrap(bytes));
    int found = crcOf(bytes, length);
    if (read != length || found != crc) {
      throw new CorruptionException(
          file.path(),
          position,
          String.format(
              Locale.ROOT,
              "%d bytes with checksum %08x expected, %d with %08x found",
              length,
              crc,
              read,
              found));
    }
    return bytes;
  }

  /** The CRC32C of the first {@code length} bytes. */
  public static int crcOf(byte[] bytes, int length) {
    CRC32C crc = new CRC32C();
    crc.update(bytes, 0, length);
    return (int) crc.getValue();
  }
}
