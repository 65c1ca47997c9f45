package io.quorate.core.checksum;

import io.quorate.core.codec.ByteWriter;
import java.util.zip.CRC32C;

/** Computes the CRC32C of bytes in memory. */
public final class Crc {
  private Crc() {}

  public static int of(byte[] bytes) {
    return of(bytes, 0, bytes.length);
  }

  /** The checksum of all bytes that {@code written} holds. */
  public static int of(ByteWriter written) {
    return of(written.array(), 0, written.size());
  }

  public static int of(byte[] bytes, int from, int length) {
    CRC32C crc = new CRC32C();
    crc.update(bytes, from, length);
    return (int) crc.getValue();
  }
}
