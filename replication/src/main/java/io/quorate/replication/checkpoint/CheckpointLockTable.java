package io.quorate.replication.checkpoint;

import io.quorate.core.storage.NoSpaceException;
import io.quorate.core.storage.Storage;
import io.quorate.core.storage.StorageException;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Distinguishes a save that is in progress from one that was interrupted by a crash. The writer of
 * a checkpoint holds a lock in its directory, which the operating system releases when the process
 * ends. Thread-safe; all methods block.
 */
final class CheckpointLockTable {
  private static final Logger log = LoggerFactory.getLogger(CheckpointLockTable.class);
  static final String FILE = "saving";

  private final Storage storage;
  private final Map<String, Storage.Lock> held = new TreeMap<>();

  /** The keys of {@link #held} that {@link #close} does not release. */
  private final Set<String> beyondClose = new TreeSet<>();

  CheckpointLockTable(Storage storage) {
    this.storage = storage;
  }

  /**
   * Marks the checkpoint in {@code directory} as being written, until {@link #release}.
   *
   * @throws StorageException if another store is writing the checkpoint
   */
  synchronized void take(String directory) {
    if (!held.containsKey(directory)) {
      held.put(directory, storage.lock(directory + "/" + FILE));
    }
  }

  /** As {@link #take}, for a writer that continues after {@link #close} and then releases. */
  synchronized void takeBeyondClose(String directory) {
    take(directory);
    beyondClose.add(directory);
  }

  /**
   * Returns whether no other store is writing the checkpoint, so that its directory may be changed.
   * If so, the lock is held here, unless the disk is too full even for a lock: then no other store
   * can start to write either.
   */
  synchronized boolean mayDelete(String directory) {
    try {
      take(directory);
      return true;
    } catch (NoSpaceException e) {
      log.info("deleting an unfinished checkpoint from a full disk directory={}", directory);
      return true;
    } catch (StorageException e) {
      log.info("unfinished checkpoint kept directory={} reason={}", directory, e.getMessage());
      return false;
    }
  }

  /** Releases the lock of a checkpoint that is complete or deleted. */
  synchronized void release(String directory) {
    beyondClose.remove(directory);
    Storage.Lock lock = held.remove(directory);
    if (lock != null) {
      storage.delete(directory + "/" + FILE);
      lock.close();
    }
  }

  /** Releases all locks except those of {@code except} and of {@link #takeBeyondClose}. */
  synchronized void close(Set<String> except) {
    for (String directory : List.copyOf(held.keySet())) {
      if (!except.contains(directory) && !beyondClose.contains(directory)) {
        held.remove(directory).close();
      }
    }
  }
}
