package io.quorate.consensus.coordination;

import io.quorate.consensus.catalog.CatalogStore;
import io.quorate.consensus.catalog.ClosedMajorityCheck;
import io.quorate.consensus.catalog.NodeObserver;
import io.quorate.core.NodeId;
import io.quorate.core.RefusedException;
import io.quorate.core.catalog.Catalog;
import io.quorate.core.catalog.ComponentId;
import io.quorate.core.status.ClusterSurvey;
import io.quorate.core.status.HealthEvaluator;
import java.util.ArrayList;
import java.util.Collection;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.SortedMap;
import java.util.SortedSet;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentSkipListSet;
import java.util.stream.Stream;

/**
 * Checks one call that removes nodes: the catalog before the change, and the receipts after it.
 * Thread-safe.
 */
final class NodeRemovalCheck {
  private final CatalogStore catalog;
  private final NodeObserver observer;
  private final List<NodeId> leaving;
  private final SortedSet<NodeId> staying;

  /**
   * The leaving nodes that have answered during the call. The caller expects their data to be safe.
   */
  private final Set<NodeId> reachable = new ConcurrentSkipListSet<>();

  NodeRemovalCheck(
      CatalogStore catalog,
      NodeObserver observer,
      List<NodeId> leaving,
      SortedSet<NodeId> staying) {
    this.catalog = catalog;
    this.observer = observer;
    this.leaving = leaving;
    this.staying = staying;
  }

  private CompletableFuture<ClusterSurvey> survey(Collection<NodeId> others) {
    return observer
        .survey(Stream.concat(leaving.stream(), others.stream()).toList())
        .thenApply(survey -> {
          leaving.stream()
              .filter(node -> !survey.isUnreachable(node.value()))
              .forEach(reachable::add);
          return survey;
        });
  }

  /** Is refused if a reachable node among {@code listed} could not hand off an entry. */
  CompletableFuture<Void> requirePossible(SortedSet<NodeId> listed) {
    List<NodeId> departing = leaving.stream().filter(listed::contains).toList();
    return catalog
        .closedMajority()
        .thenCompose(closed ->
            closed.catalog().entries().isEmpty()
                ? CompletableFuture.allOf()
                : survey(staying).thenAccept(survey -> requirePossible(departing, closed, survey)));
  }

  private void requirePossible(
      List<NodeId> departing, ClosedMajorityCheck closed, ClusterSurvey survey) {
    List<String> obstacles =
        new ArrayList<>(
            HealthEvaluator.handoffObstacles(
                closed.catalog().entries(), survey, departing, staying));
    obstacles.addAll(closed.obstacles(survey, departing));
    reachable.stream()
        .filter(node -> survey.isUnreachable(node.value()))
        .forEach(node -> obstacles.add(node + " has stopped answering"));
    if (!obstacles.isEmpty()) {
      throw new RefusedException("the nodes have not changed: " + String.join(". ", obstacles));
    }
  }

  /** Completes with the failure of the call if a reachable node has missed a handoff. */
  CompletableFuture<Optional<MissedHandoffException>> missed() {
    return catalog
        .read()
        .thenCompose(stored ->
            stored.entries().isEmpty()
                ? CompletableFuture.completedFuture(Optional.empty())
                // The survey adds the leaving nodes that answer only now.
                : survey(List.of())
                    .thenApply(survey ->
                        reachable.stream()
                            .flatMap(node -> missed(node, stored).stream())
                            .findFirst()));
  }

  private static Optional<MissedHandoffException> missed(NodeId node, Catalog stored) {
    SortedMap<ComponentId, String> lost = new TreeMap<>();
    Optional.ofNullable(stored.members().get(node)).ifPresent(member -> lost.putAll(member.lost()));
    lost.keySet()
        .removeIf(id ->
            stored.entries().containsKey(id)
                && !(stored.entries().get(id).holdsData()
                    && stored.entries().get(id).holders().contains(node)));
    return lost.isEmpty() ? Optional.empty() : Optional.of(new MissedHandoffException(node, lost));
  }
}
