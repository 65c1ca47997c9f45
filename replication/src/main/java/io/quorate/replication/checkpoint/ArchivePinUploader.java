package io.quorate.replication.checkpoint;

import java.io.IOException;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.NavigableMap;
import java.util.Optional;
import java.util.Set;
import java.util.TreeSet;
import java.util.concurrent.ConcurrentSkipListMap;

/**
 * Copies the changes of this node's pins to an {@link ArchivePinTable}. {@link #resume} and {@link
 * #copySome} belong to one thread at a time. {@link #isPinned} and {@link #pinnedBy} are as
 * thread-safe as the archive, and the other methods are thread-safe.
 */
final class ArchivePinUploader {
  /** The checkpoints of one turn. Uploads wait meanwhile, and a first pin takes 36 requests. */
  private static final int MAX_TURN = 4;

  private final ArchiveCheckpointIndex archived;
  private final ArchivePinTable pins;
  private final CheckpointFiles files;

  /**
   * The holders whose pins in the archive must become as they are on this node.
   *
   * @param isForAll true if that applies to every holder
   */
  private record Change(Set<String> holders, boolean isForAll) {
    static final Change NONE = new Change(Set.of(), false);

    Change with(Set<String> more, boolean isNowForAll) {
      Set<String> all = new TreeSet<>(holders);
      all.addAll(more);
      return new Change(Collections.unmodifiableSet(all), isForAll || isNowForAll);
    }

    boolean covers(String holder) {
      return isForAll || holders.contains(holder);
    }
  }

  /**
   * The checkpoints whose pins may differ in the archive. Each change stores a new value, whose
   * identity shows whether a copy is still current.
   */
  private final NavigableMap<CheckpointId, Change> changes = new ConcurrentSkipListMap<>();

  ArchivePinUploader(ArchiveCheckpointIndex archived, CheckpointFiles files) {
    this.archived = archived;
    this.pins = archived.pins();
    this.files = files;
  }

  /** Records durably that the pin of {@code holder} was set or removed. Blocks. */
  synchronized void changed(CheckpointId id, String holder) {
    files.pinChanges().add(id, Optional.of(holder));
    remember(id, Set.of(holder), false);
  }

  /** Records durably that the pins of all holders were removed. Blocks. */
  synchronized void cleared(CheckpointId id) {
    files.pinChanges().add(id, Optional.empty());
    remember(id, Set.of(), true);
  }

  /**
   * Copies a pin of unknown age, unless the archive has recorded its removal. This node may have
   * missed that removal.
   */
  void found(CheckpointId id) {
    remember(id, Set.of(), false);
  }

  /** Continues the changes of earlier processes. */
  synchronized void resume() {
    files
        .pinChanges()
        .forEach(
            (id, holder) -> remember(id, holder.map(Set::of).orElse(Set.of()), holder.isEmpty()));
  }

  private synchronized void remember(CheckpointId id, Set<String> holders, boolean isForAll) {
    changes.put(id, changeOf(id).with(holders, isForAll));
  }

  private Change changeOf(CheckpointId id) {
    return changes.getOrDefault(id, Change.NONE);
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
          forget(id, changeOf(id));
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
    Change change = changeOf(id);
    Optional<String> holder = files.pinOf(id);
    // Pin first, so that a checkpoint is never without a pin while its holder changes.
    if (holder.isPresent()) {
      pins.pin(id, holder.get(), change.covers(holder.get()));
    }
    if (change.isForAll) {
      pins.unpinAllExcept(id, holder.map(Set::of).orElse(Set.of()));
    } else {
      Set<String> former = new TreeSet<>(change.holders);
      holder.ifPresent(former::remove);
      pins.unpin(id, former);
    }
    forget(id, change);
  }

  @SuppressWarnings("ReferenceEquality") // An equal value may stand for a later change.
  private synchronized void forget(CheckpointId id, Change copied) {
    if (changes.get(id) == copied) {
      copied.holders.forEach(holder -> files.pinChanges().remove(id, Optional.of(holder)));
      files.pinChanges().remove(id, Optional.empty());
      changes.remove(id);
    }
  }

  /**
   * Returns whether an archived checkpoint has a pin on this node, or one in the archive that this
   * node has not removed. A full archive may refuse to record the removal.
   */
  boolean isPinned(CheckpointId id) throws IOException {
    Change change = changeOf(id);
    return files.pinned(id) || (!change.isForAll && pins.isPinned(id, change.holders));
  }

  /** The archived checkpoints that {@code holder} has pinned, except those changed on this node. */
  List<CheckpointId> pinnedBy(String holder) throws IOException {
    List<CheckpointId> found = new ArrayList<>();
    for (CheckpointId id : archived.newestFirst()) {
      if (!changeOf(id).covers(holder) && pins.isPinnedBy(id, holder)) {
        found.add(id);
      }
    }
    return found;
  }
}
