package io.quorate.replication.checkpoint;

import io.quorate.core.RefusedException;
import io.quorate.core.future.AsyncStepLoops;
import io.quorate.core.future.FailureInspector;
import io.quorate.core.future.FutureCombinators;
import io.quorate.core.lifecycle.Scope;
import io.quorate.core.storage.StorageException;
import io.quorate.replication.checkpoint.ArchiveUploader.Outcome;
import io.quorate.replication.cluster.TableRowRegistry;
import io.quorate.replication.cluster.TableRowRegistry.Backlog;
import io.quorate.replication.cluster.TableRowRegistry.Claim;
import io.quorate.replication.cluster.TableRowRegistry.Rival;
import io.quorate.replication.cluster.TableRowRegistry.Upload;
import java.io.FileNotFoundException;
import java.io.IOException;
import java.nio.file.NoSuchFileException;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.concurrent.Callable;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentSkipListSet;
import java.util.concurrent.Executor;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.Function;
import java.util.function.Supplier;
import java.util.stream.IntStream;

/**
 * Moves the embedding rows of checkpoints between the tables and an archive, one part at a time.
 *
 * <p>The rows are part of their checkpoint's upload, and precede its manifest. An archived
 * checkpoint is therefore whole, whatever fails, and the rows need no schedule, retention or pins
 * of their own. They pass through the memory of this node, so the nodes that hold rows need no
 * access to the archive. Of the nodes that want a checkpoint archived, only one sends its rows.
 *
 * <p>If the rows stay unavailable, the checkpoint is archived without them, so that its dense part
 * outlasts the disks. This is final, since an archive never replaces a manifest, and so only a
 * process in which the job has saved does it. After a restart, the rows may be on nodes that start
 * later.
 *
 * <p>The methods of {@link TableRowRegistry.Archive}, {@link #steps} and {@link #isInUse} are
 * thread-safe. The others belong to the event loop.
 */
final class ArchiveRowTransfer implements TableRowRegistry.Archive {
  /** The nodes have not delivered the rows of a checkpoint. A later attempt may succeed. */
  static final class RowsUnavailableException extends RefusedException {
    private static final long serialVersionUID = 1;

    RowsUnavailableException(CheckpointId id, Throwable cause) {
      super(
          "checkpoint "
              + id
              + " cannot be archived without the rows of its tables: "
              + FailureInspector.reason(cause),
          cause);
    }
  }

  /** The threads that call the archive. */
  record Lanes(Executor uploading, Executor downloading) {}

  /** The attempts in a row that have lacked the rows of a job. */
  private record Outage(long sinceNanos, int attempts, RowsUnavailableException last) {}

  /** The time in which the nodes that hold rows may return, and the least number of attempts. */
  private static final long OUTAGE_NANOS = 60_000_000_000L;

  private static final int ATTEMPTS = 5;

  /** A closing node may be killed soon, so it makes fewer attempts. */
  private static final int CLOSING_ATTEMPTS = 3;

  private final TableRowRegistry tables;
  private final Scope scope;
  private final ArchiveUploader uploads;
  private final ArchiveDownloader downloads;
  private final ArchiveCheckpointIndex archived;
  private final Lanes lanes;
  private final Function<String, Backlog> backlog;
  private final AtomicLong steps = new AtomicLong();

  /** By job, so that frequent saves do not restart the time. Ends with a whole checkpoint. */
  private final Map<String, Outage> outages = new TreeMap<>();

  /** The jobs that have saved in this process. */
  private final Set<String> savedJobs = new ConcurrentSkipListSet<>();

  /** The checkpoint whose rows this node is sending. */
  private Optional<CheckpointId> sending = Optional.empty();

  private boolean isClosing;

  /**
   * Creates the transfers of one store.
   *
   * @param backlog lists the uploads of a job; called on the loop
   */
  ArchiveRowTransfer(
      TableRowRegistry tables,
      Scope scope,
      ArchiveUploader uploads,
      ArchiveDownloader downloads,
      ArchiveCheckpointIndex archived,
      Lanes lanes,
      Function<String, Backlog> backlog) {
    this.tables = tables;
    this.scope = scope;
    this.uploads = uploads;
    this.downloads = downloads;
    this.archived = archived;
    this.lanes = lanes;
    this.backlog = backlog;
  }

  /** Counts the progress that moves no bytes to the archive: scans, and waits for other nodes. */
  long steps() {
    return steps.get();
  }

  /** Shortens the wait for unavailable rows. */
  void beginClosing() {
    isClosing = true;
  }

  void saved(String job) {
    savedJobs.add(job);
  }

  boolean hasSaved(String job) {
    return savedJobs.contains(job);
  }

  /** Returns whether {@code job} has saved in this process, or its tables are open here. */
  boolean isInUse(String job) {
    return hasSaved(job) || tables.tablesOf(job).isPresent();
  }

  /** Returns whether another node has saved {@code info}, and its tables are not open here. */
  boolean isLeftToOthers(CheckpointInfo info) {
    return ArchiveRowIndex.snapshotOf(info).isPresent()
        && !uploads.isOwn(info)
        && tables.tablesOf(Retention.jobOf(info)).isEmpty();
  }

  /** The upload of {@code info} as other nodes see it; empty for a checkpoint without rows. */
  Optional<Upload> uploadOf(CheckpointInfo info) {
    Claim waiting = uploads.isOwn(info) ? Claim.HAS_SAVED : Claim.HAS_COPY;
    Claim claim = sending.equals(Optional.of(info.id())) ? Claim.IS_SENDING : waiting;
    return ArchiveRowIndex.snapshotOf(info).map(snapshot -> new Upload(snapshot, claim));
  }

  /** The attempts in a row that have lacked the rows of the job of {@code info}. */
  int failedAttempts(CheckpointInfo info) {
    return outageOf(info).map(Outage::attempts).orElse(0);
  }

  /** Returns whether {@code info} waits for overdue rows, and is not archived without them. */
  boolean isStuck(CheckpointInfo info) {
    return isOverdue(info) && !mayOmitRows(info) && !sending.equals(Optional.of(info.id()));
  }

  /** A node without the tables cannot tell whether another node is uploading the rows. */
  private boolean mayOmitRows(CheckpointInfo info) {
    return hasSaved(Retention.jobOf(info)) && !isLeftToOthers(info);
  }

  /** Returns whether the rows of the job of {@code info} have been unavailable for too long. */
  private boolean isOverdue(CheckpointInfo info) {
    return outageOf(info)
        .filter(its ->
            isClosing
                ? its.attempts >= CLOSING_ATTEMPTS
                : its.attempts >= ATTEMPTS && scope.nowNanos() - its.sinceNanos >= OUTAGE_NANOS)
        .isPresent();
  }

  private Optional<Outage> outageOf(CheckpointInfo info) {
    return Optional.ofNullable(outages.get(Retention.jobOf(info)));
  }

  /** The failure for the outcome {@link Outcome#WITHOUT_ROWS}. */
  RefusedException withoutRows(CheckpointInfo info) {
    return new RefusedException(
        "checkpoint "
            + info.id()
            + " is in the archive without the rows of its tables; keep the nodes' disks, open the"
            + " tables on all nodes, delete this checkpoint's folder in the archive, and call"
            + " whenArchived() again. Cause: "
            + outageOf(info)
                .map(its -> FailureInspector.reason(its.last.getCause()))
                .orElse("a node of release 0.4.0 uploaded it, or a node that could not read them"));
  }

  /** Uploads a checkpoint with its rows, unless another node does. Completes on the loop. */
  CompletableFuture<Outcome> upload(CheckpointInfo info, String snapshot) {
    return rivalOf(info)
        .thenComposeAsync(
            rival ->
                rival == Rival.SAME_SNAPSHOT
                    ? CompletableFuture.completedFuture(Optional.of(Outcome.DEFERRED))
                    : outcomeWithoutUpload(info, rival),
            scope::finish)
        .thenCompose(known ->
            known.map(CompletableFuture::completedFuture).orElseGet(() -> send(info, snapshot)))
        .whenComplete((outcome, failure) -> {
          sending = Optional.empty();
          steps.incrementAndGet();
          if (outcome == Outcome.ARCHIVED) {
            outages.remove(Retention.jobOf(info));
          }
        });
  }

  private CompletableFuture<Rival> rivalOf(CheckpointInfo info) {
    return tables
        .tablesOf(Retention.jobOf(info))
        .map(its -> its.peers().rivalOf(uploadOf(info).orElseThrow()))
        .orElseGet(() -> CompletableFuture.completedFuture(Rival.NONE))
        .exceptionally(closedTables -> Rival.NONE);
  }

  /** A node that has only an older copy lets the saving node's newer checkpoint replace it. */
  private CompletableFuture<Optional<Outcome>> outcomeWithoutUpload(
      CheckpointInfo info, Rival rival) {
    return scope.blocking(
        lanes.uploading,
        () -> {
          Optional<Outcome> known = uploads.outcomeWithoutUpload(info);
          if (known.isPresent() || uploads.isOwn(info) || uploads.isPinned(info)) {
            return known;
          } else if (uploads.isReplaced(info)) {
            return Optional.of(Outcome.REPLACED);
          }
          return rival == Rival.NEWER_SNAPSHOT ? Optional.of(Outcome.DEFERRED) : known;
        });
  }

  private CompletableFuture<Outcome> send(CheckpointInfo info, String snapshot) {
    sending = Optional.of(info.id());
    return fromTables(info, () -> sourceOf(info).open(snapshot, steps::incrementAndGet))
        .thenCompose(parts -> sendParts(info, parts))
        .thenCompose(index ->
            scope.<Outcome>blocking(lanes.uploading, () -> uploads.uploadWithRows(info, index)))
        .exceptionallyComposeAsync(failure -> afterFailure(info, failure), scope::finish);
  }

  private TableRowRegistry.Source sourceOf(CheckpointInfo info) {
    String job = Retention.jobOf(info);
    return tables
        .tablesOf(job)
        .map(TableRowRegistry.Tables::source)
        .orElseThrow(() ->
            new RefusedException(
                "the ParameterStore of job "
                    + job
                    + " is not open on this node; wait for whenArchived() on a node where it is"));
  }

  private CompletableFuture<ArchiveRowIndex> sendParts(
      CheckpointInfo info, TableRowRegistry.Parts parts) {
    List<ShardInfo> sent = new ArrayList<>();
    return AsyncStepLoops.each(
            scope::finish,
            IntStream.range(0, parts.count()).boxed().toList(),
            part ->
                fromTables(info, () -> parts.read(part))
                    .thenCompose(bytes ->
                        scope.<ShardInfo>blocking(
                            lanes.uploading,
                            () -> uploads.put(info, ArchiveRowIndex.nameOfPart(part), bytes)))
                    .thenAccept(sent::add))
        .thenApply(_ -> new ArchiveRowIndex(sent));
  }

  private static <T> CompletableFuture<T> fromTables(
      CheckpointInfo info, Supplier<CompletableFuture<T>> call) {
    return FutureCombinators.begun(call)
        .exceptionally(failure -> {
          throw new RowsUnavailableException(info.id(), FailureInspector.cause(failure));
        });
  }

  /** Another master may have continued the job, and deleted these rows for good. */
  private CompletableFuture<Outcome> afterFailure(CheckpointInfo info, Throwable failure) {
    if (!(FailureInspector.cause(failure) instanceof RowsUnavailableException unavailable)) {
      return CompletableFuture.failedFuture(failure);
    }
    return rivalOf(info)
        .thenCompose(rival ->
            scope.<Boolean>blocking(
                lanes.uploading, () -> rival == Rival.NEWER_SNAPSHOT && !uploads.isPinned(info)))
        .thenComposeAsync(
            hasSuccessor -> {
              // A closing node does not wait for the upload of its successor.
              Outcome yielded = isClosing ? Outcome.REPLACED : Outcome.DEFERRED;
              return hasSuccessor
                  ? CompletableFuture.completedFuture(yielded)
                  : withoutSuccessor(info, unavailable);
            },
            scope::finish);
  }

  private CompletableFuture<Outcome> withoutSuccessor(
      CheckpointInfo info, RowsUnavailableException unavailable) {
    outages.merge(
        Retention.jobOf(info),
        new Outage(scope.nowNanos(), 1, unavailable),
        (before, _) -> new Outage(before.sinceNanos, before.attempts + 1, unavailable));
    boolean omitsRows = isOverdue(info) && mayOmitRows(info);
    return scope.blocking(
        lanes.uploading,
        () -> {
          if (uploads.isReplaced(info)) {
            return Outcome.REPLACED;
          } else if (omitsRows) {
            return uploads.upload(info);
          }
          throw unavailable;
        });
  }

  @Override
  public CompletableFuture<Backlog> backlogOf(String job) {
    return scope.call(() -> CompletableFuture.completedFuture(backlog.apply(job)));
  }

  @Override
  public CompletableFuture<Optional<TableRowRegistry.Parts>> open(
      String checkpointId, Map<String, String> metadata) {
    CheckpointId id = CheckpointId.parse(checkpointId);
    return download(() ->
        archived.newestFirst().contains(id) && archived.info(id).metadata().equals(metadata)
            ? archived.rowsOf(id).map(index -> partsOf(id, index))
            : Optional.empty());
  }

  @Override
  public CompletableFuture<Optional<String>> fetchPrevious(String checkpointId, String job) {
    CheckpointId later = CheckpointId.parse(checkpointId);
    return scope.blocking(
        lanes.downloading,
        () -> downloads.previousWithRows(later, job).map(info -> info.id().toString()));
  }

  private TableRowRegistry.Parts partsOf(CheckpointId id, ArchiveRowIndex index) {
    return new TableRowRegistry.Parts() {
      @Override
      public int count() {
        return index.parts().size();
      }

      @Override
      public CompletableFuture<byte[]> read(int part) {
        return download(() -> archived.read(id, index.parts().get(part)));
      }
    };
  }

  /** Repeats a damaged download once: the damage may have happened in transit. */
  private <T> CompletableFuture<T> download(Callable<T> work) {
    return scope.blocking(
        lanes.downloading,
        () -> {
          try {
            return work.call();
          } catch (IOException | StorageException e) {
            if (!ArchiveCheckpointIndex.isDamage(e)) {
              throw e;
            }
          }
          try {
            return work.call();
          } catch (FileNotFoundException | NoSuchFileException e) {
            throw new StorageException(
                StorageException.Problem.DAMAGED, "an object is missing in the archive: " + e);
          }
        });
  }
}
