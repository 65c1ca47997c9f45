package io.quorate.consensus.catalog;

import io.quorate.consensus.raft.Configuration;
import io.quorate.core.NodeId;
import io.quorate.core.catalog.Catalog;
import io.quorate.core.catalog.ComponentId;
import io.quorate.core.catalog.Spec;
import io.quorate.core.cluster.ListedNode;
import io.quorate.core.status.ClusterSurvey;
import io.quorate.core.status.HealthEvaluator;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.SortedMap;
import java.util.SortedSet;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.stream.Stream;

/**
 * Decides the steps that bring the components of a cluster to its membership. Pure. The leader of
 * the list's group performs the steps in order, and plans again after a failure, so every step is
 * idempotent.
 *
 * <p>A replacement has two rounds. The successor joins first, since components may use each other
 * on the predecessor. A dead predecessor leaves at once, because a component that has lost it
 * already could not add it again.
 *
 * <p>A leader that is leaving, or is outside a group that it has to change, first transfers its
 * leadership. A running node that is replaced leaves only while its successor runs. If a backup
 * restores another membership, the leader replaces it with the present members.
 */
public final class NodeListReconciler {
  /** The name of the list's own group among the components; users cannot choose it. */
  public static final String OWN = "";

  /** Stands for the component in a stored {@link Hold}. */
  public static final String CATALOG = "the catalog";

  /**
   * An operator may restart a leaving node to open a store on it, which must not count as its
   * death.
   */
  private static final Duration RESTART = Duration.ofMinutes(2);

  private static final int MIN_NODES = 3;

  /** One step. */
  public sealed interface Action {}

  /** Writes and deletes keys of the list, unless the list or its progress has changed. */
  public record Write(SortedMap<String, NodeListVersion> puts, List<String> deletes)
      implements Action {}

  /**
   * Transfers the leadership to one of {@code nodes}, which ends the plan. Does nothing if none can
   * lead.
   */
  public record Transfer(SortedSet<NodeId> nodes) implements Action {}

  /** Makes a component use {@code nodes}. */
  public record Converge(String component, SortedSet<NodeId> nodes) implements Action {}

  /** Stores the receipts that the components have not stored themselves. */
  public record Certify(List<RemovalReceipt> receipts) implements Action {}

  /** Publishes an obstacle, and ends the plan. */
  public record Hold(String obstacle) implements Action {}

  /**
   * The facts that the leader has collected for a plan.
   *
   * @param able false if this node cannot change one of the groups
   * @param components the components that some reachable node can change, in their order
   * @param working the leaving nodes whose replica of the list's group works; if no node joins,
   *     only those that left this group long ago
   * @param survey the reports of all nodes; needed only if nodes leave
   */
  public record Observations(
      NodeId self,
      boolean able,
      List<String> components,
      List<NodeId> working,
      ClusterSurvey survey,
      SortedMap<NodeId, Duration> unreachable) {}

  private NodeListReconciler() {}

  /**
   * Corrects a list that does not describe its own group, whose configuration is at {@code index}.
   */
  public static Optional<Write> correction(NodeListState list, Configuration group, long index) {
    SortedSet<NodeId> members = group.members();
    long number = list.wanted().number();
    boolean differs = !list.followed().nodes().equals(members);
    SortedMap<String, NodeListVersion> puts = new TreeMap<>();
    puts.put(NodeListVersion.LIST, NodeListVersion.of(number + 1, members));
    if (Collections.disjoint(members, list.all())
        || differs && list.version(NodeListVersion.INITIAL_MEMBERS) > index) {
      // There is no list yet, or the list comes from a backup with other members.
      puts.put(NodeListVersion.FOLLOWED, NodeListVersion.of(number, members));
      puts.put(NodeListVersion.INITIAL_MEMBERS, NodeListVersion.of(1, group.voters()));
      return Optional.of(new Write(puts, List.of()));
    }
    // The list must not undo a change of the members that was made without it.
    return differs && !list.isChanging() && !group.isJoint()
        ? Optional.of(new Write(puts, List.of()))
        : Optional.empty();
  }

  /**
   * The next node to remove because it has been unreachable for {@code limit}. An unreachable zone
   * stays, because it may still accept local writes.
   */
  public static Optional<NodeId> eviction(
      NodeListState list,
      List<ListedNode> nodes,
      SortedMap<NodeId, Duration> unreachable,
      Duration limit) {
    if (!list.leaving().isEmpty() || list.wanted().nodes().size() <= MIN_NODES) {
      return Optional.empty();
    }
    return nodes.stream()
        .filter(node -> list.wanted().nodes().contains(node.id()))
        .filter(node -> unreachable.getOrDefault(node.id(), Duration.ZERO).compareTo(limit) >= 0)
        .filter(node ->
            node.zone().isEmpty()
                || nodes.stream()
                    .anyMatch(other ->
                        other.zone().equals(node.zone()) && !unreachable.containsKey(other.id())))
        .map(ListedNode::id)
        .findFirst();
  }

  /** The steps of the next round. A node leaves the progress only after its receipts are stored. */
  public static List<Action> plan(
      NodeListState list, SortedMap<ComponentId, Catalog.Entry> entries, Observations seen) {
    SortedSet<NodeId> nodes = new TreeSet<>(list.wanted().nodes());
    if (!list.joining().isEmpty()) {
      nodes.addAll(seen.working);
    }
    List<NodeId> departing = NodeListState.without(list.followed().nodes(), nodes);
    Optional<String> obstacle = obstacle(list, entries, seen, departing);
    if (obstacle.isPresent()) {
      return List.of(new Hold(obstacle.get()));
    }
    List<Action> plan = new ArrayList<>();
    // After a failure, this node could not repeat the change of a group that it has left.
    if (!nodes.contains(seen.self) || !seen.able) {
      plan.add(new Transfer(nodes));
    }
    List<String> order = new ArrayList<>(seen.components);
    if (list.joining().isEmpty() && !departing.isEmpty()) {
      Collections.reverse(order);
      if (!seen.working.isEmpty() && isStuck(list)) {
        // A former leader may have treated these nodes as dead. They need the list's group to hand
        // off.
        SortedSet<NodeId> all = new TreeSet<>(nodes);
        departing.stream()
            .filter(node -> !seen.survey.isUnreachable(node.value()))
            .forEach(all::add);
        plan.add(new Converge(OWN, all));
      }
    }
    order.forEach(
        component -> plan.add(new Converge(component, Collections.unmodifiableSortedSet(nodes))));
    if (list.isChanging()) {
      plan.add(new Certify(receipts(entries, seen, departing)));
    }
    progress(list, nodes, seen.components).ifPresent(plan::add);
    return plan;
  }

  private static boolean isStuck(NodeListState list) {
    NodeListVersion problem = list.get(NodeListVersion.PROBLEM);
    return problem.number() == list.wanted().number()
        && Collections.disjoint(problem.components(), List.of(OWN, CATALOG));
  }

  private static Optional<String> obstacle(
      NodeListState list,
      SortedMap<ComponentId, Catalog.Entry> entries,
      Observations seen,
      List<NodeId> departing) {
    List<String> obstacles =
        new ArrayList<>(
            HealthEvaluator.handoffObstacles(
                entries, seen.survey, departing, list.wanted().nodes()));
    NodeListVersion problem = list.get(NodeListVersion.PROBLEM);
    for (NodeId node : departing) {
      if (!seen.survey.isUnreachable(node.value())) {
        held(entries, seen.survey, node)
            .filter(id -> !seen.components.contains(LegacyComponentLayout.nameOf(id)))
            .forEach(id -> obstacles.add("no node can move " + id + " yet"));
      } else if (problem.covers(list.wanted().number(), List.of(CATALOG))
          && seen.unreachable.getOrDefault(node, RESTART).compareTo(RESTART) < 0) {
        obstacles.add(node + " has not handed off its data, and may be restarting");
      }
    }
    return obstacles.stream().findFirst();
  }

  private static Stream<ComponentId> held(
      SortedMap<ComponentId, Catalog.Entry> entries, ClusterSurvey survey, NodeId node) {
    return entries.entrySet().stream()
        .filter(each ->
            survey.mayHaveData(each.getKey(), each.getValue())
                && each.getValue().holders().contains(node))
        .map(Map.Entry::getKey);
  }

  private static List<RemovalReceipt> receipts(
      SortedMap<ComponentId, Catalog.Entry> entries, Observations seen, List<NodeId> departing) {
    List<RemovalReceipt> receipts = new ArrayList<>();
    for (NodeId node : departing) {
      held(entries, seen.survey, node)
          .forEach(id ->
              receipts.add(new RemovalReceipt(node, id, loss(id, entries.get(id), seen, node))));
    }
    return receipts;
  }

  private static Optional<String> loss(
      ComponentId id, Catalog.Entry entry, Observations seen, NodeId node) {
    if (!seen.components.contains(LegacyComponentLayout.nameOf(id))) {
      return Optional.of(RemovalReceipt.CLOSED);
    } else if (entry.spec().data() == Spec.Data.CONSENSUS) {
      return Optional.empty();
    } else if (seen.survey.isUnreachable(node.value()) && seen.survey.isRetired(id)) {
      return Optional.of(RemovalReceipt.CLOSED);
    }
    return seen.survey.isUnreachable(node.value())
        ? Optional.of("the node was unreachable")
        : seen.survey.node(node.value()).part(id).flatMap(part -> part.status().failure());
  }

  private static Optional<Write> progress(
      NodeListState list, SortedSet<NodeId> nodes, List<String> components) {
    SortedMap<String, NodeListVersion> puts = new TreeMap<>();
    if (!nodes.equals(list.wanted().nodes())) {
      puts.put(NodeListVersion.FOLLOWED, NodeListVersion.of(list.followed().number(), nodes));
      puts.put(
          NodeListVersion.SUCCESSORS, NodeListVersion.of(list.wanted().number(), list.joining()));
      return Optional.of(new Write(puts, List.of(NodeListVersion.PROBLEM)));
    }
    SortedSet<String> names = new TreeSet<>(components);
    if (!list.isChanging()) {
      names.addAll(list.followed().components());
    }
    puts.put(NodeListVersion.FOLLOWED, list.wanted().withComponents(names));
    return puts.containsValue(list.followed())
        ? Optional.empty()
        : Optional.of(
            new Write(puts, List.of(NodeListVersion.PROBLEM, NodeListVersion.SUCCESSORS)));
  }

  /**
   * Returns whether the list has changed from {@code planned} to {@code now} in a way that undoes a
   * step towards {@code nodes}.
   */
  public static boolean isUndone(
      NodeListState planned, NodeListState now, SortedSet<NodeId> nodes) {
    SortedSet<NodeId> listed = now.wanted().nodes();
    return !listed.containsAll(planned.wanted().nodes())
        || NodeListState.without(planned.followed().nodes(), nodes).stream()
            .anyMatch(listed::contains);
  }
}
