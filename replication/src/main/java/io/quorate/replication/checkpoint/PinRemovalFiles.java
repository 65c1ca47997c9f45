package io.quorate.replication.checkpoint;

import io.quorate.core.codec.Codec;
import io.quorate.core.storage.Storage;
import io.quorate.core.storage.StorageException;
import io.quorate.core.storage.StorageFile;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.util.SortedMap;
import java.util.TreeMap;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Records the pins that this node has removed and the archive may still have, so that a restart
 * completes their removal. The file {@code DIRECTORY/unpinned/ID} has the former holder in UTF-8,
 * and is empty for any holder. All methods block.
 */
record PinRemovalFiles(Storage storage, String directory) {
  private static final Logger log = LoggerFactory.getLogger(PinRemovalFiles.class);

  /** A full disk must not prevent an unpin, which is the way to free it. */
  void add(CheckpointId id, String holder) {
    try {
      storage.createDirectories(directory);
      storage.replace(directory + "/" + id, Codec.STRING.encode(holder));
    } catch (StorageException e) {
      log.warn("unpin not recorded, repeat it after a restart id={} reason={}", id, e.toString());
    }
  }

  void remove(CheckpointId id) {
    if (storage.exists(directory + "/" + id)) {
      storage.delete(directory + "/" + id);
      storage.syncDirectory(directory);
    }
  }

  /** The former holder of each recorded removal. */
  SortedMap<CheckpointId, String> all() {
    SortedMap<CheckpointId, String> holders = new TreeMap<>();
    for (String name : storage.list(directory)) {
      try (StorageFile file = storage.openToRead(directory + "/" + name)) {
        byte[] holder = new byte[Math.toIntExact(file.size())];
        file.read(0, ByteBuffer.wrap(holder));
        holders.put(CheckpointId.parse(name), new String(holder, StandardCharsets.UTF_8));
      } catch (IllegalArgumentException e) {
        log.debug("file is no record of an unpin name={}", name, e);
      }
    }
    return holders;
  }
}
