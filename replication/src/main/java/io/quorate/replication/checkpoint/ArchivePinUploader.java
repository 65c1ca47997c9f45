package io.quorate.replication.checkpoint;

import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.NavigableMap;
import java.util.Optional;
import java.util.Set;
import java.util.TreeSet;
import java.util.concurrent.ConcurrentSkipListMap;

/**
 * Copies the changes of this node's pins to an {@link ArchivePinTable}. {@link #changed} and {@link
 * #isIdle} are thread-safe, and {@link #isPinned} and {@link #pinnedBy} are as thread-safe as the
 * archive. The other methods belong to one thread at a time.
 */
final class ArchivePinUploader {
  /** The checkpoints of one turn. Uploads of checkpoints wait meanwhile. */
  private static final int MAX_TURN = 32;

  private final ArchiveCheckpointIndex archived;
  private final ArchivePinTable pins;
  private final CheckpointFiles files;

  /**
   * The checkpoints whose pin may differ in the archive, with the holders whose pins were removed.
   * Each change stores a new array, whose identity shows whether a copy is still current.
   */
  private final NavigableMap<CheckpointId, String[]> changes = new ConcurrentSkipListMap<>();

  ArchivePinUploader(ArchiveCheckpointIndex archived, CheckpointFiles files) {
    this.archived = archived;
    this.pins = archived.pins();
    this.files = files;
  }

  /**
   * Records that the archive may lack a change. Blocks for a removal.
   *
   * @param removed the holder whose pin has ended; an empty text stands for any holder
   */
  synchronized void changed(CheckpointId id, Optional<String> removed) {
    removed.ifPresent(holder -> files.pinRemovals().add(id, holder));
    remember(id, removed);
  }

  /** Continues the removals of earlier processes. */
  synchronized void resume() {
    files.pinRemovals().all().forEach((id, holder) -> remember(id, Optional.of(holder)));
  }

  private void remember(CheckpointId id, Optional<String> removed) {
    changes.compute(
        id,
        (_, earlier) -> {
          Set<String> holders = new TreeSet<>(earlier == null ? List.of() : List.of(earlier));
          removed.ifPresent(holders::add);
          return holders.toArray(new String[holders.size()]);
        });
  }

  boolean isIdle() {
    return changes.isEmpty();
  }

  /**
   * Copies some changes.
   *
   * @return the first failure, unless the archive could not even be listed
   */
  Optional<IOException> copySome() throws IOException {
    Set<CheckpointId> listed = new TreeSet<>(archived.newestFirst());
    int left = MAX_TURN;
    for (CheckpointId id : changes.descendingKeySet()) {
      try {
        if (!listed.contains(id)) {
          // The upload of a pinned checkpoint records its pin again.
          forget(id, changes.get(id));
        } else if (left-- > 0) {
          copy(id);
        }
      } catch (IOException e) {
        return Optional.of(e);
      }
    }
    return Optional.empty();
  }

  private void copy(CheckpointId id) throws IOException {
    String[] removed = changes.get(id);
    if (removed == null) {
      return;
    }
    Optional<String> holder = files.pinOf(id);
    for (String former : removed) {
      if (!holder.equals(Optional.of(former))) {
        pins.unpin(id, former);
      }
    }
    if (holder.isPresent()) {
      pins.pin(id, holder.get());
    }
    forget(id, removed);
  }

  private synchronized void forget(CheckpointId id, String[] copied) {
    if (changes.get(id) == copied) {
      files.pinRemovals().remove(id);
      changes.remove(id);
    }
  }

  private List<String> removedHolders(CheckpointId id) {
    return List.of(changes.getOrDefault(id, new String[0]));
  }

  /** Returns whether the archive has a pin for {@code id} that this node has not removed. */
  boolean isPinned(CheckpointId id) throws IOException {
    List<String> removed = removedHolders(id);
    return archived.newestFirst().contains(id) && pins.isPinnedExceptBy(id, removed);
  }

  /** The archived checkpoints that {@code holder} has pinned. */
  List<CheckpointId> pinnedBy(String holder) throws IOException {
    List<CheckpointId> found = new ArrayList<>();
    for (CheckpointId id : archived.newestFirst()) {
      List<String> removed = removedHolders(id);
      if (!removed.contains(holder) && !removed.contains("") && pins.isPinnedBy(id, holder)) {
        found.add(id);
      }
    }
    return found;
  }
}
