package io.quorate.spring;

import io.quorate.consensus.raft.RaftNode;
import io.quorate.consensus.raft.RaftStoppedException;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ConcurrentSkipListMap;
import java.util.concurrent.CopyOnWriteArrayList;

/** The groups of this node, for the health and readiness checks. */
final class WatchedGroups {
  private final Map<String, RaftNode<?, ?, ?>> groups = new ConcurrentSkipListMap<>();
  private final List<Runnable> listeners = new CopyOnWriteArrayList<>();

  private volatile boolean hasNode;

  void noteNode() {
    hasNode = true;
  }

  /** Returns whether the application has started a node. */
  boolean hasNode() {
    return hasNode;
  }

  void add(String name, RaftNode<?, ?, ?> group) {
    groups.put(name, group);
    group.listen(status -> listeners.forEach(Runnable::run));
    listeners.forEach(Runnable::run);
  }

  /**
   * Calls {@code listener} whenever a group may have gained or lost its leader, until the result is
   * run.
   */
  Runnable onChange(Runnable listener) {
    listeners.add(listener);
    return () -> listeners.remove(listener);
  }

  Map<String, RaftNode<?, ?, ?>> byName() {
    groups.values().removeIf(WatchedGroups::isClosed);
    return groups;
  }

  /** A group that has stopped without a cause was closed by the application. */
  private static boolean isClosed(RaftNode<?, ?, ?> group) {
    return group
        .failure()
        .filter(why -> why instanceof RaftStoppedException && why.getCause() == null)
        .isPresent();
  }

  boolean hasFailedGroup() {
    return byName().values().stream()
        .anyMatch(group -> group.failure().isPresent() && !isClosed(group));
  }

  boolean haveLeaders() {
    return byName().values().stream()
        .allMatch(group -> group.status().leader().isPresent() || isClosed(group));
  }
}
