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
    List<ComponentId> pending = node.membership().map(Detail.Cluster::pending).orElse(List.of());
    return node.parts().stream()
        .filter(
            part ->
                part.status().isNot(Aspect.RUNNING)
                    || !part.status().isReady() && !pending.contains(part.id()))
        .map(Part::id)
        .toList();
  }

  /** As {@link #notServing}, without the stores that the application does not use. */
  static List<ComponentId> notServingRequests(NodeStatus node) {
    return notServing(node).stream().filter(id -> !node.maintains(id)).toList();
  }

  /** See {@link Judge#reason}. */
  static String reason(NodeStatus node, ComponentId id) {
    Optional<Status> status = node.part(id).map(Part::status);
    return status
        .flatMap(its -> its.failure().or(its::unreported))
        .or(() -> node.part(id).filter(ProbeRules::hasDiverged).flatMap(ProbeRules::obstacle))
        .or(() -> node.membership().flatMap(cluster -> reason(cluster, id)))
        .or(
            () ->
                status
                    .map(its -> its.condition(Aspect.SERVING).message())
                    .filter(text -> !text.isEmpty()))
        .orElse("it does not have its data yet");
  }

  private static Optional<String> obstacle(Part part) {
    return part.replica().obstacle();
  }

  private static Optional<String> reason(Detail.Cluster cluster, ComponentId id) {
    if (id.equals(Kinds.COORDINATION_GROUP)) {
      return cluster.standing() == Detail.Standing.CUT_OFF
          ? Optional.of("this node has known no leader for some seconds")
          : cluster.reads().failure();
    } else if (!id.equals(Kinds.CLUSTER)) {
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
                      + Words.names(cluster.closed().awaited()))
              : Optional.empty();
    };
  }

  /** See {@link Judge#unready}. */
  static List<ComponentId> unready(NodeStatus node, Set<Judge.Check> checks) {
    if (node.membership().filter(its -> its.standing() != Detail.Standing.LEAVING).isEmpty()) {
      return notServingRequests(node);
    }
    Detail.Cluster cluster = node.membership().get();
    boolean needsData = checks.contains(Judge.Check.DATA);
    SortedSet<ComponentId> unready = new TreeSet<>();
    for (Part part : node.parts()) {
      if (!node.maintains(part.id())
          && (part.status().isNot(Aspect.RUNNING)
              || !part.status().isReady() && counts(part.id(), cluster, needsData))) {
        unready.add(part.id());
      }
    }
    boolean cutOff = cluster.standing() == Detail.Standing.CUT_OFF;
    if (cutOff ? checks.contains(Judge.Check.QUORUM) : cluster.reads().failure().isPresent()) {
      unready.add(Kinds.COORDINATION_GROUP);
    }
    if (!cutOff && cluster.standing() != Detail.Standing.MEMBER) {
      // Stores wait for the membership, so they would name the wrong cause.
      return Stream.of(Judge.stopped(node), List.of(Kinds.CLUSTER), unready)
          .flatMap(Collection::stream)
          .distinct()
          .toList();
    } else if (needsData
        && !(cluster.awaited().isEmpty() && cluster.closed().awaited().isEmpty())) {
      unready.add(Kinds.CLUSTER);
    }
    node.parts().stream()
        .filter(part -> needsData && hasDiverged(part))
        .forEach(part -> unready.add(part.id()));
    // A stopped component has the best reason, and the cluster only repeats its failure.
    return Stream.concat(Judge.stopped(node).stream(), unready.stream()).distinct().toList();
  }

  /** Unlike the loss of a leader, this affects one node, so other nodes can take its traffic. */
  private static boolean hasDiverged(Part part) {
    return part.kind().equals("group") && part.status().isNot(Aspect.CAUGHT_UP);
  }

  /** Returns whether a component that runs, but does not serve, keeps traffic from its node. */
  private static boolean counts(ComponentId id, Detail.Cluster cluster, boolean needsData) {
    if (id.equals(Kinds.CLUSTER) || cluster.pending().contains(id)) {
      return false;
    } else if (!Kinds.isReplicated(id.kind())) {
      return true;
    }
    ComponentId store = Kinds.storeOfShard(id);
    boolean tracked =
        cluster.opened().contains(id)
            || id.kind().equals("group") && cluster.opened().contains(store);
    return needsData && (!tracked || cluster.awaited().contains(id));
  }
}
