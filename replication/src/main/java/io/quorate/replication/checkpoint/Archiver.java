package io.quorate.replication.checkpoint;

import io.quorate.core.EventLoop;
import io.quorate.core.RefusedException;
import io.quorate.core.callback.Failures;
import io.quorate.core.storage.StorageException;
import io.quorate.replication.calls.Disk;
import java.io.IOException;
import java.util.ArrayDeque;
import java.util.List;
import java.util.Map;
import java.util.NavigableMap;
import java.util.Optional;
import java.util.Queue;
import java.util.Set;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.function.Consumer;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Uploads the newest checkpoint of each job to an archive, and downloads newer ones from there. If
 * the archive is slower than training, checkpoints in between are skipped. Belongs to the event
 * loop; the archive is called on an executor of its own.
 */
final class Archiver {
  private static final Logger log = LoggerFactory.getLogger(Archiver.class);
  private static final long RETRY_NANOS = 1_000_000_000L;
  private static final int MAX_DOUBLINGS = 4;
  private static final long PATIENCE_NANOS = 5_000_000_000L;

  /** The time in hundredths of a second has the 12 digits of an id until the year 2286. */
  private static final long MILLIS_PER_SEQUENCE = 10;

  private final CheckpointArchive archive;
  private final ArchivedCheckpoints archived;
  private final CheckpointFiles files;
  private final EventLoop loop;
  private final Executor executor;
  private final Disk disk;
  private final Busy busy;
  private final Consumer<CheckpointId> heardOf;

  /** Saves that wait for the first list, in their order, which becomes the order of their ids. */
  private final Queue<CompletableFuture<Void>> waitingSaves = new ArrayDeque<>();

  private boolean savesMayBegin;

  /** The newest checkpoint of each job, until the archive has it. */
  private final NavigableMap<String, Upload> waiting = new TreeMap<>();

  /** Job of the last attempt. Jobs take turns, so that one that fails does not block the others. */
  private String lastJob = "";

  /** True during an upload, and during the pause after one that has failed. */
  private boolean isUploading;

  /** Uploads that have failed since the last successful one. */
  private int failures;

  /** True once the archive has answered with its ids. */
  private boolean isListed;

  private boolean isDeletionFailing;
  private boolean closed;

  /** A checkpoint for the archive, and the listener of its save. */
  private record Upload(CheckpointInfo info, SaveProgress progress) {}

  /**
   * Lists the archive, so that later saves on this node have larger ids.
   *
   * @param heardOf receives the newest id there, on the loop
   */
  Archiver(
      CheckpointArchive archive,
      CheckpointFiles files,
      int keepLast,
      EventLoop loop,
      Executor executor,
      Busy busy,
      Consumer<CheckpointId> heardOf) {
    this.archive = archive;
    this.archived = new ArchivedCheckpoints(archive, keepLast);
    this.files = files;
    this.loop = loop;
    this.executor = executor;
    this.disk = new Disk(loop);
    this.busy = busy;
    this.heardOf = heardOf;
    // Saves do not wait longer for an archive that hangs.
    loop.schedule(PATIENCE_NANOS, this::releaseSaves);
    begin(0);
  }

  /** Lists the archive, repeatedly until it answers. */
  private void begin(int attempts) {
    if (closed) {
      return;
    }
    disk.call(executor, archived::newestFirst)
        .whenComplete(
            (ids, failure) -> {
              if (failure == null) {
                isListed = true;
                ids.stream().findFirst().ifPresent(heardOf);
                catchUp(ids, attempts);
              } else {
                log.warn("checkpoint archive does not answer", Failures.cause(failure));
                loop.schedule(pauseNanos(attempts), () -> begin(attempts + 1));
              }
              releaseSaves();
            });
  }

  private static long pauseNanos(int failures) {
    return RETRY_NANOS << Math.min(failures, MAX_DOUBLINGS);
  }

  /** Uploads checkpoints that the previous process has saved but not archived. */
  private void catchUp(List<CheckpointId> ids, int attempts) {
    disk.call(executor, () -> missingOf(ids))
        .whenComplete(
            (missing, failure) -> {
              if (failure != null) {
                log.warn(
                    "checkpoints of earlier runs not archived, will retry",
                    Failures.cause(failure));
                loop.schedule(pauseNanos(attempts), () -> begin(attempts + 1));
                return;
              }
              missing.forEach(
                  info ->
                      waiting.putIfAbsent(
                          Retention.jobOf(info), new Upload(info, SaveProgress.NONE)));
              next();
            });
  }

  /** Returns the newest checkpoint of each job here, unless the archive has it or a newer one. */
  private List<CheckpointInfo> missingOf(List<CheckpointId> ids) throws IOException {
    Map<String, CheckpointInfo> newest = new TreeMap<>();
    for (CheckpointId id : files.committed()) {
      try {
        CheckpointInfo info = files.info(id);
        newest.putIfAbsent(Retention.jobOf(info), info);
      } catch (StorageException e) {
        log.warn("checkpoint not archivable id={}", id, e);
      }
    }
    for (CheckpointId id : ids) {
      if (newest.values().stream().allMatch(here -> here.id().compareTo(id) > 0)) {
        // The rest is older. Its manifests are not read: there may be thousands.
        break;
      }
      CheckpointInfo here = newest.get(archived.jobOf(id));
      if (here != null && here.id().compareTo(id) <= 0) {
        newest.remove(Retention.jobOf(here));
      }
    }
    return List.copyOf(newest.values());
  }

  /** Completes once the archive was listed, or has failed to answer. */
  CompletableFuture<Void> known() {
    if (savesMayBegin) {
      return CompletableFuture.completedFuture(null);
    }
    CompletableFuture<Void> known = new CompletableFuture<>();
    waitingSaves.add(known);
    return known;
  }

  private void releaseSaves() {
    savesMayBegin = true;
    while (!waitingSaves.isEmpty()) {
      waitingSaves.remove().complete(null);
    }
  }

  /**
   * Returns a sequence that the next save must exceed. While the ids in the archive are unknown,
   * this is the time: a counted id might be taken there, or be deleted as an old one.
   */
  long sequenceFloor(long wallMillis) {
    return isListed ? 0 : wallMillis / MILLIS_PER_SEQUENCE;
  }

  /** Uploads a checkpoint that is complete on this node. */
  void saved(CheckpointInfo info, SaveProgress progress) {
    // Concurrent saves may end in any order.
    waiting.merge(
        Retention.jobOf(info),
        new Upload(info, progress),
        (before, now) -> now.info.id().compareTo(before.info.id()) > 0 ? now : before);
    next();
  }

  private void next() {
    if (isUploading || closed || waiting.isEmpty()) {
      return;
    }
    String job = Optional.ofNullable(waiting.higherKey(lastJob)).orElseGet(waiting::firstKey);
    Upload upload = waiting.get(job);
    lastJob = job;
    isUploading = true;
    busy.hold(upload.info.id());
    disk.call(executor, () -> mirror(upload.info))
        .whenComplete(
            (done, failure) -> {
              busy.release(upload.info.id());
              if (failure != null) {
                log.warn(
                    "checkpoint not archived id={} reason={}",
                    upload.info.id(),
                    Failures.cause(failure).toString());
                loop.schedule(pauseNanos(failures++), this::proceed);
                return;
              }
              failures = 0;
              waiting.remove(job, upload);
              if (done) {
                upload.progress.archived(upload.info);
                deleteOld(upload.info);
              }
              proceed();
            });
  }

  private void proceed() {
    isUploading = false;
    next();
  }

  /** Returns false if another attempt would not help. */
  private boolean mirror(CheckpointInfo info) throws IOException {
    CheckpointId id = info.id();
    if (!files.isCommitted(id)) {
      log.warn("checkpoint was deleted before it was archived id={}", id);
      return false;
    }
    for (ShardInfo shard : info.shards()) {
      archive.writeShard(id, shard, out -> files.copy(id, shard, out));
    }
    byte[] manifest = ManifestCodec.INSTANCE.encode(info);
    if (archive.writeManifest(id, manifest)) {
      archived.requireStored(info, manifest);
      return true;
    }
    try {
      if (archived.info(id).equals(info)) {
        return true;
      }
    } catch (StorageException e) {
      // The manifest may be this one, damaged in transit, so the upload is retried.
      listAndReport();
      throw e;
    }
    // Saved by another node of this name, or by this one before it lost its disk.
    log.error("archive has a different checkpoint with this id id={}", id);
    listAndReport();
    return false;
  }

  /** Lists the archive, newest first. Later saves get larger ids, even than damaged checkpoints. */
  private List<CheckpointId> listAndReport() throws IOException {
    List<CheckpointId> ids = archived.newestFirst();
    ids.stream().findFirst().ifPresent(newest -> loop.execute(() -> heardOf.accept(newest)));
    return ids;
  }

  /** Runs after the checkpoint was reported: the right to delete may be missing. */
  private void deleteOld(CheckpointInfo uploaded) {
    disk.call(
            executor,
            () -> {
              try {
                archived.deleteOld(uploaded, files::pinned);
              } finally {
                archive.deleteUnfinished();
              }
              return true;
            })
        .whenComplete(
            (done, failure) -> {
              if (failure != null && !isDeletionFailing) {
                log.warn(
                    "old checkpoints not deleted from the archive, will retry after each save",
                    Failures.cause(failure));
              }
              isDeletionFailing = failure != null;
            });
  }

  /** Downloads the newest checkpoint of the archive if it is newer than {@code local}. */
  CompletableFuture<Optional<CheckpointInfo>> newerThan(Optional<CheckpointInfo> local) {
    CompletableFuture<Optional<CheckpointInfo>> result = new CompletableFuture<>();
    download(local, result);
    return result;
  }

  private void download(
      Optional<CheckpointInfo> local, CompletableFuture<Optional<CheckpointInfo>> result) {
    disk.call(executor, () -> fetchNewer(local))
        .whenComplete(
            (found, failure) -> {
              if (failure != null && isLocked(Failures.cause(failure)) && !closed) {
                loop.schedule(RETRY_NANOS, () -> download(local, result));
              } else if (failure != null) {
                result.completeExceptionally(
                    new RefusedException(
                        "cannot get the newest checkpoint from the archive: "
                            + Failures.cause(failure).getMessage(),
                        Failures.cause(failure)));
              } else {
                found.ifPresent(its -> heardOf.accept(its.id()));
                result.complete(found);
              }
            });
  }

  /** Returns whether another store in this directory is downloading the same checkpoint. */
  private static boolean isLocked(Throwable failure) {
    return failure instanceof StorageException storage
        && storage.problem() == StorageException.Problem.LOCKED;
  }

  private Optional<CheckpointInfo> fetchNewer(Optional<CheckpointInfo> local) throws IOException {
    Set<CheckpointId> tried = new TreeSet<>();
    Set<CheckpointId> suspected = new TreeSet<>();
    SortedMap<CheckpointId, String> damaged = new TreeMap<>();
    while (true) {
      // Listed before each attempt: a trainer may have replaced the checkpoint that was being read.
      Optional<CheckpointId> newest =
          listAndReport().stream()
              .filter(id -> !tried.contains(id))
              .findFirst()
              .filter(id -> local.isEmpty() || id.compareTo(local.get().id()) > 0);
      if (newest.isEmpty()) {
        break;
      }
      CheckpointId id = newest.get();
      tried.add(id);
      try {
        return Optional.of(fetch(id));
      } catch (IOException | StorageException e) {
        if (!archive.list().contains(id)) {
          continue;
        }
        if (!ArchivedCheckpoints.isDamage(e)) {
          throw e;
        }
        if (suspected.add(id)) {
          // The damage may have happened in transit.
          log.warn("checkpoint download damaged, will retry id={} reason={}", id, e.getMessage());
          tried.remove(id);
          continue;
        }
        log.error("archived checkpoint unusable id={}", id, e);
        damaged.put(id, String.valueOf(e.getMessage()));
      }
    }
    if (local.isEmpty() && !damaged.isEmpty()) {
      throw new IOException(
          "all its checkpoints are damaged; if no proxy alters the downloads, delete them in the"
              + " archive to start without one: "
              + damaged);
    }
    return local;
  }

  private CheckpointInfo fetch(CheckpointId id) throws IOException {
    CheckpointInfo info = archived.info(id);
    if (!files.prepareDownload(info)) {
      return info;
    }
    try {
      for (ShardInfo shard : info.shards()) {
        ShardInfo written =
            files.writeShard(id, shard.name(), out -> archive.readShard(id, shard, out));
        if (!written.equals(shard)) {
          throw ArchivedCheckpoints.damaged(
              "shard " + shard.name() + " of archived checkpoint " + id + " is damaged");
        }
      }
      files.commit(info);
    } catch (IOException | RuntimeException | Error e) {
      // Releases the lock, for which other stores may wait.
      files.abandonDownload(id);
      throw e;
    }
    return info;
  }

  /** Checkpoints that are not archived yet follow after the next start. */
  void close() {
    closed = true;
    for (Upload upload : waiting.values()) {
      log.warn(
          "store closed before checkpoint was archived; wait for SaveProgress.archived if this"
              + " disk is temporary id={}",
          upload.info.id());
    }
  }
}
