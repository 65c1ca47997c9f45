package io.quorate.core.status;

import io.quorate.core.catalog.ComponentId;
import java.util.List;
import java.util.Set;
import java.util.SortedSet;
import java.util.TreeSet;

/** Judges one node by its own report. */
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

  /** See {@link Judge#unready}. */
  static List<ComponentId> unready(NodeStatus node, Set<Judge.Check> checks) {
    if (node.membership().filter(its -> its.standing() != Detail.Standing.LEAVING).isEmpty()) {
      return notServing(node);
    }
    Detail.Cluster cluster = node.membership().get();
    boolean needsData = checks.contains(Judge.Check.DATA);
    SortedSet<ComponentId> unready = new TreeSet<>();
    for (Part part : node.parts()) {
      if (part.status().isNot(Aspect.RUNNING)
          || !part.status().isReady() && counts(part.id(), cluster, needsData)) {
        unready.add(part.id());
      }
    }
    boolean cutOff = cluster.standing() == Detail.Standing.CUT_OFF;
    if (cutOff && checks.contains(Judge.Check.QUORUM)) {
      unready.add(Kinds.COORDINATION_GROUP);
    }
    if (!cutOff && cluster.standing() != Detail.Standing.MEMBER
        || needsData && !cluster.awaited().isEmpty()) {
      unready.add(Kinds.CLUSTER);
    }
    node.parts().stream()
        .filter(part -> needsData && hasDiverged(part))
        .forEach(part -> unready.add(part.id()));
    return List.copyOf(unready);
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
    ComponentId store = new ComponentId("sharded", id.name().replaceFirst("\\.\\d+$", ""));
    boolean tracked =
        cluster.opened().contains(id)
            || id.kind().equals("group") && cluster.opened().contains(store);
    return needsData && (!tracked || cluster.awaited().contains(id));
  }
}
