package io.quorate.consensus.store.state;

import io.quorate.consensus.replica.VersionRange;
import io.quorate.core.codec.ByteReader;
import io.quorate.core.codec.ByteWriter;
import io.quorate.core.codec.MalformedException;
import io.quorate.core.lsm.ByteTree;
import io.quorate.core.lsm.RunFile;
import java.io.DataInputStream;
import java.io.DataOutputStream;
import java.io.IOException;
import java.io.OutputStream;
import java.util.ArrayList;
import java.util.List;

/**
 * The two formats of a store's snapshot. Both begin with a byte for the format and the index.
 *
 * <pre>
 * format  rest
 * 1       for each record 1, the key behind its length, the value behind its length, version and
 *         expiry; then 0. Lengths are 4 bytes, the other numbers 8
 * 2       the files with the records, then those with the expiries: each list behind its number of
 *         files, the newest file first
 * </pre>
 */
final class StoreSnapshot {
  static final int RECORDS = 1;
  static final int FILES = 2;

  /** Added to the format in the upper {@link VersionRange}, so that older releases refuse it. */
  static final int UPPER_VERSIONS = 0x40;

  /** Added to the format once the log has a {@link CounterAddition}; 0.3.0 refuses it. */
  static final int ADDITIONS = 0x20;

  private static final int BLOCK_BYTES = 8 << 10;

  /** The files of a state that is on disk. */
  record Files(List<RunFile> records, List<RunFile> expiries) {
    List<RunFile> all() {
      List<RunFile> all = new ArrayList<>(records);
      all.addAll(expiries);
      return all;
    }
  }

  private StoreSnapshot() {}

  private static DataOutputStream begin(OutputStream out, int format, SnapshotHeader header)
      throws IOException {
    DataOutputStream data = new DataOutputStream(out);
    int range = VersionRange.startOf(header.index()) == 0 ? 0 : UPPER_VERSIONS;
    data.writeByte(format | range | (header.allowsAdditions() ? ADDITIONS : 0));
    data.writeLong(header.index());
    return data;
  }

  static void write(OutputStream out, SnapshotHeader header, ByteTree<StoreRecord> records)
      throws IOException {
    DataOutputStream data = begin(out, RECORDS, header);
    ByteWriter block = new ByteWriter();
    // In the order of the keys: equal states have equal bytes. For a record, see Record.CODEC.
    records.visitEncoded((key, record) -> {
      copy(key, key.remaining(), block.int8(1));
      copy(record, record.varint(record.remaining(), "value"), block);
      block.int64(record.varint()).int64(record.varint());
      if (block.size() >= BLOCK_BYTES) {
        data.write(block.array(), 0, block.size());
        block.clear();
      }
    });
    block.int8(0);
    data.write(block.array(), 0, block.size());
  }

  /** Writes the length, then copies the next {@code length} bytes of {@code in}. */
  private static void copy(ByteReader in, int length, ByteWriter out) {
    out.int32(length).bytes(in.array(), in.skip(length), length);
  }

  /** Reads the records of format {@link #RECORDS}. */
  static void readRecords(DataInputStream in, ByteTree.Visitor<? super StoreRecord> visitor)
      throws IOException {
    while (in.readByte() == 1) {
      byte[] key = in.readNBytes(in.readInt());
      byte[] value = in.readNBytes(in.readInt());
      visitor.visit(key, new StoreRecord(value, in.readLong(), in.readLong()));
    }
  }

  static void write(OutputStream out, SnapshotHeader header, Files files) throws IOException {
    ByteWriter lists = new ByteWriter();
    RunFile.LIST.write(lists, files.records);
    RunFile.LIST.write(lists, files.expiries);
    begin(out, FILES, header).write(lists.array(), 0, lists.size());
  }

  /** Reads the files of format {@link #FILES}. */
  static Files readFiles(DataInputStream in) throws IOException {
    try {
      ByteReader lists = new ByteReader(in.readAllBytes());
      Files files = new Files(RunFile.LIST.read(lists), RunFile.LIST.read(lists));
      lists.expectEnd();
      return files;
    } catch (MalformedException e) {
      throw new IOException("the files of a store are not listed correctly", e);
    }
  }

  static IOException unknown(int format) {
    return new IOException(
        "a store of format " + format + ", this release knows " + RECORDS + " and " + FILES);
  }
}
