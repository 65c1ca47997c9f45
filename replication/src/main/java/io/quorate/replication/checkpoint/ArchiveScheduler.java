package io.quorate.replication.checkpoint;

import io.quorate.core.Environment;
import io.quorate.core.EventLoop;
import io.quorate.core.Metrics;
import io.quorate.core.RefusedException;
import io.quorate.core.argument.Text;
import io.quorate.core.future.FailureInspector;
import io.quorate.core.lifecycle.Scope;
import io.quorate.core.storage.StorageException;
import io.quorate.replication.checkpoint.ArchiveUploader.Outcome;
import io.quorate.replication.cluster.TableRowRegistry;
import java.io.IOException;
import java.util.ArrayDeque;
import java.util.List;
import java.util.Map;
import java.util.NavigableMap;
import java.util.Optional;
import java.util.Queue;
import java.util.TreeMap;
import java.util.concurrent.Callable;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.function.BiPredicate;
import java.util.function.BooleanSupplier;
import java.util.function.LongSupplier;
import java.util.function.Predicate;
import java.util.stream.Stream;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Schedules the work with an archive: uploads of the newest checkpoint of each job and of pinned
 * ones, their repetition, and downloads. If the archive is slower than training, checkpoints in
 * between are skipped. Belongs to the event loop; {@link ArchiveUploader} and {@link
 * ArchiveDownloader} do the work on executors.
 *
 * <p>A failed upload is retried with pauses of up to 16 s, and resumes at the first missing part. A
 * newer save replaces it after five more retries. {@link ArchiveRowTransfer} uploads the
 * checkpoints of jobs with embedding tables, and {@link ArchiveWaiterQueue} answers the callers
 * that wait for uploads.
 */
final class ArchiveScheduler {
  private static final Logger log = LoggerFactory.getLogger(ArchiveScheduler.class);
  private static final long RETRY_NANOS = 1_000_000_000L;
  private static final int MAX_DOUBLINGS = 4;
  private static final int MAX_RESUMPTIONS = 5;

  /** Attempts after which the wait for another store's download is logged. */
  private static final int LOCKED_ATTEMPTS = 10;

  private static final long TIMEOUT_NANOS = 5_000_000_000L;
  private static final long HOUR_NANOS = 3_600_000_000_000L;
  private static final long DRAIN_POLL_NANOS = 100_000_000L;

  /** An archive may buffer a part of several megabytes, and read nothing while it sends that. */
  private static final long DRAIN_STALL_NANOS = 30_000_000_000L;

  private static final String STEP = "checkpoint_archived_step";

  /** The time in hundredths of a second has the 12 digits of an id until the year 2286. */
  private static final long MILLIS_PER_SEQUENCE = 10;

  private final CheckpointArchive archive;
  private final ArchiveCheckpointIndex archived;
  private final ArchiveUploader uploads;
  private final ArchiveDownloader downloads;
  private final ArchiveRowTransfer rows;
  private final CheckpointFiles files;
  private final Scope scope;
  private final Executor uploading;
  private final Executor downloading;
  private final Metrics metrics;
  private final String[] labels;

  /** The archived checkpoint with the largest id; null before the first. Jobs upload in turns. */
  private volatile CheckpointInfo newestArchived;

  /** Saves that wait for the first list, in their order, which becomes the order of their ids. */
  private final Queue<CompletableFuture<Void>> waitingSaves = new ArrayDeque<>();

  private boolean savesMayBegin;

  /**
   * Checkpoints that the archive does not have yet: the newest of each job under the job's name,
   * and pinned ones under their {@link #pinKey}. A checkpoint may have both entries.
   */
  private final NavigableMap<String, Upload> waiting = new TreeMap<>();

  /** Key of the last attempt. Entries take turns, so that one that fails blocks no other. */
  private String lastKey = "";

  /** True during an upload, and during the pause after one that has failed. */
  private boolean isUploading;

  /** Uploads that have failed since the last successful one. */
  private int failures;

  /** Attempts of the current upload since a newer save has replaced it. */
  private int resumptions;

  /** True during a comparison, and during the pause after one that has failed. */
  private boolean isComparing;

  /** True if a comparison was requested since the last one began. */
  private boolean isComparisonDue;

  /** The last upload that has begun; null before the first. */
  private Upload current;

  /** Returns whether the attempt for {@link #current} has stalled. */
  private BooleanSupplier isStalled = () -> false;

  /** True from the notice that the node closes until the end of {@link #drain}. */
  private boolean isClosing;

  private final ArchiveWaiterQueue waiters = new ArchiveWaiterQueue(this::delaysWaiters);

  /** Running deletions. Waiters wait for them, or a job that saves once would never delete. */
  private int deletions;

  /** True while pins are copied to the archive, and during the pause after a failure. */
  private boolean isCopyingPins;

  /** The attempts in a row in which the archive has answered, but has not taken a pin. */
  private int refusedPins;

  private boolean isDeletionFailing;
  private boolean closed;
  private volatile Predicate<CheckpointInfo> isDeleted = info -> false;

  /** A checkpoint for the archive, and the listener of its save. */
  private record Upload(CheckpointInfo info, SaveProgress progress) {}

  /** Lists the archive, so that later saves on this node have larger ids. */
  ArchiveScheduler(
      Environment environment,
      CheckpointOptions options,
      Scope scope,
      CheckpointArchive archive,
      CheckpointFiles files) {
    String name = Text.nameOfPath(options.directory());
    ArchiveShardTransfer transfers = new ArchiveShardTransfer(archive, environment.clock());
    this.archived = new ArchiveCheckpointIndex(archive, transfers, options.keepLast());
    this.uploads = new ArchiveUploader(archive, archived, files, environment);
    this.downloads = new ArchiveDownloader(archive, archived, files, info -> isDeleted.test(info));
    this.archive = archive;
    this.files = files;
    this.scope = scope;
    this.uploading = environment.blockingExecutor(name + "-archive");
    this.downloading =
        archive.isThreadSafe() ? environment.blockingExecutor(name + "-download") : uploading;
    this.rows =
        new ArchiveRowTransfer(
            TableRowRegistry.of(environment),
            scope,
            uploads,
            downloads,
            archived,
            new ArchiveRowTransfer.Lanes(uploading, downloading),
            this::backlogOf);
    this.metrics = environment.metrics();
    this.labels = new String[] {"directory", options.directory()};
    metrics.describe(STEP, "Step of the newest checkpoint that was archived here since the start.");
    metrics.gauge(STEP, () -> newestArchived == null ? 0 : newestArchived.step(), labels);
    // Saves do not wait longer for an archive that hangs.
    scope.schedule(TIMEOUT_NANOS, this::releaseSaves);
    files.onPinChanged(this::pinChanged);
    compare(0);
  }

  /** The embedding rows in the archive. Thread-safe. */
  TableRowRegistry.Archive rows() {
    return rows;
  }

  /** Copies a change to the archive, as {@link CheckpointFiles#onPinChanged} reports it. Blocks. */
  void pinChanged(CheckpointId id, Optional<String> holder) {
    holder.ifPresentOrElse(its -> uploads.pins().changed(id, its), () -> uploads.pins().found(id));
    scope.finish(this::copyPins);
  }

  /** Removes the pins of all holders from the archive. Blocks. */
  void clearPins(CheckpointId id) {
    uploads.pins().cleared(id);
    scope.finish(this::copyPins);
  }

  private void copyPins() {
    if (!isCopyingPins) {
      copyPins(0);
    }
  }

  private void copyPins(int attempts) {
    isCopyingPins = !closed && !uploads.pins().isIdle();
    if (!isCopyingPins) {
      waiters.settle();
      return;
    }
    watch("pins", uploading, uploads.pins()::copySome)
        .whenComplete((refusal, failure) -> {
          if (failure == null && refusal.isEmpty()) {
            refusedPins = 0;
            copyPins(0);
            return;
          }
          Throwable cause = failure == null ? refusal.get() : FailureInspector.cause(failure);
          boolean isOutage = failure != null && cause instanceof IOException;
          if (!isOutage && refusedPins++ == MAX_RESUMPTIONS && !closed) {
            log.warn(
                "pins are not stored in the archive, so other nodes may delete their checkpoints;"
                    + " check the right to write, will retry reason={}",
                cause.toString());
            waiters.settle();
          }
          scope.schedule(pauseNanos(attempts), () -> copyPins(attempts + 1));
        });
  }

  /** Completes with whether the archive has a pin for {@code id}. */
  CompletableFuture<Boolean> isPinned(CheckpointId id) {
    return watch(
        "pins",
        downloading,
        () -> archived.newestFirst().contains(id) && uploads.pins().isPinned(id));
  }

  /**
   * Completes with the archived checkpoints that {@code holder} has pinned, or with none if the
   * archive fails or stalls.
   */
  CompletableFuture<List<CheckpointId>> pinnedBy(String holder) {
    CompletableFuture<List<CheckpointId>> search =
        watch("pins", downloading, () -> uploads.pins().pinnedBy(holder)).copy();
    failOnStall(search, new TransferStallDetector(scope, DRAIN_STALL_NANOS), searchProgress());
    return search.exceptionally(failure -> {
      log.warn(
          "pins in the archive not read, listing only those of this node holder={} reason={}",
          holder,
          FailureInspector.reason(failure));
      return List.of();
    });
  }

  /** A search in an archive that is not thread-safe first waits for the running transfer. */
  private long searchProgress() {
    return archived.pins().reads() + (archive.isThreadSafe() ? 0 : archived.transfers().bytes());
  }

  private void failOnStall(
      CompletableFuture<?> search, TransferStallDetector detector, long first) {
    if (closed || detector.poll(searchProgress() - first)) {
      search.completeExceptionally(new IOException("the archive does not answer"));
    } else if (!search.isDone()) {
      scope.schedule(RETRY_NANOS, () -> failOnStall(search, detector, first));
    }
  }

  /**
   * Finds checkpoints on this node that the archive lacks, such as those of earlier runs and copies
   * from peers. Repeats until the archive answers.
   */
  private void compare(int attempts) {
    if (closed) {
      return;
    }
    isComparing = true;
    isComparisonDue = false;
    int served = waiters.uncomparedCalls();
    // One task, so that no upload ends between the list and the comparison.
    watch(
            "comparison",
            uploading,
            () -> uploads.missingIn(archived.newestFirst(), served > 0, rows::isInUse))
        .whenComplete((missing, failure) -> {
          releaseSaves();
          if (failure == null) {
            compared(missing, served);
          } else if (!closed) {
            String reason = FailureInspector.cause(failure).toString();
            log.warn("cannot read the checkpoint archive, will retry reason={}", reason);
            scope.schedule(pauseNanos(attempts), () -> compare(attempts + 1));
          }
        });
  }

  /** Queues the missing checkpoints; the first {@code served} calls now wait for their upload. */
  private void compared(ArchiveUploader.Missing missing, int served) {
    missing.newest().forEach(info -> add(new Upload(info, SaveProgress.NONE)));
    missing.pinned().forEach(this::pinned);
    waiters.compared(served, idsOfWaiting(_ -> true));
    copyPins();
    waiters.settle();
    next();
    isComparing = false;
    if (isComparisonDue) {
      compare(0);
    }
  }

  /** Runs {@code work}, and logs a warning if it has not ended after an hour. */
  private <T> CompletableFuture<T> watch(String task, Executor executor, Callable<T> work) {
    CompletableFuture<T> result = scope.blocking(executor, work);
    if (!closed) {
      String text = "checkpoint archive has taken an hour; check the client's time-out task={}";
      EventLoop.Timer overdue = scope.schedule(HOUR_NANOS, () -> log.warn(text, task));
      result.whenComplete((value, failure) -> overdue.cancel());
    }
    return result;
  }

  private static long pauseNanos(int failures) {
    return RETRY_NANOS << Math.min(failures, MAX_DOUBLINGS);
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
    return archived.highestSequence().orElse(wallMillis / MILLIS_PER_SEQUENCE);
  }

  /** Uploads a checkpoint that is complete on this node. */
  void saved(CheckpointInfo info, SaveProgress progress) {
    Upload upload = new Upload(info, progress);
    rows.saved(Retention.jobOf(info));
    // A comparison may have found the checkpoint on the disk first, without its listener.
    waiting.replaceAll((key, other) -> other.info.equals(info) ? upload : other);
    add(upload);
    next();
  }

  private void add(Upload upload) {
    // Concurrent saves may end in any order.
    waiting.merge(
        Retention.jobOf(upload.info),
        upload,
        (before, now) -> now.info.id().compareTo(before.info.id()) > 0 ? now : before);
  }

  /** Uploads a pinned checkpoint, even if newer ones follow. */
  private void pinned(CheckpointInfo info) {
    Upload newest = waiting.get(Retention.jobOf(info));
    boolean isNewest = newest != null && newest.info.id().equals(info.id());
    waiting.putIfAbsent(pinKey(info.id()), isNewest ? newest : new Upload(info, SaveProgress.NONE));
  }

  void unpinned(CheckpointId id) {
    waiting.remove(pinKey(id));
    waiters.clearLost(pinKey(id));
    waiters.settle((key, _) -> key.equals(pinKey(id)));
  }

  /** Completes {@code result} once the archive has this node's newest and pinned checkpoints. */
  void whenArchived(CompletableFuture<Void> result) {
    waiters.addUncompared(result);
    compareAgain();
  }

  /** Uploads the checkpoints that the archive lacks by now. */
  void compareAgain() {
    isComparisonDue = true;
    if (!isComparing) {
      compare(0);
    }
  }

  /** Refused pins delay no waiter: a node that may only read the archive would wait for ever. */
  private boolean delaysWaiters() {
    return deletions > 0 || (!uploads.pins().isIdle() && refusedPins <= MAX_RESUMPTIONS);
  }

  /** The {@code selected} checkpoints of {@link #waiting}, under the same keys. */
  private Map<String, CheckpointId> idsOfWaiting(Predicate<CheckpointInfo> selected) {
    Map<String, CheckpointId> ids = new TreeMap<>();
    waiting.forEach((key, upload) -> {
      if (selected.test(upload.info)) {
        ids.put(key, upload.info.id());
      }
    });
    return ids;
  }

  /** Differs from the names of jobs, which have no spaces. */
  private static String pinKey(CheckpointId id) {
    return "pinned " + id;
  }

  private void next() {
    if (isUploading || closed || waiting.isEmpty()) {
      return;
    }
    lastKey = Optional.ofNullable(waiting.higherKey(lastKey)).orElseGet(waiting::firstKey);
    Upload upload = waiting.get(lastKey);
    isUploading = true;
    resumptions = 0;
    files.busy().reserve(upload.info.id());
    attempt(upload, upload.equals(waiting.get(Retention.jobOf(upload.info))));
  }

  private void attempt(Upload upload, boolean isNewest) {
    CheckpointId id = upload.info.id();
    files.busy().hold(id);
    current = upload;
    isStalled = stallCheck();
    ArchiveRowIndex.snapshotOf(upload.info)
        .map(snapshot -> rows.upload(upload.info, snapshot))
        .orElseGet(() -> watch("upload of " + id, uploading, () -> uploads.upload(upload.info)))
        .whenComplete((outcome, failure) -> {
          // Only reserved during a pause: a save on a full disk may need the space.
          files.busy().release(id);
          if (failure != null) {
            failed(upload, isNewest, FailureInspector.cause(failure));
            return;
          }
          failures = 0;
          switch (outcome) {
            case DEFERRED -> {
              scope.schedule(RETRY_NANOS, () -> proceed(upload));
              return;
            }
            case REPLACED -> remove(upload.info);
            case WITHOUT_ROWS -> endedWithoutRows(upload.info);
            case ARCHIVED, LOST ->
                ended(withListener(upload), isNewest, outcome == Outcome.ARCHIVED);
          }
          proceed(upload);
        });
  }

  /** Missing rows are no failure of the archive, which can still take the dense part. */
  private void failed(Upload upload, boolean isNewest, Throwable cause) {
    log.warn("checkpoint not archived id={} reason={}", upload.info.id(), cause.toString());
    boolean lacksRows = cause instanceof ArchiveRowTransfer.RowsUnavailableException;
    if (lacksRows && rows.isStuck(upload.info)) {
      waiters.recordMissingRows(endsWith(upload.info), cause);
      waiters.settle();
    }
    int earlier = lacksRows ? rows.failedAttempts(upload.info) - 1 : failures++;
    scope.schedule(pauseNanos(earlier), () -> afterPause(upload, isNewest));
  }

  /** Later calls of {@link #whenArchived} fail too while this is the newest of a job in use. */
  private void endedWithoutRows(CheckpointInfo info) {
    RefusedException failure = rows.withoutRows(info);
    log.error("checkpoint archived without rows reason={}", failure.getMessage());
    waiters.recordMissingRows(endsWith(info), failure);
    copyPins();
    deleteOld(info);
    remove(info);
  }

  /** Returns a check that is true while no upload has made progress for too long. */
  private BooleanSupplier stallCheck() {
    TransferStallDetector detector = new TransferStallDetector(scope, DRAIN_STALL_NANOS);
    LongSupplier progress = () -> archived.transfers().bytes() + rows.steps();
    long first = progress.getAsLong();
    return () -> detector.poll(progress.getAsLong() - first);
  }

  /** The uploads of the rows of {@code job} for which other nodes may wait. */
  private TableRowRegistry.Backlog backlogOf(String job) {
    if (closed || failures > MAX_RESUMPTIONS || (isUploading && isStalled.getAsBoolean())) {
      return new TableRowRegistry.Backlog(List.of(), false);
    }
    return new TableRowRegistry.Backlog(
        Stream.concat(waiting.values().stream(), Stream.ofNullable(isUploading ? current : null))
            .filter(
                upload -> Retention.jobOf(upload.info).equals(job) && !rows.isStuck(upload.info))
            .flatMap(upload -> rows.uploadOf(upload.info).stream())
            .distinct()
            .toList(),
        isClosing && rows.hasSaved(job));
  }

  /**
   * Resumes a failed upload a few times even if a newer save has replaced it. Otherwise, on an
   * unreliable link, each failure would start a new upload and none would end. A caller of {@link
   * #whenArchived} may have little time, and gets the newest checkpoint at once.
   */
  private void afterPause(Upload upload, boolean isNewest) {
    boolean isReplaced =
        isNewest && waiting.values().stream().noneMatch(other -> other.info.equals(upload.info));
    if (!isReplaced || resumptions++ == MAX_RESUMPTIONS || !waiters.isEmpty() || closed) {
      proceed(upload);
      return;
    }
    scope
        .blocking(uploading, () -> files.isCommitted(upload.info.id()))
        .whenComplete((isHere, failure) -> {
          if (failure == null && isHere && !closed) {
            attempt(upload, true);
          } else {
            proceed(upload);
          }
        });
  }

  /** Returns the entry that {@link #saved} has put in the place of a running upload, if any. */
  private Upload withListener(Upload upload) {
    return waiting.values().stream()
        .filter(other -> other.info.equals(upload.info) && other.progress != SaveProgress.NONE)
        .findFirst()
        .orElse(upload);
  }

  /**
   * Records the end of an upload that is not repeated.
   *
   * @param isNewest true if it was the newest checkpoint of its job when the upload began
   */
  private void ended(Upload upload, boolean isNewest, boolean isArchived) {
    CheckpointId id = upload.info.id();
    String job = Retention.jobOf(upload.info);
    if (isNewest && isArchived) {
      if (newestArchived == null || id.compareTo(newestArchived.id()) > 0) {
        newestArchived = upload.info;
      }
      waiters.clearLost(job);
    } else if (isNewest) {
      waiters.markLost(job, id);
    }
    if (!isArchived && waiting.containsKey(pinKey(id))) {
      waiters.markLost(pinKey(id), id);
    }
    if (isArchived) {
      waiters.clearLost(pinKey(id));
      upload.progress.archived(upload.info);
      copyPins();
      deleteOld(upload.info);
    }
    remove(upload.info);
  }

  /** Removes a checkpoint, and older ones of its job, from the queue and from all waiters. */
  private void remove(CheckpointInfo ended) {
    BiPredicate<String, CheckpointId> hasEnded = endsWith(ended);
    waiting.entrySet().removeIf(entry -> hasEnded.test(entry.getKey(), entry.getValue().info.id()));
    waiters.settle(hasEnded);
  }

  private static BiPredicate<String, CheckpointId> endsWith(CheckpointInfo ended) {
    CheckpointId id = ended.id();
    String job = Retention.jobOf(ended);
    return (key, other) -> other.equals(id) || (key.equals(job) && other.compareTo(id) < 0);
  }

  private void proceed(Upload ended) {
    files.busy().unreserve(ended.info.id());
    isUploading = false;
    next();
  }

  /** Runs after the checkpoint was reported: the right to delete may be missing. */
  private void deleteOld(CheckpointInfo uploaded) {
    deletions++;
    watch("deletion", uploading, () -> uploads.deleteOld(uploaded))
        .whenComplete((done, failure) -> {
          if (failure != null && !isDeletionFailing && !closed) {
            log.warn(
                "old checkpoints not deleted from the archive, will retry after each save",
                FailureInspector.cause(failure));
          }
          isDeletionFailing = failure != null;
          deletions--;
          waiters.settle();
        });
  }

  /** Downloads none of the checkpoints that {@code deleted} selects. */
  void exclude(Predicate<CheckpointInfo> deleted) {
    isDeleted = deleted;
  }

  /** Completes with the ids in the archive. */
  CompletableFuture<List<CheckpointId>> list() {
    return watch("list", uploading, archived::newestFirst);
  }

  /**
   * Removes {@code id} from the archive if its deletion is recorded. A failure is only logged: the
   * archive may forbid deletions, and the tombstone prevents every download.
   */
  CompletableFuture<Void> delete(CheckpointId id) {
    return watch(
        "deletion of " + id,
        uploading,
        () -> {
          try {
            if (archived.newestFirst().contains(id) && isDeleted.test(archived.info(id))) {
              archive.delete(id);
            }
          } catch (IOException e) {
            log.warn("deleted checkpoint stays in the archive id={} reason={}", id, e.toString());
          }
          return null;
        });
  }

  /** Makes other closing nodes keep their rows until the end of {@link #drain}. */
  void beginClosing() {
    isClosing = true;
  }

  /**
   * Completes once the uploads that are waiting now have ended, have stalled, or keep failing. A
   * closing node waits for this, since its disk may end with its process.
   */
  CompletableFuture<Void> drain() {
    CompletableFuture<Void> over = new CompletableFuture<>();
    waiters.add(over, idsOfWaiting(info -> !rows.isLeftToOthers(info)));
    rows.beginClosing();
    waiters.settle();
    drain(stallCheck(), over);
    return over.whenComplete((done, failure) -> isClosing = false);
  }

  private void drain(BooleanSupplier hasStalled, CompletableFuture<Void> over) {
    // Failing uploads may move bytes, and so never stall.
    if (over.isDone()
        || failures > MAX_RESUMPTIONS
        || closed
        || scope.isClosed()
        || hasStalled.getAsBoolean()) {
      over.complete(null);
    } else {
      scope.finishAfter(DRAIN_POLL_NANOS, () -> drain(hasStalled, over));
    }
  }

  /** Downloads the newest checkpoint, of one job or of all, if it is newer than {@code local}. */
  CompletableFuture<Optional<CheckpointInfo>> newerThan(
      Optional<CheckpointInfo> local, Optional<String> job) {
    CompletableFuture<Optional<CheckpointInfo>> result = new CompletableFuture<>();
    download(() -> downloads.newerThan(local, job), "the newest checkpoint", result, 0);
    return result;
  }

  /** Downloads {@code id}; completes with an empty result if the archive lacks it. */
  CompletableFuture<Optional<CheckpointInfo>> fetch(CheckpointId id) {
    CompletableFuture<Optional<CheckpointInfo>> result = new CompletableFuture<>();
    download(() -> downloads.fetch(id), "checkpoint " + id, result, 0);
    return result;
  }

  private <T> void download(
      Callable<T> work, String subject, CompletableFuture<T> result, long attempts) {
    watch("download", downloading, work)
        .whenComplete((found, failure) -> {
          if (failure == null) {
            result.complete(found);
          } else if (isLocked(FailureInspector.cause(failure)) && !closed) {
            if (attempts == LOCKED_ATTEMPTS) {
              String reason = FailureInspector.cause(failure).getMessage();
              log.warn("download waits for another store in this directory reason={}", reason);
            }
            scope.schedule(RETRY_NANOS, () -> download(work, subject, result, attempts + 1));
          } else {
            result.completeExceptionally(
                new RefusedException(
                    "cannot get "
                        + subject
                        + " from the archive: "
                        + FailureInspector.cause(failure).getMessage(),
                    FailureInspector.cause(failure)));
          }
        });
  }

  /** Returns whether another store in this directory is downloading the same checkpoint. */
  private static boolean isLocked(Throwable failure) {
    return failure instanceof StorageException storage
        && storage.problem() == StorageException.Problem.LOCKED;
  }

  /** Checkpoints that are not archived yet follow after the next start. */
  void close() {
    closed = true;
    archived.transfers().close();
    metrics.remove(STEP, labels);
    List<CheckpointId> ids =
        waiting.values().stream().map(upload -> upload.info.id()).distinct().toList();
    for (CheckpointId id : ids) {
      log.warn(
          "store closed before checkpoint was archived; wait for whenArchived() if this"
              + " disk is temporary id={}",
          id);
    }
  }
}
