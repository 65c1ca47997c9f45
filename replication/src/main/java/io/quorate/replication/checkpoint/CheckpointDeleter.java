package io.quorate.replication.checkpoint;

import io.quorate.core.Clock;
import io.quorate.core.RefusedException;
import io.quorate.core.storage.StorageException;
import java.util.List;
import java.util.Optional;
import java.util.TreeSet;
import java.util.concurrent.CompletableFuture;
import java.util.function.Predicate;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Deletes a checkpoint: in a cluster on all nodes and in the archive, and otherwise on this node.
 * Thread-safe.
 */
record CheckpointDeleter(
    ReplicatedCheckpointStore store,
    Clock clock,
    CheckpointFiles files,
    Copies copies,
    Optional<ArchiveScheduler> archiver) {
  private static final Logger log = LoggerFactory.getLogger(CheckpointDeleter.class);

  CompletableFuture<Void> delete(CheckpointId id) {
    return store.whenFormed(() ->
        copies
            .deletions()
            .map(record -> deleteEverywhere(id, record))
            .orElseGet(() ->
                store.changeFiles(() -> {
                  requireUnused(id);
                  return deleteOwn(id);
                })));
  }

  private CompletableFuture<Void> deleteEverywhere(CheckpointId id, DeletionRecord record) {
    return store
        .changeFiles(() -> describeUnused(id))
        .thenCompose(own -> requireUnpinnedInArchive(id).thenApply(done -> own))
        .thenCompose(own -> copies.describeUnpinned(id, own))
        .thenCompose(found -> recordDeletion(id, found, record))
        .thenCompose(
            recorded -> store.changeFiles(() -> files.busy().holds(id) ? null : deleteOwn(id)))
        .thenCompose(
            deleted -> archiver.map(its -> its.delete(id)).orElseGet(CompletableFuture::allOf))
        .thenComposeAsync(deleted -> copies.announceDeletion(id), copies.scope())
        // A full record refuses the deletion, and needs the pruning most.
        .whenCompleteAsync((done, failure) -> record.prune(this::findGone), copies.scope()::finish);
  }

  /** An archive that fails does not prevent a deletion. */
  private CompletableFuture<Void> requireUnpinnedInArchive(CheckpointId id) {
    return archiver
        .map(its -> its.isPinned(id).exceptionally(failure -> false))
        .orElseGet(() -> CompletableFuture.completedFuture(false))
        .thenAccept(isPinned -> {
          if (isPinned) {
            throw new RefusedException("checkpoint " + id + " is pinned in the archive");
          }
        });
  }

  /** Without a manifest, the checkpoint may still be on an absent node or in an archive. */
  private CompletableFuture<Void> recordDeletion(
      CheckpointId id, Optional<CheckpointInfo> found, DeletionRecord record) {
    if (found.isPresent()) {
      return record
          .add(DeletionRecord.Tombstone.of(found.get()))
          .thenCompose(added -> copies.deleteOnPeers(found.get()));
    }
    return record.names(id)
        ? CompletableFuture.allOf()
        : record.add(new DeletionRecord.Tombstone(id, clock.wallMillis(), false));
  }

  /** Completes with a test for the ids that all holders and the archive are known to lack. */
  private CompletableFuture<Predicate<CheckpointId>> findGone() {
    CompletableFuture<List<CheckpointId>> archived =
        archiver
            .map(ArchiveScheduler::list)
            .orElseGet(() -> CompletableFuture.completedFuture(List.of()));
    return copies
        .findGone()
        .thenCombine(
            archived.thenApply(TreeSet::new), (isGone, ids) -> isGone.and(id -> !ids.contains(id)));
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
