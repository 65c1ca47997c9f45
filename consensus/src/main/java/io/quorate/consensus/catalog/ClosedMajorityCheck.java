package io.quorate.consensus.catalog;

import io.quorate.core.NodeId;
import io.quorate.core.catalog.Catalog;
import io.quorate.core.catalog.ComponentId;
import io.quorate.core.catalog.Spec;
import io.quorate.core.status.ClusterSurvey;
import io.quorate.core.status.PhraseFormatter;
import java.util.ArrayList;
import java.util.Collection;
import java.util.List;
import java.util.SortedMap;
import java.util.SortedSet;
import java.util.TreeSet;

/**
 * Prevents the removal of unreachable nodes from costing a closed component its majority. Such a
 * component is not repaired between two removals, so the losses add up. Pure.
 *
 * @param accepted the holders of each entry whose data loss an operator has accepted
 */
public record ClosedMajorityCheck(
    Catalog catalog, SortedMap<ComponentId, NodeListVersion> accepted) {
  /** The reasons why {@code departing} must not leave. */
  public List<String> obstacles(ClusterSurvey survey, Collection<NodeId> departing) {
    List<String> obstacles = new ArrayList<>();
    catalog
        .entries()
        .forEach((id, entry) -> {
          List<NodeId> gone =
              departing.stream()
                  .filter(
                      node -> entry.holders().contains(node) && survey.isUnreachable(node.value()))
                  .toList();
          Collection<NodeId> givenUp =
              accepted.containsKey(id) ? accepted.get(id).nodes() : List.of();
          if (survey.mayHaveData(id, entry)
              && isClosed(id, entry, survey)
              && !givenUp.containsAll(gone)) {
            SortedSet<NodeId> lost = new TreeSet<>(gone);
            entry.holders().stream().filter(node -> leftWhileClosed(node, id)).forEach(lost::add);
            long holders =
                entry.holders().stream()
                    .filter(node -> lost.contains(node) || isListed(node))
                    .count();
            if (2L * lost.size() >= Math.min(holders, mostReplicas(id))) {
              obstacles.add(
                  id
                      + " is closed, and would lose its majority with "
                      + PhraseFormatter.names(lost)
                      + "; open it on all nodes, drop it, or give its writes up: quorate"
                      + " accept-loss "
                      + id
                      + " --execute");
            }
          }
        });
    return obstacles;
  }

  /** Returns whether the reachable nodes cannot rebuild a lost replica of {@code id}. */
  public static boolean isClosed(ComponentId id, Catalog.Entry entry, ClusterSurvey survey) {
    return survey.openers(id).isEmpty()
        || entry.spec().data() == Spec.Data.LOCAL && survey.isRetired(id);
  }

  /** The catalog does not know the replicas of each key, so this assumes the defaults. */
  private static int mostReplicas(ComponentId id) {
    return switch (id.kind()) {
      case "eventual", "merging" -> Integer.MAX_VALUE;
      case "group" -> 5;
      default -> 3;
    };
  }

  private boolean isListed(NodeId node) {
    return catalog.members().containsKey(node)
        && catalog.members().get(node).state() != Catalog.Member.State.REMOVED;
  }

  private boolean leftWhileClosed(NodeId node, ComponentId id) {
    return catalog.members().containsKey(node)
        && RemovalReceipt.CLOSED.equals(catalog.members().get(node).lost().get(id));
  }
}
