package io.quorate.core.peers;

import io.quorate.core.NodeId;
import java.util.Collection;
import java.util.Comparator;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;

/**
 * The nodes of a cluster, as known to one node. An entry is replaced only by a later start of the
 * same node; an entry is not added again for a start that has ended. Owned by one event loop.
 */
final class PeerDirectory {
  /** Limit; beyond it, the nodes without contact for the longest time are removed. */
  static final int MAX_NODES = 10_000;

  private static final int MAX_TRIES = 3;

  private final int maxNodes;
  private final TreeMap<NodeId, Entry> present = new TreeMap<>();

  /** The last start of each node that has left or was removed, oldest departure first. */
  private final Map<NodeId, Long> ended =
      new LinkedHashMap<>() {
        @Override
        protected boolean removeEldestEntry(Map.Entry<NodeId, Long> eldest) {
          return size() > maxNodes;
        }
      };

  /** A node, the time of the last contact, and the attempts to connect since then. */
  private record Entry(AnnouncedAddress where, long seenNanos, int tries) {}

  PeerDirectory(int maxNodes) {
    this.maxNodes = maxNodes;
  }

  /** Stores the address of a node; returns false if it is known already, or outdated. */
  boolean learn(AnnouncedAddress heard, long nowNanos) {
    Entry former = present.get(heard.id());
    long lastEnd = ended.getOrDefault(heard.id(), Long.MIN_VALUE);
    if (heard.start() <= lastEnd || former != null && heard.start() <= former.where.start()) {
      return false;
    }
    if (former == null && present.size() >= maxNodes) {
      longestUnseen(Set.of(), nowNanos).ifPresent(oldest -> present.remove(oldest.id()));
    }
    present.put(heard.id(), new Entry(heard, nowNanos, 0));
    ended.remove(heard.id());
    return true;
  }

  /** Removes a node that has left; returns false if it was known to have left. */
  boolean forget(AnnouncedAddress left) {
    long lastEnd = ended.getOrDefault(left.id(), Long.MIN_VALUE);
    Entry entry = present.get(left.id());
    if (left.start() <= lastEnd || entry != null && left.start() < entry.where.start()) {
      return false;
    }
    present.remove(left.id());
    ended.remove(left.id());
    ended.put(left.id(), left.start());
    return true;
  }

  /** The start of {@code node} that has ended, if the node has left. */
  Optional<Long> endOf(NodeId node) {
    return Optional.ofNullable(ended.get(node));
  }

  /** Records contact with {@code node}. */
  void seen(NodeId node, long nowNanos) {
    present.computeIfPresent(node, (id, entry) -> new Entry(entry.where, nowNanos, 0));
  }

  /** Records an attempt to connect to {@code node}. */
  void tried(NodeId node) {
    present.computeIfPresent(
        node, (id, entry) -> new Entry(entry.where, entry.seenNanos, entry.tries + 1));
  }

  boolean knows(NodeId node) {
    return present.containsKey(node);
  }

  /** All nodes, sorted. */
  List<AnnouncedAddress> all() {
    return present.values().stream().map(Entry::where).toList();
  }

  /** The node without contact for the longest time, apart from {@code connected} ones. */
  Optional<AnnouncedAddress> longestUnseen(Collection<NodeId> connected, long nowNanos) {
    return present.values().stream()
        .filter(entry -> !connected.contains(entry.where.id()))
        .max(Comparator.comparingLong(entry -> nowNanos - entry.seenNanos))
        .map(Entry::where);
  }

  /** Time since the last contact with {@code node}. */
  long unseenNanos(NodeId node, long nowNanos) {
    return nowNanos - present.get(node).seenNanos;
  }

  /**
   * The nodes in the order in which {@code self} should connect to them. The order differs from
   * node to node and hardly changes when nodes come and go, so a few connections per node link all
   * of them. Nodes that failed to answer several times are left out until there is contact again.
   */
  List<NodeId> preferredBy(NodeId self) {
    return present.values().stream()
        .filter(entry -> entry.tries < MAX_TRIES)
        .map(entry -> entry.where.id())
        .sorted(Comparator.comparingLong(node -> distance(self, node)))
        .toList();
  }

  private static long distance(NodeId self, NodeId node) {
    long mixed = 0x9E37_79B9_7F4A_7C15L * (31L * self.hashCode() + node.hashCode());
    mixed = (mixed ^ mixed >>> 32) * 0xD6E8_FEB8_6659_FD93L;
    return mixed ^ mixed >>> 32;
  }
}
