package io.quorate.examples.node;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.quorate.consensus.cluster.ClusterOptions;
import io.quorate.core.storage.Storage;
import io.quorate.core.storage.StorageException;
import io.quorate.core.storage.StorageFile;
import java.nio.ByteBuffer;
import java.util.Arrays;

/**
 * The file {@code owner}: one line of text that names the node and the cluster of a directory. A
 * {@code Cluster} refuses a foreign directory only once it meets other nodes.
 */
final class DirectoryOwner {
  private static final String FILE = "owner";

  /** Enough of a damaged or foreign file for a message. */
  private static final int EXTRA_BYTES = 256;

  private final Storage storage;
  private final String line;

  DirectoryOwner(Storage storage, ClusterOptions options) {
    this.storage = storage;
    this.line =
        "node %s of the cluster %s, which began with %s"
            .formatted(
                options.environment().self(),
                options.environment().cluster(),
                options.initialMembers());
  }

  boolean isRecorded() {
    return storage.exists(FILE);
  }

  void record() {
    storage.replace(FILE, line.getBytes(UTF_8));
  }

  /**
   * Accepts a directory that names this owner, or none.
   *
   * @throws StorageException if the file has another content
   */
  void check() {
    if (!isRecorded()) {
      return;
    }
    byte[] expected = line.getBytes(UTF_8);
    byte[] found = read(storage, FILE, expected.length + EXTRA_BYTES);
    int offset = Arrays.mismatch(found, expected);
    if (offset >= 0) {
      throw new StorageException(
          "file %s at offset %d belongs to %s, not to %s"
              .formatted(FILE, offset, new String(found, UTF_8), line));
    }
  }

  /** Reads the beginning of a file. */
  static byte[] read(Storage storage, String path, int maxBytes) {
    try (StorageFile file = storage.openToRead(path)) {
      byte[] bytes = new byte[(int) Math.min(file.size(), maxBytes)];
      file.read(0, ByteBuffer.wrap(bytes));
      return bytes;
    }
  }
}
