package io.quorate.core.status;

import io.quorate.core.catalog.ComponentId;
import java.util.Collection;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.SortedSet;
import java.util.TreeSet;
import java.util.stream.Stream;

/** Evaluates the probes of one node from its own report. */
final class ProbeRules {
  private ProbeRules() {}

  /** The components that do not serve now, except new ones that wait for other nodes. */
  static List<ComponentId> notServing(NodeStatus node) {
    List<ComponentId> pending =
        node.membership().map(ComponentDetail.Cluster::pending).orElse(List.of());
    return node.parts().stream()
        .filter(part ->
            part.status().isNot(HealthAspect.RUNNING)
                || !part.status().isReady() && !pending.contains(part.id()))
        .map(ReportedComponent::id)
        .toList();
  }

  /** As {@link #notServing}, without the stores that the application does not use. */
  static List<ComponentId> notServingRequests(NodeStatus node) {
    return notServing(node).stream().filter(id -> !node.maintains(id)).toList();
  }

  /** Describes the first component that has been waiting for other nodes for too long. */
  static Optional<String> stall(NodeStatus node) {
    return node.parts().stream()
        .filter(part -> part.status().isNot(HealthAspect.PROGRESSING))
        .findFirst()
        .map(part ->
            part.kind()
                + " "
                + part.id().name()
                + " has been waiting for too long\n"
                + part.status().condition(HealthAspect.PROGRESSING).message());
  }

  /** See {@link HealthEvaluator#reason}. */
  static String reason(NodeStatus node, ComponentId id) {
    Optional<ComponentStatus> status = node.part(id).map(ReportedComponent::status);
    return status
        .flatMap(its -> its.failure().or(its::unreported))
        .or(() -> node.part(id).filter(ProbeRules::hasDiverged).flatMap(ProbeRules::obstacle))
        .or(() -> node.membership().flatMap(cluster -> reason(cluster, id)))
        .or(() ->
            status
                .map(its -> its.condition(HealthAspect.SERVING).message())
                .filter(text -> !text.isEmpty()))
        .orElse("it does not have its data yet");
  }

  private static Optional<String> obstacle(ReportedComponent part) {
    return part.replica().obstacle();
  }

  private static Optional<String> reason(ComponentDetail.Cluster cluster, ComponentId id) {
    if (id.equals(ComponentKinds.COORDINATION_GROUP)) {
      return cluster.standing() == ComponentDetail.Standing.CUT_OFF
          ? Optional.of("this node has known no leader for some seconds")
          : cluster.reads().failure();
    } else if (!id.equals(ComponentKinds.CLUSTER)) {
      return Optional.empty();
    }
    return switch (cluster.standing()) {
      case JOINING ->
          Optional.of(
              "the node is not a member yet: it is starting, waits to be added, or reaches no"
                  + " majority");
      case REMOVED -> Optional.of("the node was removed");
      case CLOSING -> Optional.of("the node is closing");
      default ->
          cluster.awaited().isEmpty() && !cluster.closed().awaited().isEmpty()
              ? Optional.of(
                  "the node is opening stores that the application has left closed: "
                      + PhraseFormatter.names(cluster.closed().awaited()))
              : Optional.empty();
    };
  }

  /** See {@link HealthEvaluator#unready}. */
  static List<ComponentId> unready(NodeStatus node, Set<HealthEvaluator.Check> checks) {
    if (node.membership()
        .filter(its -> its.standing() != ComponentDetail.Standing.LEAVING)
        .isEmpty()) {
      return notServingRequests(node);
    }
    ComponentDetail.Cluster cluster = node.membership().get();
    boolean needsData = checks.contains(HealthEvaluator.Check.DATA);
    SortedSet<ComponentId> unready = new TreeSet<>();
    for (ReportedComponent part : node.parts()) {
      if (!node.maintains(part.id())
          && (part.status().isNot(HealthAspect.RUNNING)
              || !part.status().isReady() && counts(part.id(), cluster, needsData))) {
        unready.add(part.id());
      }
    }
    boolean cutOff = cluster.standing() == ComponentDetail.Standing.CUT_OFF;
    if (cutOff
        ? checks.contains(HealthEvaluator.Check.QUORUM)
        : cluster.reads().failure().isPresent()) {
      unready.add(ComponentKinds.COORDINATION_GROUP);
    }
    if (!cutOff && cluster.standing() != ComponentDetail.Standing.MEMBER) {
      // Stores wait for the membership, so they would name the wrong cause.
      return Stream.of(HealthEvaluator.stopped(node), List.of(ComponentKinds.CLUSTER), unready)
          .flatMap(Collection::stream)
          .distinct()
          .toList();
    } else if (needsData
        && !(cluster.awaited().isEmpty() && cluster.closed().awaited().isEmpty())) {
      unready.add(ComponentKinds.CLUSTER);
    }
    node.parts().stream()
        .filter(part -> needsData && hasDiverged(part))
        .forEach(part -> unready.add(part.id()));
    // A stopped component has the best reason, and the cluster only repeats its failure.
    return Stream.concat(HealthEvaluator.stopped(node).stream(), unready.stream())
        .distinct()
        .toList();
  }

  /** Unlike the loss of a leader, this affects one node, so other nodes can take its traffic. */
  private static boolean hasDiverged(ReportedComponent part) {
    return part.kind().equals("group") && part.status().isNot(HealthAspect.CAUGHT_UP);
  }

  /** Returns whether a component that runs, but does not serve, keeps traffic from its node. */
  private static boolean counts(
      ComponentId id, ComponentDetail.Cluster cluster, boolean needsData) {
    if (id.equals(ComponentKinds.CLUSTER) || cluster.pending().contains(id)) {
      return false;
    } else if (!ComponentKinds.isReplicated(id.kind())) {
      return true;
    }
    ComponentId store = ComponentKinds.storeOfShard(id);
    boolean tracked =
        cluster.opened().contains(id)
            || id.kind().equals("group") && cluster.opened().contains(store);
    return needsData && (!tracked || cluster.awaited().contains(id));
  }
}
