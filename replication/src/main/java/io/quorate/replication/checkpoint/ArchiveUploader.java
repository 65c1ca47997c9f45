package io.quorate.replication.checkpoint;

import io.quorate.core.Environment;
import io.quorate.core.storage.NoSpaceException;
import io.quorate.core.storage.StorageException;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;
import java.util.function.Predicate;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Copies checkpoints of this node to an archive, and deletes old ones there. All methods block and
 * belong to one thread at a time.
 */
final class ArchiveUploader {
  private static final Logger log = LoggerFactory.getLogger(ArchiveUploader.class);

  /** Some servers need this long to count the space of a deleted checkpoint as free. */
  private static final long QUOTA_LAG_NANOS = Duration.ofMinutes(5).toNanos();

  /**
   * The newest anonymous pins of this node's saves that {@code whenArchived} sets again, for each
   * job. All anonymous pins have the same holder, so a reader's pin and unpin may have removed
   * them.
   */
  private static final int RENEWED_PINS = 2;

  private final CheckpointArchive archive;
  private final ArchiveCheckpointIndex archived;
  private final CheckpointFiles files;
  private final Environment environment;
  private final ArchivePinUploader pins;

  /** False until the pins of earlier processes are on their way to the archive. */
  private boolean hasFoundPins;

  /** For each job whose last upload found the archive full: the time of its next deletion. */
  private final Map<String, Long> nextDeletionNanos = new TreeMap<>();

  /**
   * Checkpoints of this node that the archive lacks.
   *
   * @param newest at most one for each job
   */
  record Missing(List<CheckpointInfo> newest, List<CheckpointInfo> pinned) {}

  /** The end of an attempt that has not failed. Only a deferred upload is repeated. */
  enum Outcome {
    ARCHIVED,
    /** The archive has the checkpoint without its embedding rows, and its manifest is final. */
    WITHOUT_ROWS,
    /** Another node is uploading the checkpoint, or a newer one. */
    DEFERRED,
    /** The upload has failed, and another attempt would not help. */
    LOST,
    /** The rows are not uploaded, since a newer checkpoint of the job takes their place. */
    REPLACED
  }

  ArchiveUploader(
      CheckpointArchive archive,
      ArchiveCheckpointIndex archived,
      CheckpointFiles files,
      Environment environment) {
    this.pins = new ArchivePinUploader(archived, files);
    this.archive = archive;
    this.archived = archived;
    this.files = files;
    this.environment = environment;
  }

  ArchivePinUploader pins() {
    return pins;
  }

  /**
   * Returns the checkpoints to upload to an archive that has {@code ids}, newest first.
   *
   * @param isRequested true if the user waits for them; then deleted and damaged ones are uploaded
   *     again
   * @param isInUse selects the jobs whose newest checkpoint must have its embedding rows
   */
  Missing missingIn(List<CheckpointId> ids, boolean isRequested, Predicate<String> isInUse)
      throws IOException {
    if (!hasFoundPins) {
      pins.resume();
    }
    Missing missing = new Missing(new ArrayList<>(), new ArrayList<>());
    for (Map.Entry<String, List<CheckpointId>> job : Retention.byJob(files).entrySet()) {
      List<CheckpointInfo> here = readable(job.getValue());
      int newerPins = 0;
      for (CheckpointInfo info : here) {
        boolean isNewest = info.equals(here.get(0));
        boolean isPinned = files.pinned(info.id());
        if (isPinned && !hasFoundPins) {
          pins.found(info.id());
        }
        if (isRequested
            && isOwn(info)
            && files.isPinnedBy(info.id(), "")
            && newerPins++ < RENEWED_PINS) {
          pins.changed(info.id(), "");
        }
        boolean needsRows = isNewest && isInUse.test(job.getKey());
        if (!(isNewest || isPinned)
            || (ids.contains(info.id()) && (!isRequested || isSufficient(info, needsRows)))) {
          continue;
        }
        boolean isDeleted = !isRequested && files.wasArchived(info.id());
        if (isNewest && isMissingAsNewest(info, isDeleted, ids)) {
          missing.newest.add(info);
        }
        if (isPinned && (!isDeleted || isOwn(info))) {
          missing.pinned.add(info);
        }
      }
    }
    hasFoundPins = true;
    return missing;
  }

  private boolean isSufficient(CheckpointInfo info, boolean needsRows) throws IOException {
    if (!archived.hasIntact(info, isOwn(info))) {
      return false;
    }
    boolean lacksRows = archived.lacksRows(info);
    if (lacksRows && !needsRows) {
      log.warn("checkpoint is in the archive without the rows of its tables id={}", info.id());
    }
    return !(lacksRows && needsRows);
  }

  boolean isOwn(CheckpointInfo info) {
    return info.id().origin().equals(environment.self());
  }

  private List<CheckpointInfo> readable(List<CheckpointId> ids) {
    List<CheckpointInfo> infos = new ArrayList<>();
    for (CheckpointId id : ids) {
      try {
        infos.add(files.info(id));
      } catch (StorageException e) {
        // A collection may have deleted the checkpoint meanwhile.
        if (files.isCommitted(id)) {
          log.warn("checkpoint not archivable id={}", id, e);
        }
      }
    }
    return infos;
  }

  /**
   * A checkpoint that was archived once is taken to be deleted on purpose. The exception is an
   * archive without any checkpoint of the job: it may be new, and gets this node's own save.
   */
  private boolean isMissingAsNewest(CheckpointInfo info, boolean isDeleted, List<CheckpointId> ids)
      throws IOException {
    if (isDeleted && !isOwn(info)) {
      return false;
    }
    for (CheckpointId id : ids) {
      // Older manifests are read only if necessary: there may be thousands.
      if ((isDeleted || id.compareTo(info.id()) > 0)
          && archived.jobOf(id).equals(Retention.jobOf(info))) {
        return false;
      }
    }
    return true;
  }

  /** The outcome for a checkpoint that is deleted here, or that any node has archived by now. */
  Optional<Outcome> outcomeWithoutUpload(CheckpointInfo info) throws IOException {
    if (archived.newestFirst().contains(info.id()) && archived.hasIntact(info, isOwn(info))) {
      return Optional.of(uploaded(info));
    }
    return isDeleted(info.id()) ? Optional.of(Outcome.LOST) : Optional.empty();
  }

  boolean isPinned(CheckpointInfo info) {
    return files.pinned(info.id());
  }

  /** Returns whether a checkpoint has no pin, and the archive has a newer one of its job. */
  boolean isReplaced(CheckpointInfo info) throws IOException {
    return !files.pinned(info.id()) && !isMissingAsNewest(info, false, archived.newestFirst());
  }

  /** Uploads {@code content} as a shard of {@code info} that is not on this node's disk. */
  ShardInfo put(CheckpointInfo info, String name, byte[] content) throws IOException {
    ShardInfo shard = ShardDigest.of(name, content);
    try {
      archived.transfers().upload(info.id(), shard, ShardSource.of(content));
    } catch (IOException e) {
      makeRoomIfFull(info, e);
      throw e;
    }
    return shard;
  }

  /** Uploads a checkpoint whose embedding rows are in the archive already. */
  Outcome uploadWithRows(CheckpointInfo info, ArchiveRowIndex rows) throws IOException {
    boolean hasManifest = archived.newestFirst().contains(info.id());
    ShardInfo index = put(info, ArchiveRowIndex.NAME, rows.encode());
    Outcome outcome = upload(info, ArchiveRowIndex.naming(info, Optional.of(index)));
    // An existing manifest stays, and may name damaged parts that came from other nodes.
    return outcome == Outcome.ARCHIVED && hasManifest && !archived.verify(info.id(), true)
        ? Outcome.LOST
        : outcome;
  }

  private boolean isDeleted(CheckpointId id) {
    boolean isDeleted = !files.isCommitted(id);
    if (isDeleted) {
      log.warn("checkpoint was deleted before it was archived id={}", id);
    }
    return isDeleted;
  }

  /** Uploads a checkpoint without embedding rows. */
  Outcome upload(CheckpointInfo info) throws IOException {
    return upload(info, info);
  }

  private Outcome upload(CheckpointInfo info, CheckpointInfo manifest) throws IOException {
    CheckpointId id = info.id();
    if (isDeleted(id)) {
      return Outcome.LOST;
    }
    try {
      for (ShardInfo shard : info.shards()) {
        archived.transfers().upload(id, shard, out -> files.copy(id, shard, out));
      }
      if (!archived.commit(manifest)) {
        // Saved by another node of this name, or by this one before it lost its disk.
        log.error("archive has a different checkpoint with this id id={}", id);
        return Outcome.LOST;
      }
    } catch (IOException e) {
      makeRoomIfFull(info, e);
      throw e;
    } catch (StorageException e) {
      CheckpointVerdict verdict = files.judge(id);
      if (verdict.isGood() || verdict.state() == CheckpointVerdict.State.UNREADABLE) {
        throw e;
      }
      log.error("checkpoint is damaged on this node and is not archived id={}", id, e);
      return Outcome.LOST;
    }
    return uploaded(info);
  }

  private Outcome uploaded(CheckpointInfo info) throws IOException {
    CheckpointId id = info.id();
    nextDeletionNanos.remove(Retention.jobOf(info));
    files.markArchived(id);
    files.pinOf(id).ifPresent(holder -> pins.changed(id, holder));
    return archived.lacksRows(info) ? Outcome.WITHOUT_ROWS : Outcome.ARCHIVED;
  }

  /** Deletes unfinished uploads, and a checkpoint if that has not helped the last attempt. */
  private void makeRoomIfFull(CheckpointInfo refused, IOException failure) {
    if (!(failure.getCause() instanceof NoSpaceException)) {
      return;
    }
    String job = Retention.jobOf(refused);
    long now = environment.clock().monotonicNanos();
    Long due = nextDeletionNanos.putIfAbsent(job, now);
    try {
      archive.deleteUnfinishedExcept(refused.id());
      if (due != null && now - due >= 0) {
        nextDeletionNanos.put(job, now + QUOTA_LAG_NANOS);
        Optional<CheckpointId> whole = newestWithRows(refused);
        archived.deleteOldest(
            job, files::pinned, id -> whole.equals(Optional.of(id)) || pins.isPinned(id));
      }
    } catch (IOException e) {
      log.warn("cannot free space in the full checkpoint archive reason={}", e.toString());
    }
  }

  /** The checkpoint from which the job of {@code info} can resume, if newer ones lack rows. */
  private Optional<CheckpointId> newestWithRows(CheckpointInfo info) throws IOException {
    return ArchiveRowIndex.snapshotOf(info).isEmpty()
        ? Optional.empty()
        : archived.newestWithRows(Retention.jobOf(info));
  }

  /** Deletes the checkpoints that {@code uploaded} replaces, and abandoned uploads. */
  Void deleteOld(CheckpointInfo uploaded) throws IOException {
    try {
      Optional<CheckpointId> whole = newestWithRows(uploaded);
      archived.deleteOld(
          uploaded, id -> files.pinned(id) || whole.equals(Optional.of(id)), pins::isPinned);
    } finally {
      archive.deleteUnfinished();
    }
    return null;
  }
}
