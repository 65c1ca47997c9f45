package io.quorate.replication.checkpoint;

import io.quorate.core.storage.StorageException;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.function.Predicate;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Finds the newest valid checkpoint on this node. Blocks. */
final class NewestCheckpointFinder {
  private static final Logger log = LoggerFactory.getLogger(NewestCheckpointFinder.class);

  private final CheckpointFiles files;
  private final boolean readOnly;
  private final Predicate<CheckpointInfo> isDeleted;

  /**
   * Searches {@code files}.
   *
   * @param readOnly whether damaged checkpoints stay in their place
   * @param isDeleted identifies the checkpoints that stay only because they are in use
   */
  NewestCheckpointFinder(
      CheckpointFiles files, boolean readOnly, Predicate<CheckpointInfo> isDeleted) {
    this.isDeleted = isDeleted;
    this.files = files;
    this.readOnly = readOnly;
  }

  /**
   * The checkpoints on this node.
   *
   * @param good the newest one without errors
   * @param problems the errors of newer ones, or of all if none is valid
   * @param unreadable those of {@code problems} that may be valid, but could not be read
   */
  record Here(
      Optional<CheckpointInfo> good,
      SortedMap<CheckpointId, String> problems,
      SortedMap<CheckpointId, String> unreadable) {
    /**
     * Returns {@code found}, from this node or a peer. Fails if a newer local checkpoint may be
     * valid, or if none was found although checkpoints exist.
     *
     * @throws UnreadableCheckpointsException in these cases
     */
    Optional<CheckpointInfo> requireUsable(String directory, Optional<CheckpointInfo> found) {
      Map<CheckpointId, String> newer = new TreeMap<>(found.isEmpty() ? problems : unreadable);
      newer.keySet().removeIf(id -> found.isPresent() && id.compareTo(found.get().id()) <= 0);
      if (!newer.isEmpty()) {
        throw new UnreadableCheckpointsException(directory, newer);
      }
      return found;
    }
  }

  Here find() {
    return find(id -> true);
  }

  private Here find(Predicate<CheckpointId> isWanted) {
    Here here = findAmong(files.committed().stream().filter(isWanted).toList());
    if (here.good.isEmpty()) {
      files.setAside().stream()
          .filter(isWanted)
          .forEach(id -> here.problems.putIfAbsent(id, "it was set aside as damaged"));
    }
    return here;
  }

  /** As {@link #find()}, without the checkpoints whose manifests name another job. */
  Here findOf(String job) {
    return find(id -> mayBelongTo(job, id));
  }

  private boolean mayBelongTo(String job, CheckpointId id) {
    try {
      CheckpointInfo info = files.isCommitted(id) ? files.info(id) : files.setAsideInfo(id);
      return Retention.jobOf(info).equals(job);
    } catch (StorageException e) {
      return true;
    }
  }

  private Here findAmong(List<CheckpointId> newestFirst) {
    SortedMap<CheckpointId, String> problems = new TreeMap<>();
    SortedMap<CheckpointId, String> unreadable = new TreeMap<>();
    for (CheckpointId id : newestFirst) {
      CheckpointVerdict verdict = files.judge(id);
      if (verdict.isGood()) {
        CheckpointInfo info = files.info(id);
        if (isDeleted.test(info)) {
          continue;
        }
        return new Here(Optional.of(info), problems, unreadable);
      }
      if (verdict.state() == CheckpointVerdict.State.GONE) {
        continue;
      }
      problems.put(id, verdict.problem());
      log.error(
          "checkpoint unusable id={} state={} problem={}", id, verdict.state(), verdict.problem());
      if (verdict.state() == CheckpointVerdict.State.UNREADABLE) {
        unreadable.put(id, verdict.problem());
      } else if (verdict.state() == CheckpointVerdict.State.DAMAGED && !readOnly) {
        setAside(id);
      }
    }
    return new Here(Optional.empty(), problems, unreadable);
  }

  private void setAside(CheckpointId id) {
    try {
      files.quarantine(id);
    } catch (StorageException e) {
      log.warn("damaged checkpoint kept id={}", id, e);
    }
  }
}
