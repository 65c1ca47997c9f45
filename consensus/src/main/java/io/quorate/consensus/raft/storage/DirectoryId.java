package io.quorate.consensus.raft.storage;

import io.quorate.consensus.raft.core.Electorate;
import io.quorate.core.checksum.Crc;
import io.quorate.core.codec.ByteReader;
import io.quorate.core.codec.ByteWriter;
import io.quorate.core.storage.Storage;
import io.quorate.core.storage.StorageFile;
import java.nio.ByteBuffer;
import java.util.Arrays;
import java.util.OptionalLong;
import java.util.function.IntSupplier;
import java.util.function.LongPredicate;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Detects that a node's directory is a copy, perhaps an old one that lacks promises which the node
 * has made since. A copy gets a new directory id, like a new directory, and therefore has no vote
 * until it has caught up. The new id refers to the original; see {@link Electorate#isCopy}. So a
 * group continues by itself after all of its nodes were moved to other disks.
 *
 * <p>A copied file has another file number or another modification time. The restoration of a whole
 * disk, with both, cannot be detected.
 *
 * <p>The files are beside those of the groups, where released nodes do not look. All methods block.
 *
 * <pre>
 * bytes  field of "note"
 * 1      version, 1
 * 8      nonce of the log that it is about
 * 8      id of the directory
 * 8      number of the file "mark", -1 if it has none
 * 8      when that was written, -1 if it is not known
 * 4      CRC32C of all before
 * </pre>
 */
public final class DirectoryId {
  private static final String DIRECTORY = "raft-premises";
  private static final String MARK = DIRECTORY + "/mark";
  private static final String NOTE = DIRECTORY + "/note";
  private static final int VERSION = 1;
  private static final int NOTE_BYTES = 37;
  private static final Logger log = LoggerFactory.getLogger(DirectoryId.class);

  private final Storage storage;

  private record Note(long nonce, long birth, long markNumber, long markMillis) {}

  public DirectoryId(Storage storage) {
    this.storage = storage;
  }

  /**
   * Returns the directory id of the node whose log has {@code nonce}. Empty if its past is unknown:
   * for a new node, a release without this record, or a new directory beside a damaged one.
   *
   * @param random distinguishes copies of the same directory
   */
  OptionalLong birth(long nonce, IntSupplier random) {
    Note known = storage.exists(NOTE) ? read() : null;
    if (known == null || known.nonce != nonce) {
      return OptionalLong.empty();
    }
    if (isOriginal(known)) {
      return OptionalLong.of(known.birth);
    }
    log.warn(
        "raft's directory is a copy, perhaps an old one: this node has no vote until it has caught"
            + " up with the others, or all voters are reachable and none has a newer log");
    long copy = Electorate.birthOfCopy(known.birth, random.getAsInt());
    note(nonce, copy);
    return OptionalLong.of(copy);
  }

  private boolean isOriginal(Note known) {
    boolean there = storage.exists(MARK);
    return there && known.markNumber == markNumber() && known.markMillis == markMillis();
  }

  /**
   * Returns whether this directory is a copy that has not rejoined its cluster. Changes nothing.
   *
   * @param isDoubted tests the directory id of a copy that has been started before
   */
  public boolean isCopy(long nonce, LongPredicate isDoubted) {
    Note known = storage.exists(NOTE) ? read() : null;
    return known != null
        && known.nonce == nonce
        && (!isOriginal(known) || isDoubted.test(known.birth));
  }

  private long markNumber() {
    return storage.fileNumber(MARK).orElse(-1);
  }

  private long markMillis() {
    return storage.modifiedMillis(MARK).orElse(-1);
  }

  /** Stores the directory id; durable when this returns. */
  void note(long nonce, long birth) {
    storage.createDirectories(DIRECTORY);
    write(MARK, new ByteWriter().int8(VERSION));
    ByteWriter out = new ByteWriter(NOTE_BYTES).int8(VERSION).int64(nonce);
    out.int64(birth).int64(markNumber()).int64(markMillis());
    write(NOTE, out);
  }

  private void write(String path, ByteWriter out) {
    storage.replace(path, out.int32(Crc.of(out.toByteArray())).toByteArray());
  }

  /** Returns null if the record is incomplete: then the past is unknown, as with older releases. */
  private Note read() {
    ByteBuffer bytes = ByteBuffer.allocate(NOTE_BYTES);
    try (StorageFile file = storage.openToRead(NOTE)) {
      file.read(0, bytes);
    }
    int end = NOTE_BYTES - Integer.BYTES;
    ByteReader in = new ByteReader(bytes.array());
    return bytes.hasRemaining()
            || bytes.getInt(end) != Crc.of(Arrays.copyOf(bytes.array(), end))
            || in.uint8() != VERSION
        ? null
        : new Note(in.int64(), in.int64(), in.int64(), in.int64());
  }
}
