package io.quorate.core.checksum;

import io.quorate.core.codec.ByteReader;
import io.quorate.core.codec.ByteWriter;
import io.quorate.core.storage.CorruptionException;
import io.quorate.core.storage.Storage;
import io.quorate.core.storage.StorageFile;
import java.nio.ByteBuffer;
import java.util.Optional;

/**
 * Reads and writes a small file that is replaced as a whole. The content carries its own version,
 * which the caller checks. Methods that take a {@link Storage} block.
 *
 * <pre>
 * bytes  field
 * n      content
 * 4      CRC32C of the content
 * </pre>
 */
public final class ChecksummedFile {
  private ChecksummedFile() {}

  /** Replaces the file durably, as by {@link Storage#replace(String, byte[])}. */
  public static void write(Storage storage, String path, ByteWriter content) {
    storage.replace(path, encode(content));
  }

  /** Returns the bytes of a file with {@code content}. */
  public static byte[] encode(ByteWriter content) {
    return new ByteWriter(content.size() + Integer.BYTES)
        .bytes(content.array(), 0, content.size())
        .int32(Crc.of(content))
        .toByteArray();
  }

  /** As {@link #read}; empty if the file is missing. */
  public static Optional<ByteReader> find(Storage storage, String path, int maxBytes) {
    return storage.exists(path) ? Optional.of(read(storage, path, maxBytes)) : Optional.empty();
  }

  /**
   * Returns the content of a file that exists.
   *
   * @throws CorruptionException if the file is damaged or longer than {@code maxBytes}
   */
  public static ByteReader read(Storage storage, String path, int maxBytes) {
    try (StorageFile file = storage.openToRead(path)) {
      long size = file.size();
      if (size > maxBytes) {
        throw new CorruptionException(
            path, 0, "at most " + maxBytes + " bytes expected, found " + size);
      }
      byte[] bytes = new byte[(int) size];
      file.read(0, ByteBuffer.wrap(bytes));
      return decode(path, bytes);
    }
  }

  /**
   * Returns the content in the bytes of a file.
   *
   * @throws CorruptionException if the bytes are damaged
   */
  public static ByteReader decode(String path, byte[] bytes) {
    int length = bytes.length - Integer.BYTES;
    if (length < 1) {
      throw new CorruptionException(
          path, 0, "content and a checksum expected, found " + bytes.length + " bytes");
    }
    int expected = new ByteReader(bytes, length, Integer.BYTES).int32();
    int found = Crc.of(bytes, 0, length);
    if (found != expected) {
      throw new CorruptionException(
          path,
          0,
          "checksum (CRC32C) "
              + Integer.toHexString(expected)
              + " expected, found "
              + Integer.toHexString(found));
    }
    return new ByteReader(bytes, 0, length);
  }
}
