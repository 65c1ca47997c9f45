package io.quorate.replication.checkpoint;

import io.quorate.core.IndeterminateException;
import io.quorate.core.lifecycle.Scope;
import java.util.Comparator;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.Callable;
import java.util.concurrent.CompletableFuture;
import java.util.stream.Stream;

/** Sets and removes the pins of a store, and informs its peers and its archive. Thread-safe. */
final class CheckpointPinner {
  private final ReplicatedCheckpointStore store;
  private final Scope scope;
  private final CheckpointFiles files;
  private final Copies copies;
  private final Optional<ArchiveScheduler> archiver;

  CheckpointPinner(
      ReplicatedCheckpointStore store,
      Scope scope,
      CheckpointFiles files,
      Copies copies,
      Optional<ArchiveScheduler> archiver) {
    this.store = store;
    this.scope = scope;
    this.files = files;
    this.copies = copies;
    this.archiver = archiver;
  }

  /** Pins the checkpoint for {@code holder}, which is empty for an anonymous pin. */
  CompletableFuture<Void> pin(CheckpointId id, String holder) {
    return changePin(() -> {
      files.info(id);
      if (files.isPinnedBy(id, holder)) {
        // The archive may have lost the pin to another node's unpin.
        copyToArchive(id, holder);
      } else {
        files.pin(id, holder);
      }
      archiver.ifPresent(its -> scope.finish(its::compareAgain));
      return Optional.of(new CheckpointMessage.Pin(id, holder));
    });
  }

  /** Removes this node's pin, regardless of its holder, or else all pins in the archive. */
  CompletableFuture<Void> unpin(CheckpointId id) {
    return store.whenFormed(() ->
        isOnlyArchived(id)
            .thenCompose(isArchived ->
                changeAndShare(() -> {
                  if (files.pinned(id)) {
                    // After a failed repair, only the pin is left.
                    return removePin(id, "");
                  }
                  if (!isArchived) {
                    files.info(id); // fails for an unknown id
                  }
                  archiver.ifPresent(its -> its.clearPins(id));
                  return isArchived
                      ? Optional.of(new CheckpointMessage.Unpin(id, ""))
                      : removePin(id, "");
                })));
  }

  private CompletableFuture<Boolean> isOnlyArchived(CheckpointId id) {
    return archiver.isEmpty()
        ? CompletableFuture.completedFuture(false)
        : store
            .changeFiles(() -> files.pinned(id) || files.isCommitted(id))
            .thenCompose(isHere ->
                isHere
                    ? CompletableFuture.completedFuture(false)
                    : archiver.get().list().thenApply(ids -> ids.contains(id)));
  }

  /** Removes the pin if {@code holder} has set it. */
  CompletableFuture<Void> unpin(CheckpointId id, String holder) {
    return changePin(() -> {
      if (files.isPinnedBy(id, holder)) {
        return removePin(id, holder);
      }
      // The archive may have a pin that this node lacks, as after the loss of a disk.
      copyToArchive(id, holder);
      return Optional.empty();
    });
  }

  private void copyToArchive(CheckpointId id, String holder) {
    archiver.ifPresent(its -> its.pinChanged(id, Optional.of(holder)));
  }

  /** Adds the pins of {@code holder} in the archive to those {@code here}. On the loop. */
  CompletableFuture<List<CheckpointId>> withArchivedPins(List<CheckpointId> here, String holder) {
    return archiver
        .map(its -> its.pinnedBy(holder))
        .orElseGet(() -> CompletableFuture.completedFuture(List.of()))
        .thenApply(archived ->
            Stream.concat(here.stream(), archived.stream())
                .distinct()
                .sorted(Comparator.reverseOrder())
                .toList());
  }

  private Optional<CheckpointMessage> removePin(CheckpointId id, String holder) {
    files.unpin(id);
    archiver.ifPresent(its -> scope.finish(() -> its.unpinned(id)));
    return Optional.of(new CheckpointMessage.Unpin(id, holder));
  }

  /** Runs {@code change} on the disk, and shares the message that it returns with the peers. */
  private CompletableFuture<Void> changePin(Callable<Optional<CheckpointMessage>> change) {
    return store.whenFormed(() -> changeAndShare(change));
  }

  private CompletableFuture<Void> changeAndShare(Callable<Optional<CheckpointMessage>> change) {
    return store
        .changeFiles(change)
        .thenCompose(message -> message.map(this::sharePin).orElseGet(CompletableFuture::allOf));
  }

  /**
   * A pin must be as durable as a save. A peer that misses its removal only keeps a copy longer.
   */
  private CompletableFuture<Void> sharePin(CheckpointMessage change) {
    return copies
        .share(change)
        .thenAccept(enough -> {
          if (!enough && change instanceof CheckpointMessage.Pin pin) {
            throw new IndeterminateException(
                "checkpoint "
                    + pin.id()
                    + " is pinned on this node, but on fewer than "
                    + copies.keepers().copies()
                    + " nodes: pin it again later");
          }
        });
  }
}
