package io.quorate.replication.local.store;

import io.quorate.core.storage.NoSpaceException;
import io.quorate.core.storage.Storage;
import io.quorate.core.storage.StorageException;
import io.quorate.core.storage.StorageFile;
import java.nio.ByteBuffer;

/**
 * Marks a file whose sync has failed, and replaces it with a copy at the next start. All methods
 * block.
 *
 * <p>After such a failure, the page cache may show bytes that no later sync writes. A log that
 * continued behind them would have a gap after the next power failure. Rewriting them in place
 * could tear acknowledged data. The marker needs no sync, since it must last only as long as the
 * cache.
 */
final class FailedSyncRepair {
  private static final int BUFFER_BYTES = 64 << 10;

  private FailedSyncRepair() {}

  /** The name of the empty file that marks {@code name}. */
  static String markerOf(String name) {
    return name + ".unsynced";
  }

  /** As {@link StorageFile#force}, but marks the file before it throws. */
  static void force(Storage storage, StorageFile file, boolean metadata) {
    try {
      file.force(metadata);
    } catch (StorageException failure) {
      try {
        storage.create(markerOf(file.path())).close();
      } catch (StorageException unmarked) {
        failure.addSuppressed(unmarked);
      }
      throw failure;
    }
  }

  /** Makes all readable bytes of a marked file durable, and removes the marker. */
  static void repair(Storage storage, String path) {
    storage.replace(path, target -> copy(storage, path, target));
    storage.delete(markerOf(path));
  }

  private static void copy(Storage storage, String path, StorageFile target) {
    try (StorageFile source = storage.openToRead(path)) {
      ByteBuffer buffer = ByteBuffer.allocate(BUFFER_BYTES);
      for (long position = 0; position < source.size(); position += BUFFER_BYTES) {
        source.read(position, buffer.clear());
        target.write(position, buffer.flip());
      }
    } catch (NoSpaceException e) {
      // Other stores need the room that the partial copy takes.
      target.truncate(0);
      throw e;
    }
  }
}
