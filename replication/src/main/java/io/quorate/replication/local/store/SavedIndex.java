package io.quorate.replication.local.store;

import io.quorate.core.checksum.ChecksummedFile;
import io.quorate.core.codec.ByteReader;
import io.quorate.core.codec.ByteWriter;
import io.quorate.core.codec.MalformedException;
import io.quorate.core.lsm.RunFile;
import io.quorate.core.storage.CorruptionException;
import io.quorate.core.storage.Storage;
import java.util.List;
import java.util.Optional;

/**
 * The file {@code places}: the state of a {@link DiskIndex} when the log stood at some position.
 *
 * <pre>
 * 4 bytes   magic "QPLC"
 * 1 byte    version, 1
 * 16 bytes  segment (4), offset (4) and sequence (8) of the first group that is to be read
 * varints   keys, bytes of their records
 * 8 bytes   time of the newest version
 * files     see {@link RunFile#LIST}
 * 4 bytes   CRC32C of all before
 * </pre>
 */
record SavedIndex(
    LogIndexPersistence.Position position, LogIndexStatistics totals, List<RunFile> files) {
  static final String FILE = "places";
  private static final int MAGIC = 0x51504c43;
  private static final int VERSION = 1;
  private static final int MAX_BYTES = 1 << 24;

  byte[] toBytes() {
    ByteWriter out = new ByteWriter();
    out.int32(MAGIC).int8(VERSION);
    out.int32(position.segment()).int32(position.offset()).int64(position.sequence());
    out.varint(totals.keys()).varint(totals.liveBytes()).int64(totals.newestTime());
    RunFile.LIST.write(out, files);
    return ChecksummedFile.encode(out);
  }

  /** Reads the file in {@code directory}; empty if it is missing, damaged or of a later release. */
  static Optional<SavedIndex> read(Storage storage, String directory) {
    try {
      return ChecksummedFile.find(storage, directory + "/" + FILE, MAX_BYTES)
          .flatMap(SavedIndex::parse);
    } catch (CorruptionException | MalformedException e) {
      // The log contains everything, and the index is rebuilt from it.
      return Optional.empty();
    }
  }

  private static Optional<SavedIndex> parse(ByteReader in) {
    if (in.int32() != MAGIC || in.uint8() != VERSION) {
      return Optional.empty();
    }
    LogIndexPersistence.Position position =
        new LogIndexPersistence.Position(in.int32(), in.int32(), in.int64());
    LogIndexStatistics totals = new LogIndexStatistics(in.varint(), in.varint(), in.int64());
    SavedIndex saved = new SavedIndex(position, totals, RunFile.LIST.read(in));
    in.expectEnd();
    return Optional.of(saved);
  }
}
