package io.quorate.core.identity;

import io.quorate.core.Environment;
import io.quorate.core.NodeId;
import java.util.Collection;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Set;

/**
 * The latest nodes that this node has removed from a component without their data, because they
 * were silent. The node's report names them until it restarts. Thread-safe.
 */
public final class MissedHandOvers {
  private static final int MAX_ENTRIES = 256;

  private record Entry(String service, NodeId node) {}

  /** The oldest first. */
  private final Set<Entry> entries = new LinkedHashSet<>();

  private MissedHandOvers() {}

  /** The record of a node. */
  public static MissedHandOvers of(Environment environment) {
    return environment.shared(MissedHandOvers.class, MissedHandOvers::new);
  }

  /** Records that {@code node} has left the component with {@code service}. */
  public synchronized void add(String service, NodeId node) {
    entries.add(new Entry(service, node));
    if (entries.size() > MAX_ENTRIES) {
      entries.remove(entries.iterator().next());
    }
  }

  /** Records that {@code nodes} belong to the component, or have handed their data over. */
  public synchronized void remove(String service, Collection<NodeId> nodes) {
    entries.removeIf(entry -> entry.service.equals(service) && nodes.contains(entry.node));
  }

  /** The nodes that may still have data of any component. */
  public synchronized List<NodeId> nodes() {
    return entries.stream().map(Entry::node).distinct().toList();
  }
}
