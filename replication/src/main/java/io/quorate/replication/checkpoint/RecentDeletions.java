package io.quorate.replication.checkpoint;

import io.quorate.core.Environment;
import java.util.LinkedHashSet;
import java.util.Set;

/**
 * The last checkpoints that the application has deleted on this node. The record outlives a store,
 * but not the process. Thread-safe.
 */
final class RecentDeletions {
  private static final int MAX_DELETIONS = 10_000;

  private record Deletion(String directory, CheckpointId id) {}

  /** The oldest first. */
  private final Set<Deletion> deletions = new LinkedHashSet<>();

  private RecentDeletions() {}

  static RecentDeletions of(Environment environment) {
    return environment.shared(RecentDeletions.class, RecentDeletions::new);
  }

  synchronized void add(String directory, CheckpointId id) {
    deletions.add(new Deletion(directory, id));
    if (deletions.size() > MAX_DELETIONS) {
      deletions.remove(deletions.iterator().next());
    }
  }

  synchronized boolean contains(String directory, CheckpointId id) {
    return deletions.contains(new Deletion(directory, id));
  }
}
