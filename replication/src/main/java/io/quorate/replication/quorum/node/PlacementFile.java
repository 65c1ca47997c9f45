package io.quorate.replication.quorum.node;

import io.quorate.core.checksum.ChecksummedFile;
import io.quorate.core.codec.ByteWriter;
import io.quorate.core.codec.MalformedException;
import io.quorate.core.storage.CorruptionException;
import io.quorate.core.storage.Storage;
import io.quorate.replication.quorum.PlacementState;
import java.util.Optional;

/**
 * The state of the placement that this node goes by, kept so that no start goes by an earlier one:
 * peers have been promised that requests of earlier epochs are refused here.
 *
 * <pre>
 * block     the state, see {@link PlacementState}
 * 4 bytes   CRC32C of all before
 * </pre>
 *
 * <p>Replaced whole: written beside, forced, renamed. All methods block. Belongs to one thread.
 */
final class PlacementFile {
  private static final int MAX_BYTES = 16 << 20;
  private static final String FILE = "placement";

  private final Storage storage;
  private final String directory;

  PlacementFile(Storage storage, String directory) {
    this.storage = storage;
    this.directory = directory;
  }

  void write(PlacementState state) {
    ByteWriter out = new ByteWriter();
    out.block(PlacementState.CODEC.encode(state));
    storage.createDirectories(directory);
    ChecksummedFile.write(storage, directory + "/" + FILE, out);
  }

  /**
   * The last written state; empty on a new disk.
   *
   * @throws CorruptionException if it is damaged
   */
  Optional<PlacementState> read() {
    String path = directory + "/" + FILE;
    try {
      return ChecksummedFile.find(storage, path, MAX_BYTES)
          .map(in -> PlacementState.CODEC.decode(in.block()));
    } catch (MalformedException e) {
      throw new CorruptionException(path, 0, e.getMessage());
    }
  }
}
