package io.quorate.replication.quorum.node;

import io.quorate.core.checksum.ChecksummedFile;
import io.quorate.core.codec.ByteWriter;
import io.quorate.core.codec.MalformedException;
import io.quorate.core.storage.CorruptionException;
import io.quorate.core.storage.NoSpaceException;
import io.quorate.core.storage.Storage;
import io.quorate.core.storage.StorageException;
import io.quorate.core.storage.StorageFile;
import io.quorate.replication.quorum.PlacementState;
import java.nio.ByteBuffer;
import java.util.Optional;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Stores the placement state that this node has adopted, so that a restart never returns to an
 * earlier state. Peers rely on this node to refuse requests of earlier epochs.
 *
 * <pre>
 * block     the state, see {@link PlacementState}
 * varint    the generation of the store; absent if it is 1
 * 4 bytes   CRC32C of all before
 * </pre>
 *
 * <p>The file is replaced as a whole: a spare file is overwritten, forced and renamed. The next
 * spare file takes the space of the replaced one, so that the placement can change on a full disk.
 * All methods block. Belongs to one thread.
 */
final class PlacementFile {
  private static final Logger log = LoggerFactory.getLogger(PlacementFile.class);

  private static final int MAX_BYTES = 16 << 20;
  private static final int BLOCK_BYTES = 4_096;
  private static final String FILE = "placement";
  private static final String SPARE = "placement-spare";

  private final Storage storage;
  private final String directory;

  PlacementFile(Storage storage, String directory) {
    this.storage = storage;
    this.directory = directory;
  }

  /** The contents of the file. */
  record Kept(PlacementState state, long generation) {}

  void write(PlacementState state, long generation) {
    ByteWriter content = new ByteWriter().block(PlacementState.CODEC.encode(state));
    byte[] bytes = ChecksummedFile.encode(generation == 1 ? content : content.varint(generation));
    String spare = directory + "/" + SPARE;
    storage.createDirectories(directory);
    try (StorageFile file = storage.exists(spare) ? storage.open(spare) : storage.create(spare)) {
      file.write(0, ByteBuffer.wrap(bytes));
      file.truncate(bytes.length);
      file.force(true);
    }
    storage.rename(spare, directory + "/" + FILE);
    storage.syncDirectory(directory);
    try (StorageFile file = storage.create(spare)) {
      // A full disk has room for the first write at least.
      file.write(0, ByteBuffer.allocate(bytes.length));
      file.write(0, ByteBuffer.allocate(roomBytes(state)));
    } catch (NoSpaceException e) {
      log.debug("no room kept for the next placement directory={}", directory, e);
    }
  }

  /** A state in which keys move has two placements, of which the second may be larger. */
  private static int roomBytes(PlacementState state) {
    int settledBytes = PlacementState.CODEC.encode(PlacementState.first(state.current())).length;
    return (3 * settledBytes / BLOCK_BYTES + 1) * BLOCK_BYTES;
  }

  /** Restores the spare file, which a power failure may shorten and release 4aa5a810 lacks. */
  void keepRoom(PlacementState state, long generation) {
    try {
      if (!extendSpare(roomBytes(state))) {
        write(state, generation);
      }
    } catch (StorageException e) {
      log.debug("no room kept for the next placement directory={}", directory, e);
    }
  }

  /** Returns false if there is no spare file. */
  private boolean extendSpare(int bytes) {
    try (StorageFile file = storage.open(directory + "/" + SPARE)) {
      if (file.size() < bytes) {
        file.write(0, ByteBuffer.allocate(bytes));
      }
      return true;
    } catch (StorageException e) {
      if (e.problem() != StorageException.Problem.MISSING) {
        throw e;
      }
      return false;
    }
  }

  /**
   * The last written state; empty on a new disk.
   *
   * @throws CorruptionException if it is damaged
   */
  Optional<Kept> read() {
    String path = directory + "/" + FILE;
    try {
      return ChecksummedFile.find(storage, path, MAX_BYTES)
          .map(in ->
              new Kept(
                  PlacementState.CODEC.decode(in.block()), in.remaining() > 0 ? in.varint() : 1));
    } catch (MalformedException e) {
      throw new CorruptionException(path, 0, e.getMessage());
    }
  }
}
