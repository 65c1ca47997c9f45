package io.quorate.consensus.raft.storage;

import io.quorate.core.codec.ByteReader;
import io.quorate.core.codec.ByteWriter;
import io.quorate.core.lsm.FileExtent;
import io.quorate.core.storage.Storage;
import java.util.ArrayList;
import java.util.List;

/**
 * The record that stands in the write-ahead log for a unit in a batch file: {@code int8 2 |
 * FileExtent}. The extent has the {@linkplain io.quorate.consensus.raft.core.Units unit} in version
 * 1. Releases up to 0.4.0 refuse this record.
 */
final class UnitReference {
  private static final int VERSION = 2;

  private UnitReference() {}

  static boolean isOne(byte[] record) {
    return record.length > 0 && record[0] == VERSION;
  }

  static byte[] encode(FileExtent extent) {
    ByteWriter out = new ByteWriter().int8(VERSION);
    extent.write(out);
    return out.finish();
  }

  static FileExtent decode(byte[] record) {
    ByteReader in = new ByteReader(record, 1, record.length - 1);
    FileExtent extent = FileExtent.decode(in);
    in.expectEnd();
    return extent;
  }

  /**
   * Returns the units of the first {@code records}: at most {@code maxBytes}, but at least one.
   * Blocks.
   *
   * @throws io.quorate.core.storage.CorruptionException if a batch file is missing or damaged
   */
  static List<byte[]> resolve(Storage storage, List<byte[]> records, long maxBytes) {
    List<byte[]> units = new ArrayList<>();
    long bytes = 0;
    for (byte[] record : records) {
      bytes += isOne(record) ? decode(record).length() : record.length;
      if (bytes > maxBytes && !units.isEmpty()) {
        break;
      }
      units.add(isOne(record) ? decode(record).read(storage) : record);
    }
    return units;
  }
}
