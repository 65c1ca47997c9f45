package io.quorate.replication.checkpoint;

import io.quorate.core.storage.Storage;
import io.quorate.core.storage.StorageException;
import io.quorate.core.storage.StorageFile;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.util.Optional;
import java.util.function.BiConsumer;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Records the pins that have changed on this node and may differ in the archive, so that a restart
 * completes their copy. All methods block.
 *
 * <pre>
 * DIRECTORY/pin-changes/HASH-ID   a holder in UTF-8; HASH are the first 16 digits of its SHA-256
 * DIRECTORY/pin-changes/all-ID    empty; the pins of all holders were removed
 * </pre>
 *
 * <p>In all methods, an absent holder stands for all holders.
 */
record PinChangeFiles(Storage storage, String directory) {
  private static final Logger log = LoggerFactory.getLogger(PinChangeFiles.class);
  private static final String ALL = "all";
  private static final int HASH_DIGITS = 16;

  /** A full disk must not prevent an unpin, which is the way to free it. */
  void add(CheckpointId id, Optional<String> holder) {
    try {
      storage.createDirectories(directory);
      storage.replace(path(id, holder), holder.orElse("").getBytes(StandardCharsets.UTF_8));
    } catch (StorageException e) {
      log.warn(
          "change of a pin not recorded, repeat it after a restart id={} reason={}",
          id,
          e.toString());
    }
  }

  void remove(CheckpointId id, Optional<String> holder) {
    if (storage.exists(path(id, holder))) {
      storage.delete(path(id, holder));
      storage.syncDirectory(directory);
    }
  }

  void forEach(BiConsumer<CheckpointId, Optional<String>> action) {
    for (String name : storage.list(directory)) {
      String path = directory + "/" + name;
      try (StorageFile file = storage.openToRead(path)) {
        CheckpointId id = CheckpointId.parse(name.substring(name.indexOf('-') + 1));
        byte[] content = new byte[Math.toIntExact(file.size())];
        file.read(0, ByteBuffer.wrap(content));
        Optional<String> holder =
            name.startsWith(ALL)
                ? Optional.empty()
                : Optional.of(new String(content, StandardCharsets.UTF_8));
        if (path.equals(path(id, holder))) {
          action.accept(id, holder);
        }
      } catch (IllegalArgumentException e) {
        log.debug("file is no record of a pin name={}", name, e);
      }
    }
  }

  private String path(CheckpointId id, Optional<String> holder) {
    return directory + "/" + holder.map(PinChangeFiles::hash).orElse(ALL) + "-" + id;
  }

  private static String hash(String holder) {
    byte[] content = holder.getBytes(StandardCharsets.UTF_8);
    return ShardDigest.of("holder", content).sha256().substring(0, HASH_DIGITS);
  }
}
