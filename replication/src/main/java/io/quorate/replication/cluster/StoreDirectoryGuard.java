package io.quorate.replication.cluster;

import io.quorate.core.catalog.ComponentId;
import io.quorate.core.checksum.ChecksummedFile;
import io.quorate.core.codec.ByteReader;
import io.quorate.core.codec.ByteWriter;
import io.quorate.core.storage.Storage;
import io.quorate.core.storage.StorageException;
import java.util.Optional;

/**
 * Refuses to open a named store in a new directory while its former directory has the data.
 *
 * <p>A store whose directory is not the default one has the file {@code KIND.NAME.directory}:
 *
 * <pre>
 * 1 byte    version, 1
 * text      the directory
 * 4 bytes   CRC32C of all before
 * </pre>
 */
final class StoreDirectoryGuard {
  private static final int VERSION = 1;
  private static final int MAX_BYTES = 8 << 10;

  private final Storage storage;
  private final ComponentId id;
  private final String path;

  StoreDirectoryGuard(Storage storage, ComponentId id) {
    this.storage = storage;
    this.id = id;
    this.path = id.kind() + "." + id.name() + ".directory";
  }

  /**
   * Checks and records {@code directory}. Blocks.
   *
   * @throws StorageException if the store would not find its data there
   */
  void enter(String directory) {
    String usual = id.kind().equals("quorum") ? id.name() + "/cells" : id.name();
    Optional<String> recorded = ChecksummedFile.find(storage, path, MAX_BYTES).map(this::read);
    String former = recorded.orElse(usual);
    if (former.equals(directory)) {
      return;
    }
    if (hasData(former) && !hasData(directory)) {
      throw new StorageException(
          "store "
              + id.name()
              + " has its data in the directory "
              + former
              + ", but its options name "
              + directory
              + ": use defaults() or the former directory in the options, or move the files");
    }
    ChecksummedFile.write(storage, path, new ByteWriter().int8(VERSION).text(directory));
  }

  private String read(ByteReader in) {
    int version = in.uint8();
    if (version != VERSION) {
      throw new StorageException(
          path + " was written by a newer release, in form " + version + ": start that release");
    }
    return in.text();
  }

  private boolean hasData(String directory) {
    if (!id.kind().equals("checkpoints")) {
      return storage.exists(directory + "/identity");
    }
    return storage.exists(directory)
        && storage.list(directory).stream()
            .anyMatch(checkpoint -> storage.exists(directory + "/" + checkpoint + "/manifest"));
  }
}
