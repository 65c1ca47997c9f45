package io.quorate.consensus.raft.storage;

import io.quorate.core.checksum.ChecksummedFile;
import io.quorate.core.codec.ByteReader;
import io.quorate.core.codec.ByteWriter;
import io.quorate.core.codec.MalformedException;
import io.quorate.core.storage.CorruptionException;
import io.quorate.core.storage.Storage;

/**
 * Records the groups whose data was deleted on this node. Such a group has another directory id
 * from then on, as on a new disk: this node may have voted or acknowledged entries there, so it has
 * no vote in the same group until it has caught up.
 *
 * <p>Each group has a file, where released nodes do not look. All methods block.
 *
 * <pre>
 * bytes  field
 * 1      version, 1
 * 4      number that changes the directory id, different after each deletion
 * 4      CRC32C of all before
 * </pre>
 */
public final class GroupDeletionMarkers {
  private static final String DIRECTORY = "raft-premises";
  private static final int VERSION = 1;
  private static final int BYTES = 9;

  private final Storage storage;

  public GroupDeletionMarkers(Storage storage) {
    this.storage = storage;
  }

  /** Returns the directory id for {@code group} in a directory with the id {@code birth}. */
  public long birth(String group, long birth) {
    long change = storage.exists(path(group)) ? read(path(group)) : 0;
    // Ids of copies share their upper half, which must not make this one a copy of the former.
    return Math.max(1, (birth ^ change << 32) & Long.MAX_VALUE);
  }

  /** Records a deletion; durable when this returns. */
  public void add(String group, int random) {
    long before = storage.exists(path(group)) ? read(path(group)) : 0;
    int next = Math.max(1, random & Integer.MAX_VALUE);
    ByteWriter content =
        new ByteWriter(BYTES).int8(VERSION).int32(next == before ? next ^ 2 : next);
    storage.createDirectories(DIRECTORY);
    ChecksummedFile.write(storage, path(group), content);
  }

  private int read(String path) {
    try {
      ByteReader in = ChecksummedFile.read(storage, path, BYTES);
      in.expectVersion(VERSION, "record of a deletion");
      return in.int32();
    } catch (MalformedException e) {
      throw new CorruptionException(path, 0, e.getMessage());
    }
  }

  private static String path(String group) {
    return DIRECTORY + "/deleted-" + group;
  }
}
