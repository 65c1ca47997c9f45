package io.quorate.replication.checkpoint;

import io.quorate.core.RefusedException;
import io.quorate.core.storage.StorageException;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Deletes a checkpoint: in a cluster on all nodes and in the archive, and otherwise on this node.
 * Thread-safe.
 */
record CheckpointDeleter(
    ReplicatedCheckpointStore store,
    CheckpointFiles files,
    Copies copies,
    Optional<ArchiveScheduler> archiver) {
  private static final Logger log = LoggerFactory.getLogger(CheckpointDeleter.class);

  CompletableFuture<Void> delete(CheckpointId id) {
    return store.whenFormed(
        () ->
            copies
                .deletions()
                .map(record -> deleteEverywhere(id, record))
                .orElseGet(
                    () ->
                        store.changeFiles(
                            () -> {
                              requireUnused(id);
                              return deleteOwn(id);
                            })));
  }

  private CompletableFuture<Void> deleteEverywhere(CheckpointId id, DeletionRecord record) {
    return store
        .changeFiles(() -> describeUnused(id))
        .thenCompose(own -> find(id, own, record))
        .thenCompose(
            found ->
                found
                    .map(info -> record.add(info).thenCompose(added -> copies.deleteOnPeers(info)))
                    .orElseGet(CompletableFuture::allOf))
        .thenCompose(
            recorded -> store.changeFiles(() -> files.busy().holds(id) ? null : deleteOwn(id)))
        .thenCompose(
            deleted -> archiver.map(its -> its.delete(id)).orElseGet(CompletableFuture::allOf));
  }

  /** Completes with the manifest; empty if the checkpoint is gone, or its deletion is recorded. */
  private CompletableFuture<Optional<CheckpointInfo>> find(
      CheckpointId id, Optional<CheckpointInfo> own, DeletionRecord record) {
    return copies
        .describeUnpinned(id, own)
        .thenCompose(
            found ->
                found.isPresent() || archiver.isEmpty()
                    ? CompletableFuture.completedFuture(found)
                    : archiver.get().describe(id))
        .exceptionallyCompose(
            failure ->
                record
                    .refresh()
                    .thenCompose(
                        read ->
                            own.isEmpty() && record.names(id)
                                ? CompletableFuture.completedFuture(own)
                                : CompletableFuture.failedFuture(failure)));
  }

  /** This node's manifest of {@code id}; empty if it has none that can be read. Blocks. */
  private Optional<CheckpointInfo> describeUnused(CheckpointId id) {
    requireUnused(id);
    try {
      return Optional.of(id).filter(files::isCommitted).map(files::info);
    } catch (StorageException e) {
      log.warn("checkpoint manifest unreadable id={}", id, e);
      return Optional.empty();
    }
  }

  private void requireUnused(CheckpointId id) {
    if (files.pinned(id) || files.busy().all().contains(id)) {
      throw new RefusedException("checkpoint " + id + " is pinned or in use");
    }
  }

  private Void deleteOwn(CheckpointId id) {
    files.delete(id);
    return null;
  }
}
