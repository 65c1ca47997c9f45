package io.quorate.consensus.raft.storage;

import io.quorate.core.storage.Storage;
import java.util.List;

/**
 * Marks groups for a forced recovery: the node becomes their only voter when it next opens them.
 * Each such group has an empty file {@code raft-recovery/GROUP}, until the change is committed. All
 * methods block.
 */
public final class ForcedRecoveryMarkers {
  private static final String DIRECTORY = "raft-recovery";

  private final Storage storage;

  public ForcedRecoveryMarkers(Storage storage) {
    this.storage = storage;
  }

  public List<String> groups() {
    return storage.list(DIRECTORY);
  }

  /** Durable when this returns. */
  public void add(String group) {
    storage.createDirectories(DIRECTORY);
    if (!storage.exists(DIRECTORY + "/" + group)) {
      storage.create(DIRECTORY + "/" + group).close();
    }
    storage.syncDirectory(DIRECTORY);
  }

  /** Durable when this returns. */
  public void remove(String group) {
    storage.delete(DIRECTORY + "/" + group);
    storage.syncDirectory(DIRECTORY);
  }
}
