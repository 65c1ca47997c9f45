package io.quorate.consensus.catalog;

import io.quorate.core.NodeId;
import io.quorate.core.catalog.Catalog;
import io.quorate.core.catalog.ComponentId;
import io.quorate.core.status.ClusterSurvey;
import io.quorate.core.status.NodeStatus;
import java.util.Comparator;
import java.util.List;
import java.util.Optional;
import java.util.SortedSet;
import java.util.TreeSet;

/**
 * Chooses the new holders of a store with standbys during a change of the nodes. A node that
 * replaces a holder succeeds it. A holder that is only removed gets a successor while fewer than
 * three remain, and a single holder gets a second one. Pure.
 *
 * <p>A third holder needs at least half the free space of the fullest holder.
 *
 * <p>Nodes with ample free space, and nodes in new zones, are preferred.
 */
record HolderSuccession(ComponentId id, NodeListState list, ClusterSurvey survey) {
  private static final int MIN_HOLDERS = 2;
  private static final int KEPT_HOLDERS = 3;

  Catalog.Entry apply(Catalog.Entry entry) {
    // A holder that cannot open the store would block the change.
    if (!entry.holdsData() || !survey.up().stream().allMatch(this::canOpen)) {
      return entry;
    }
    long leaving = list.leaving().stream().filter(entry.holders()::contains).count();
    SortedSet<NodeId> holders = new TreeSet<>(entry.holders());
    SortedSet<NodeId> successors = new TreeSet<>(list.joining());
    successors.addAll(list.get(NodeListVersion.SUCCESSORS).nodes());
    if (leaving > 0) {
      holders.addAll(successors);
    }
    holders.retainAll(list.wanted().nodes());
    long unreplaced = Math.max(0, leaving - successors.size());
    long wanted = Math.max(MIN_HOLDERS, Math.min(KEPT_HOLDERS, holders.size() + unreplaced));
    // A third holder is optional, and must not fill the disk of a much smaller node.
    long roomBytes =
        holders.stream()
                .map(node -> survey.node(node.value()))
                .filter(NodeStatus::isUp)
                .mapToLong(HolderSuccession::usableBytes)
                .min()
                .orElse(0)
            / 2;
    for (NodeId node : candidates(holders, roomBytes)) {
      if (holders.size()
          < (usableBytes(survey.node(node.value())) >= roomBytes ? wanted : MIN_HOLDERS)) {
        holders.add(node);
      }
    }
    return CatalogTransitions.held(entry, holders);
  }

  private static long usableBytes(NodeStatus node) {
    return node.host().flatMap(NodeStatus.Host::usableBytes).orElse(0L);
  }

  private boolean canOpen(NodeStatus node) {
    return node.membership().isEmpty()
        || node.hasOpened(id)
        || node.closed().kinds().contains(id.kind());
  }

  /**
   * Prefers a node with {@code roomBytes}, then a zone without a holder, and then the most free
   * space.
   */
  private List<NodeId> candidates(SortedSet<NodeId> holders, long roomBytes) {
    List<Optional<String>> zones =
        holders.stream().map(node -> survey.node(node.value()).zone()).toList();
    return NodeListState.without(list.wanted().nodes(), holders).stream()
        .map(node -> survey.node(node.value()))
        .filter(NodeStatus::isUp)
        .sorted(
            Comparator.comparing((NodeStatus node) -> usableBytes(node) < roomBytes)
                .thenComparing(node -> zones.contains(node.zone()))
                .thenComparingLong(node -> -usableBytes(node)))
        .map(node -> NodeId.of(node.name()))
        .toList();
  }
}
