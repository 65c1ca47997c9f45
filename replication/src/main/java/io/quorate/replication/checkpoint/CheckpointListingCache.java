package io.quorate.replication.checkpoint;

import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;

/**
 * Remembers the committed checkpoints of a directory and their pins, so that a survey needs no disk
 * call for each checkpoint. Another process may change the files: a listing sees new and deleted
 * directories at once, and reads a few of the other checkpoints again, in turn. Thread-safe.
 */
final class CheckpointListingCache {
  private static final int REREAD_PER_LISTING = 4;

  private final CheckpointFiles files;

  /** The pin of each committed checkpoint, the least recently read first. Guarded by this. */
  private final Map<CheckpointId, Optional<String>> pins = new LinkedHashMap<>();

  /** The number of changes. A read that overlaps a change is not remembered. Guarded by this. */
  private long changes;

  CheckpointListingCache(CheckpointFiles files) {
    this.files = files;
  }

  /** Lists the committed checkpoints among {@code directories}. Blocks. */
  CheckpointHolderSurvey.Listed list(Set<CheckpointId> directories) {
    Map<CheckpointId, Optional<String>> found = remembered(directories);
    long before = changes();
    List<CheckpointId> unknown =
        directories.stream()
            .filter(id -> !found.containsKey(id))
            .filter(files::isCommitted)
            .toList();
    for (CheckpointId id : unknown) {
      found.put(id, files.pinOf(id));
      remember(id, found.get(id), before);
    }
    var listed =
        new CheckpointHolderSurvey.Listed(new ArrayList<>(found.keySet()), new TreeMap<>());
    found.forEach((id, pin) -> pin.ifPresent(holder -> listed.pins().put(id, holder)));
    return listed;
  }

  private synchronized Map<CheckpointId, Optional<String>> remembered(
      Set<CheckpointId> directories) {
    pins.keySet().retainAll(directories);
    pins.keySet().stream().limit(REREAD_PER_LISTING).toList().forEach(pins::remove);
    return new TreeMap<>(pins).descendingMap();
  }

  private synchronized long changes() {
    return changes;
  }

  private synchronized void remember(CheckpointId id, Optional<String> pin, long changesBefore) {
    if (changes == changesBefore) {
      pins.put(id, pin);
    }
  }

  /** Runs {@code work}, which removes the manifest of {@code id} or changes its pin. */
  void change(CheckpointId id, Runnable work) {
    try {
      work.run();
    } finally {
      invalidate(id);
    }
  }

  /** Makes the next listing read {@code id} from the disk. */
  synchronized void invalidate(CheckpointId id) {
    changes++;
    pins.remove(id);
  }
}
