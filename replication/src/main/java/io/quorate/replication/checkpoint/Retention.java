package io.quorate.replication.checkpoint;

import io.quorate.core.storage.StorageException;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Decides what may be deleted, for each job on its own, since several may save in one directory.
 * The newest few, the pinned and those in use stay; and before anything older goes, one that stays
 * must have been read whole and found good. If none of them is good, the newest good one among the
 * older stays too.
 */
final class Retention {
  private static final Logger log = LoggerFactory.getLogger(Retention.class);

  private final CheckpointFiles files;
  private final int keepLast;

  Retention(CheckpointFiles files, int keepLast) {
    this.files = files;
    this.keepLast = keepLast;
  }

  /** The first word of the metadata {@code job}, which is its name in checkpoints of training. */
  static String jobOf(CheckpointInfo info) {
    return info.metadata().getOrDefault("job", "").split(" ", 2)[0];
  }

  /** Deletes what may go and returns it. */
  List<CheckpointId> collect(Set<CheckpointId> inUse) {
    List<CheckpointId> deleted = new ArrayList<>();
    byJob(files).values().forEach(own -> deleted.addAll(collect(own, inUse)));
    return deleted;
  }

  /** Returns the checkpoints of each job, newest first. */
  static Map<String, List<CheckpointId>> byJob(CheckpointFiles files) {
    Map<String, List<CheckpointId>> jobs = new LinkedHashMap<>();
    for (CheckpointId id : files.committed()) {
      jobs.computeIfAbsent(jobOf(files, id), job -> new ArrayList<>()).add(id);
    }
    return jobs;
  }

  private static String jobOf(CheckpointFiles files, CheckpointId id) {
    try {
      return jobOf(files.info(id));
    } catch (StorageException e) {
      // Its manifest is damaged: no job can use it.
      return "";
    }
  }

  private List<CheckpointId> collect(List<CheckpointId> own, Set<CheckpointId> inUse) {
    List<CheckpointId> kept = new ArrayList<>();
    List<CheckpointId> candidates = new ArrayList<>();
    for (CheckpointId id : own) {
      boolean stays = kept.size() < keepLast || files.pinned(id) || inUse.contains(id);
      (stays ? kept : candidates).add(id);
    }
    if (candidates.isEmpty() || kept.stream().anyMatch(id -> files.judge(id).isGood())) {
      return delete(candidates);
    }
    for (CheckpointId id : List.copyOf(candidates)) {
      if (files.judge(id).isGood()) {
        candidates.remove(id);
        return delete(candidates);
      }
    }
    // Nothing is good: nothing is deleted, somebody may still save parts of it.
    return List.of();
  }

  /** One that cannot be deleted, as it is write-protected, keeps no other one. */
  private List<CheckpointId> delete(List<CheckpointId> candidates) {
    List<CheckpointId> deleted = new ArrayList<>();
    for (CheckpointId id : candidates) {
      if (files.busy().holds(id)) {
        // The hold has begun while this collection waited for the disk.
        continue;
      }
      try {
        files.delete(id);
        deleted.add(id);
      } catch (StorageException e) {
        log.warn("checkpoint not deleted id={}", id, e);
      }
    }
    return deleted;
  }
}
