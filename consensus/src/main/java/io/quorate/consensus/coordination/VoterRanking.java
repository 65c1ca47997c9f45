package io.quorate.consensus.coordination;

import io.quorate.core.NodeId;
import java.util.Collection;
import java.util.Collections;
import java.util.Comparator;
import java.util.List;
import java.util.Set;
import java.util.SortedMap;
import java.util.SortedSet;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.stream.Collectors;

/**
 * Ranks sets of voters. First, no zone should have a majority if there are three zones. Then
 * initial members are preferred, since added nodes come and go. Then the zones should be even.
 * Pure.
 *
 * @param zones of the nodes that have answered; empty for a cluster without zones
 */
record VoterRanking(Set<NodeId> initialMembers, SortedMap<NodeId, String> zones) {
  /**
   * The best voters that one exchange with a learner gives. Changes nothing while the zone of a
   * voter is unknown, since that voter may be down.
   */
  SortedSet<NodeId> improve(SortedSet<NodeId> present, List<NodeId> learners) {
    if (!zones.isEmpty() && !zones.keySet().containsAll(present)) {
      return present;
    }
    Comparator<SortedSet<NodeId>> byAdded =
        Comparator.comparingLong(
            voters -> voters.stream().filter(node -> !initialMembers.contains(node)).count());
    Comparator<SortedSet<NodeId>> worse =
        Comparator.comparingLong(this::excess)
            .thenComparing(byAdded)
            .thenComparingLong(this::unevenness);
    SortedSet<NodeId> best = present;
    for (NodeId leaving : present) {
      for (NodeId learner : learners) {
        SortedSet<NodeId> next = new TreeSet<>(present);
        next.remove(leaving);
        next.add(learner);
        best = worse.compare(next, best) < 0 ? next : best;
      }
    }
    return best;
  }

  /** The votes that keep the group from surviving the loss of its largest zone. */
  private long excess(SortedSet<NodeId> voters) {
    return zones.values().stream().distinct().limit(3).count() < 3
        ? 0
        : Math.max(0, Collections.max(crowds(voters)) - (voters.size() - 1) / 2);
  }

  private long unevenness(SortedSet<NodeId> voters) {
    return crowds(voters).stream().mapToLong(crowd -> crowd * crowd).sum();
  }

  private Collection<Long> crowds(SortedSet<NodeId> voters) {
    return voters.stream()
        .collect(
            Collectors.groupingBy(
                node -> zones.getOrDefault(node, ""), TreeMap::new, Collectors.counting()))
        .values();
  }
}
