package io.quorate.replication.checkpoint;

import io.quorate.core.storage.StorageException;
import java.io.IOException;
import java.util.List;
import java.util.Optional;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.function.Predicate;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Copies the newest intact checkpoint of an archive to this node. All methods block and belong to
 * one thread at a time.
 */
final class Downloads {
  private static final Logger log = LoggerFactory.getLogger(Downloads.class);

  private final CheckpointArchive archive;
  private final ArchivedCheckpoints archived;
  private final CheckpointFiles files;

  /** The last checkpoint that was reported as deleted; null before the first. */
  private CheckpointId lastReported;

  Downloads(CheckpointArchive archive, ArchivedCheckpoints archived, CheckpointFiles files) {
    this.archive = archive;
    this.archived = archived;
    this.files = files;
  }

  /** Returns the newest intact checkpoint if it is newer than {@code local}, or else that. */
  Optional<CheckpointInfo> newerThan(Optional<CheckpointInfo> local) throws IOException {
    SortedMap<CheckpointId, String> damaged = new TreeMap<>();
    List<CheckpointId> ids = archived.newestFirst();
    Predicate<CheckpointId> isNewer =
        id ->
            local.isEmpty()
                || id.compareTo(local.get().id()) > 0
                || (id.equals(local.get().id()) && isReplaced(local.get()));
    while (true) {
      Optional<CheckpointId> newest =
          ids.stream().filter(id -> !damaged.containsKey(id)).findFirst().filter(isNewer);
      if (newest.isEmpty()) {
        break;
      }
      CheckpointId id = newest.get();
      try {
        return Optional.of(downloadOrRepeat(id));
      } catch (IOException | StorageException e) {
        ids = archived.newestFirst();
        if (!ids.contains(id)) {
          log.warn(
              "checkpoint was deleted in the archive during its download; if this repeats, raise"
                  + " keepLast of the node that saves id={}",
              id);
        } else if (ArchivedCheckpoints.isDamage(e)) {
          log.error("archived checkpoint unusable id={}", id, e);
          damaged.put(id, String.valueOf(e.getMessage()));
        } else {
          throw e;
        }
      }
    }
    if (local.isEmpty() && !damaged.isEmpty()) {
      throw new IOException(
          "all its checkpoints are damaged; if no proxy alters the downloads, delete them in the"
              + " archive to start without one: "
              + damaged);
    }
    if (local.isPresent() && !ids.contains(local.get().id())) {
      warnIfDeleted(local.get().id());
    }
    return local;
  }

  /** Returns whether the checkpoint was deleted in the archive, and a later save took its id. */
  private boolean isReplaced(CheckpointInfo local) {
    try {
      return files.wasArchived(local.id()) && !archived.info(local.id()).equals(local);
    } catch (IOException | StorageException e) {
      log.debug("archived manifest not compared id={}", local.id(), e);
      return false;
    }
  }

  private void warnIfDeleted(CheckpointId id) {
    if (!id.equals(lastReported) && files.wasArchived(id)) {
      lastReported = id;
      log.warn(
          "the newest checkpoint on this node is no longer in the archive; delete its directory if"
              + " it must not be used id={}",
          id);
    }
  }

  /** Repeats a damaged download once: the damage may have happened in transit. */
  private CheckpointInfo downloadOrRepeat(CheckpointId id) throws IOException {
    try {
      return download(id);
    } catch (IOException | StorageException e) {
      if (!ArchivedCheckpoints.isDamage(e) || !archive.list().contains(id)) {
        throw e;
      }
      log.warn("checkpoint download damaged, will retry id={} reason={}", id, e.getMessage());
      return download(id);
    }
  }

  private CheckpointInfo download(CheckpointId id) throws IOException {
    CheckpointInfo info = archived.info(id);
    if (!files.prepareDownload(info)) {
      return info;
    }
    try {
      for (ShardInfo shard : info.shards()) {
        ArchivedCheckpoints.requireIntact(
            id,
            shard,
            files.writeShard(id, shard.name(), out -> archive.readShard(id, shard, out)));
      }
      files.markArchived(id);
      files.commit(info);
    } catch (IOException | RuntimeException | Error e) {
      // Releases the lock, for which other stores may wait.
      files.abandonDownload(id);
      throw e;
    }
    return info;
  }
}
