package io.quorate.replication.checkpoint;

import io.quorate.core.storage.NoSpaceException;
import io.quorate.core.storage.StorageException;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.function.Supplier;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Deletes old checkpoints from a full disk, one at a time, so that a new one fits. The newest
 * intact checkpoint of each job, newer ones, pinned ones and those in use stay. Thread-safe; all
 * methods block.
 */
final class CheckpointSpaceReclaimer {
  private static final Logger log = LoggerFactory.getLogger(CheckpointSpaceReclaimer.class);

  private final CheckpointFiles files;
  private final Busy busy;

  /** The last checkpoint of each job that was read whole and found intact: not read again. */
  private final Map<String, CheckpointId> intact = new TreeMap<>();

  private volatile int deletions;

  CheckpointSpaceReclaimer(CheckpointFiles files, Busy busy) {
    this.files = files;
    this.busy = busy;
  }

  /**
   * Runs {@code work}, and repeats it after each deletion while the disk is full.
   *
   * @throws NoSpaceException if no checkpoint may be deleted any more
   */
  <T> T call(Supplier<T> work) {
    while (true) {
      int before = deletions;
      try {
        return work.get();
      } catch (NoSpaceException e) {
        if (!deleteOldest(before)) {
          throw e;
        }
      }
    }
  }

  /** As {@link #call}. */
  void run(Runnable work) {
    call(() -> {
      work.run();
      return true;
    });
  }

  /**
   * Deletes one checkpoint, unless another thread has done so since {@code before} was read.
   *
   * @return false if none may be deleted
   */
  private synchronized boolean deleteOldest(int before) {
    if (deletions != before) {
      return true;
    }
    for (CheckpointId id : oldestFirst()) {
      if (files.pinned(id) || busy.holds(id)) {
        continue;
      }
      try {
        files.delete(id);
        log.warn("old checkpoint deleted because the disk is full id={}", id);
        deletions++;
        return true;
      } catch (StorageException e) {
        log.warn("checkpoint not deleted id={}", id, e);
      }
    }
    return false;
  }

  /** Returns the checkpoints that are older than the newest intact one of their job. */
  private Set<CheckpointId> oldestFirst() {
    Set<CheckpointId> old = new TreeSet<>();
    Retention.byJob(files)
        .forEach((job, newestFirst) -> {
          int newestIntact = 0;
          while (newestIntact < newestFirst.size()
              && !isIntact(job, newestFirst.get(newestIntact))) {
            newestIntact++;
          }
          newestFirst.stream().skip(newestIntact + 1L).forEach(old::add);
        });
    return old;
  }

  private boolean isIntact(String job, CheckpointId id) {
    if (id.equals(intact.get(job))) {
      return true;
    }
    if (!files.judge(id).isGood()) {
      return false;
    }
    intact.put(job, id);
    return true;
  }
}
