package io.quorate.spring;

import io.quorate.consensus.raft.RaftNode;
import java.util.Map;
import java.util.concurrent.ConcurrentSkipListMap;

/** The groups of this node, for the health and readiness checks. */
final class WatchedGroups {
  private final Map<String, RaftNode<?, ?, ?>> groups = new ConcurrentSkipListMap<>();
  private volatile Runnable listener = () -> {};

  void add(String name, RaftNode<?, ?, ?> group) {
    groups.put(name, group);
    group.listen(status -> listener.run());
    listener.run();
  }

  /** Calls {@code listener} whenever a group may have gained or lost its leader. */
  void onChange(Runnable listener) {
    this.listener = listener;
  }

  Map<String, RaftNode<?, ?, ?>> byName() {
    return groups;
  }

  boolean haveLeaders() {
    return groups.values().stream().allMatch(group -> group.status().leader().isPresent());
  }
}
