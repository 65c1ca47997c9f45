package io.quorate.replication.checkpoint;

import io.quorate.core.RefusedException;
import io.quorate.core.future.AsyncStepLoops;
import io.quorate.core.future.FailureInspector;
import io.quorate.core.future.FutureCombinators;
import io.quorate.core.lifecycle.Scope;
import io.quorate.replication.checkpoint.ArchiveUploader.Outcome;
import io.quorate.replication.cluster.TableRowRegistry;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.function.Supplier;
import java.util.stream.IntStream;

/**
 * Moves the embedding rows of checkpoints between the tables and an archive, one part at a time.
 *
 * <p>The rows are part of their checkpoint's upload, and precede its manifest. An archived
 * checkpoint is therefore whole, whatever fails, and the rows need no schedule, retention or pins
 * of their own. They pass through the memory of this node, so the nodes that hold rows need no
 * access to the archive. A node that cannot read the rows publishes nothing.
 *
 * <p>{@link #upload} belongs to the event loop. The other methods are thread-safe.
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

  private final TableRowRegistry tables;
  private final Scope scope;
  private final ArchiveUploader uploads;
  private final ArchiveCheckpointIndex archived;
  private final Lanes lanes;

  ArchiveRowTransfer(
      TableRowRegistry tables,
      Scope scope,
      ArchiveUploader uploads,
      ArchiveCheckpointIndex archived,
      Lanes lanes) {
    this.tables = tables;
    this.scope = scope;
    this.uploads = uploads;
    this.archived = archived;
    this.lanes = lanes;
  }

  /** Returns whether {@code info} has rows, and its tables are not open on this node. */
  boolean lacksTables(CheckpointInfo info) {
    return ArchiveRowIndex.snapshotOf(info).isPresent()
        && tables.sourceOf(Retention.jobOf(info)).isEmpty();
  }

  /** Uploads a checkpoint with the rows of {@code snapshot}. Completes on the loop. */
  CompletableFuture<Outcome> upload(CheckpointInfo info, String snapshot) {
    return scope
        .<Optional<Outcome>>blocking(lanes.uploading, () -> uploads.outcomeWithoutUpload(info))
        .thenCompose(known ->
            known.map(CompletableFuture::completedFuture).orElseGet(() -> send(info, snapshot)));
  }

  private CompletableFuture<Outcome> send(CheckpointInfo info, String snapshot) {
    return fromTables(info, () -> tablesOf(info).open(snapshot))
        .thenCompose(parts -> sendParts(info, parts))
        .thenCompose(index ->
            scope.<Outcome>blocking(lanes.uploading, () -> uploads.uploadWithRows(info, index)))
        .exceptionallyComposeAsync(failure -> unlessReplaced(info, failure), scope::finish);
  }

  private TableRowRegistry.Source tablesOf(CheckpointInfo info) {
    String job = Retention.jobOf(info);
    return tables
        .sourceOf(job)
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
  private CompletableFuture<Outcome> unlessReplaced(CheckpointInfo info, Throwable failure) {
    if (!(FailureInspector.cause(failure) instanceof RowsUnavailableException unavailable)) {
      return CompletableFuture.failedFuture(failure);
    }
    return scope.blocking(
        lanes.uploading,
        () -> {
          if (!uploads.isReplaced(info)) {
            throw unavailable;
          }
          return Outcome.REPLACED;
        });
  }

  @Override
  public CompletableFuture<Optional<TableRowRegistry.Parts>> open(String checkpointId) {
    CheckpointId id = CheckpointId.parse(checkpointId);
    return scope.blocking(
        lanes.downloading,
        () ->
            archived.newestFirst().contains(id)
                ? archived.rowsOf(id).map(index -> partsOf(id, index))
                : Optional.empty());
  }

  private TableRowRegistry.Parts partsOf(CheckpointId id, ArchiveRowIndex index) {
    return new TableRowRegistry.Parts() {
      @Override
      public int count() {
        return index.parts().size();
      }

      @Override
      public CompletableFuture<byte[]> read(int part) {
        return scope.blocking(lanes.downloading, () -> archived.read(id, index.parts().get(part)));
      }
    };
  }
}
