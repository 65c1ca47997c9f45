package io.quorate.replication.checkpoint;

import io.quorate.core.storage.StorageException;
import java.io.IOException;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.function.Predicate;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Copies the newest intact checkpoint of an archive to this node. All methods block and belong to
 * one thread at a time.
 */
final class ArchiveDownloader {
  private static final Logger log = LoggerFactory.getLogger(ArchiveDownloader.class);

  private final CheckpointArchive archive;
  private final ArchiveCheckpointIndex archived;
  private final CheckpointFiles files;
  private final Predicate<CheckpointInfo> isDeleted;

  /** The last checkpoint that was reported as differing from the archive; null before the first. */
  private CheckpointId lastReported;

  ArchiveDownloader(
      CheckpointArchive archive,
      ArchiveCheckpointIndex archived,
      CheckpointFiles files,
      Predicate<CheckpointInfo> isDeleted) {
    this.isDeleted = isDeleted;
    this.archive = archive;
    this.archived = archived;
    this.files = files;
  }

  /**
   * Returns the newest intact checkpoint if it is newer than {@code local}, or else that.
   *
   * @param job empty for all jobs
   */
  Optional<CheckpointInfo> newerThan(Optional<CheckpointInfo> local, Optional<String> job)
      throws IOException {
    SortedMap<CheckpointId, String> damaged = new TreeMap<>();
    Set<CheckpointId> ofOtherJobs = new TreeSet<>();
    List<CheckpointId> ids = archived.newestFirst();
    while (true) {
      Optional<CheckpointId> newest =
          ids.stream()
              .filter(id -> !damaged.containsKey(id) && !ofOtherJobs.contains(id))
              .findFirst()
              .filter(id -> local.isEmpty() || isNewer(id, local.get()));
      if (newest.isEmpty()) {
        break;
      }
      CheckpointId id = newest.get();
      try {
        Optional<CheckpointInfo> found = downloadOrRepeat(id, job);
        if (found.isPresent()) {
          return found;
        }
        ofOtherJobs.add(id);
      } catch (IOException | StorageException e) {
        ids = archived.newestFirst();
        if (!ids.contains(id)) {
          log.warn(
              "checkpoint was deleted in the archive during its download; if this repeats, raise"
                  + " keepLast of the node that saves id={}",
              id);
        } else if (ArchiveCheckpointIndex.isDamage(e)) {
          log.error("archived checkpoint unusable id={}", id, e);
          damaged.put(id, String.valueOf(e.getMessage()));
        } else {
          throw e;
        }
      }
    }
    if (local.isEmpty() && !damaged.isEmpty()) {
      throw new IOException(
          (ofOtherJobs.isEmpty()
                  ? "all its checkpoints are damaged"
                  : "it has no intact checkpoint of this job, and the following are damaged")
              + "; if no proxy alters the downloads, delete them in the archive to start without"
              + " one: "
              + damaged);
    }
    if (local.isPresent() && !ids.contains(local.get().id())) {
      warnIfDeleted(local.get().id());
    }
    return local;
  }

  /** An equal id is newer if the checkpoint was deleted in the archive and a later save took it. */
  private boolean isNewer(CheckpointId id, CheckpointInfo local) {
    if (!id.equals(local.id())) {
      return id.compareTo(local.id()) > 0;
    }
    try {
      CheckpointInfo other = archived.info(id);
      if (other.equals(local)) {
        return false;
      }
      boolean isReplaced = files.wasArchived(id);
      if (!isReplaced && !id.equals(lastReported)) {
        lastReported = id;
        log.warn(
            "the archive has a different checkpoint with this id; using the one on this node,"
                + " delete its directory to use the archived one id={} step={} archivedStep={}",
            id,
            local.step(),
            other.step());
      }
      return isReplaced;
    } catch (IOException | StorageException e) {
      log.debug("archived manifest not compared id={}", local.id(), e);
      return false;
    }
  }

  private void warnIfDeleted(CheckpointId id) {
    if (!id.equals(lastReported) && files.wasArchived(id)) {
      lastReported = id;
      log.warn(
          "the archive lacks the newest checkpoint of this node; if it was deleted there on"
              + " purpose, delete its directory too id={}",
          id);
    }
  }

  /** Downloads {@code id}; empty if the archive lacks it, or it is deleted. */
  Optional<CheckpointInfo> fetch(CheckpointId id) throws IOException {
    return archived.newestFirst().contains(id)
        ? downloadOrRepeat(id, Optional.empty())
        : Optional.empty();
  }

  /** Downloads the newest intact checkpoint of {@code job} before {@code later} that has rows. */
  Optional<CheckpointInfo> previousWithRows(CheckpointId later, String job) throws IOException {
    for (CheckpointId id : archived.newestFirst()) {
      try {
        Optional<CheckpointInfo> found =
            id.compareTo(later) < 0 && archived.hasRows(id)
                ? downloadOrRepeat(id, Optional.of(job))
                : Optional.empty();
        if (found.isPresent()) {
          return found;
        }
      } catch (IOException | StorageException e) {
        if (!ArchiveCheckpointIndex.isDamage(e)) {
          throw e;
        }
        log.error("archived checkpoint unusable id={}", id, e);
      }
    }
    return Optional.empty();
  }

  /** Repeats a damaged download once: the damage may have happened in transit. */
  private Optional<CheckpointInfo> downloadOrRepeat(CheckpointId id, Optional<String> job)
      throws IOException {
    try {
      return download(id, job);
    } catch (IOException | StorageException e) {
      if (!ArchiveCheckpointIndex.isDamage(e) || !archive.list().contains(id)) {
        throw e;
      }
      log.warn("checkpoint download damaged, will retry id={} reason={}", id, e.getMessage());
      return download(id, job);
    }
  }

  /** Returns an empty result if the checkpoint belongs to another job, or is deleted. */
  private Optional<CheckpointInfo> download(CheckpointId id, Optional<String> job)
      throws IOException {
    CheckpointInfo info = archived.info(id);
    if ((job.isPresent() && !job.get().equals(Retention.jobOf(info))) || isDeleted.test(info)) {
      return Optional.empty();
    }
    if (files.prepareDownload(info)) {
      downloadShards(info);
    }
    return Optional.of(info);
  }

  private void downloadShards(CheckpointInfo info) throws IOException {
    CheckpointId id = info.id();
    try {
      for (ShardInfo shard : info.shards()) {
        ArchiveCheckpointIndex.requireIntact(
            id,
            shard,
            files.writeShard(
                id, shard.name(), out -> archived.transfers().download(id, shard, out)));
      }
      archived.markIntact(info);
      files.markArchived(id);
      files.commit(info);
    } catch (IOException | RuntimeException | Error e) {
      // Releases the lock, for which other stores may wait.
      files.abandonDownload(id);
      throw e;
    }
  }
}
