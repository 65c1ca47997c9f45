package io.quorate.replication.eventual;

import io.quorate.core.codec.ByteReader;
import io.quorate.core.codec.ByteWriter;
import io.quorate.replication.local.store.Cell;
import java.util.Arrays;

/**
 * A mergeable value, with the time of the deletion that preceded it. Older values belong to the
 * deleted data and are not merged with it.
 *
 * <p>A value whose key was never deleted is stored unchanged, as in all releases. Any other is
 * stored as
 *
 * <pre>
 * 8 bytes   magic, 9f51c3a6e20b74d8
 * 1 byte    version, 1
 * 8 bytes   since
 * the bytes of the value
 * </pre>
 *
 * @param since the time of the version that was deleted or had expired; 0 if there was none
 * @param value the value, not copied; do not modify
 */
record MergeableContent(long since, byte[] value) {
  private static final long MAGIC = 0x9f51c3a6e20b74d8L;
  private static final int VERSION = 1;
  private static final int HEADER_BYTES = 2 * Long.BYTES + 1;

  /** Decodes the contents of a cell. */
  static MergeableContent of(Cell cell) {
    byte[] stored = cell.value();
    if (!hasHeader(stored)) {
      return new MergeableContent(0, stored);
    }
    ByteReader in = new ByteReader(stored);
    in.int64();
    in.expectVersion(VERSION, "mergeable value");
    return new MergeableContent(
        in.int64(), Arrays.copyOfRange(stored, HEADER_BYTES, stored.length));
  }

  private static boolean hasHeader(byte[] bytes) {
    return bytes.length >= Long.BYTES && new ByteReader(bytes).int64() == MAGIC;
  }

  /** Encodes the value as in the table above. */
  byte[] stored() {
    // A value that begins like a header gets a header too, to avoid confusion.
    if (since == 0 && !hasHeader(value)) {
      return value;
    }
    ByteWriter out = new ByteWriter(HEADER_BYTES + value.length);
    return out.int64(MAGIC).int8(VERSION).int64(since).bytes(value).toByteArray();
  }
}
