package io.quorate.core.cluster;

import io.quorate.core.NodeId;
import java.util.Collections;
import java.util.SortedMap;
import java.util.SortedSet;
import java.util.TreeMap;
import java.util.TreeSet;

/**
 * The outcome of a {@link Reconfiguration} for the nodes that have left one component.
 *
 * @param finished the nodes whose data is durable on nodes that stay
 * @param missed the nodes that may still have the only copy of some writes, each with the reason
 * @since 0.2.0
 */
public record Handoff(SortedSet<NodeId> finished, SortedMap<NodeId, String> missed) {
  /** Names no node. The cluster then records a loss for each leaving node that is unreachable. */
  public static final Handoff NONE = new Handoff(new TreeSet<>(), new TreeMap<>());

  public Handoff {
    finished = Collections.unmodifiableSortedSet(new TreeSet<>(finished));
    missed = Collections.unmodifiableSortedMap(new TreeMap<>(missed));
  }
}
