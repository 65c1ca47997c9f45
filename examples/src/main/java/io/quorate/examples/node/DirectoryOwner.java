package io.quorate.examples.node;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.quorate.consensus.cluster.ClusterOptions;
import io.quorate.core.storage.Storage;
import io.quorate.core.storage.StorageException;
import io.quorate.core.storage.StorageFile;
import java.nio.ByteBuffer;
import java.util.Arrays;

/**
 * The file {@code owner}: one line of text that names the node of a directory, and its cluster once
 * the node is a member. A {@code Cluster} refuses a foreign directory only when it meets other
 * nodes.
 */
final class DirectoryOwner {
  private static final String FILE = "owner";

  /** Enough of a damaged or foreign file for a message. */
  private static final int EXTRA_BYTES = 256;

  private final Storage storage;
  private final String node;
  private final String member;

  DirectoryOwner(Storage storage, ClusterOptions options) {
    this.storage = storage;
    this.node = "node " + options.environment().self();
    this.member =
        "%s of the cluster %s, which began with %s"
            .formatted(node, options.environment().cluster(), options.initialMembers());
  }

  /**
   * Accepts a directory that names this owner, or none.
   *
   * @return whether the directory names the cluster too
   * @throws StorageException if the file has another content
   */
  boolean check() {
    if (!storage.exists(FILE)) {
      return false;
    }
    byte[] expected = member.getBytes(UTF_8);
    byte[] found = read(storage, FILE, expected.length + EXTRA_BYTES);
    int offset = Arrays.mismatch(found, expected);
    String owner = new String(found, UTF_8);
    if (offset >= 0 && !owner.equals(node)) {
      throw new StorageException(
          "file %s at offset %d belongs to %s, not to %s; if the file is wrong, delete only that file"
              .formatted(FILE, offset, owner, member));
    }
    return offset < 0;
  }

  void recordNode() {
    if (!storage.exists(FILE)) {
      storage.replace(FILE, node.getBytes(UTF_8));
    }
  }

  void recordCluster() {
    storage.replace(FILE, member.getBytes(UTF_8));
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
