package io.quorate.core.wal;

import io.quorate.core.storage.Storage;
import io.quorate.core.storage.StorageException;
import io.quorate.core.storage.StorageFile;
import java.nio.ByteBuffer;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * A file of zeros that holds room for one manifest. A dead segment is deleted only after a new
 * manifest has been written, so a disk without any free block could otherwise never be freed.
 * Belongs to the files executor.
 */
final class ManifestReserve {
  private static final Logger log = LoggerFactory.getLogger(ManifestReserve.class);
  private static final int BYTES = 16 << 10;

  private final Storage storage;
  private final String path;
  private boolean held;

  ManifestReserve(Storage storage, String directory) {
    this.storage = storage;
    this.path = directory + "/reserve";
  }

  /** Takes the room if the disk has it. The log works without the reserve. */
  void hold() {
    if (held) {
      return;
    }
    try (StorageFile file = storage.exists(path) ? storage.open(path) : storage.create(path)) {
      file.write(0, ByteBuffer.allocate(BYTES));
      held = true;
    } catch (StorageException e) {
      log.debug("no room reserved for the manifest file={}", path, e);
    }
  }

  /** Frees the room. */
  void release() {
    held = false;
    storage.delete(path);
  }
}
