package io.quorate.core.status;

import io.quorate.core.NodeId;
import io.quorate.core.catalog.Catalog;
import io.quorate.core.catalog.ComponentId;
import io.quorate.core.catalog.Spec;
import java.util.ArrayList;
import java.util.Collection;
import java.util.Comparator;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.SortedMap;
import java.util.SortedSet;
import java.util.TreeSet;
import java.util.function.Predicate;
import java.util.stream.Stream;

/**
 * Evaluates the health of a node or a cluster. Routes, commands, the Spring starter and the
 * reconciler only present or act on these results. Pure: reachability and times are input. A
 * missing report never counts as healthy.
 */
public final class HealthEvaluator {
  /** The readiness checks that a caller can exclude. */
  public enum Check {
    /** The node has the data of its stores. Applies until the node has first been ready. */
    DATA,
    /** The node is in contact with a leader of the coordination group. */
    QUORUM
  }

  /**
   * The result of {@link #assess}.
   *
   * @param warnings risks that the cluster survives today, and that may be intended
   */
  public record Assessment(List<HealthFinding> problems, List<String> warnings) {}

  /** A short stall must not move traffic. */
  private static final long UNREADY_DISK_MILLIS = 30_000;

  private HealthEvaluator() {}

  /**
   * The reason why the disk of {@code node} keeps traffic from it, unless {@link #allDisksHang}.
   */
  public static Optional<String> unreadyDisk(NodeStatus node) {
    return node.diskOverdueMillis() >= UNREADY_DISK_MILLIS
        ? Optional.of(
            "the disk hangs: a write or sync is " + node.diskOverdueMillis() / 1_000 + " s overdue")
        : Optional.empty();
  }

  /**
   * Returns whether no node has a disk that could take more traffic. A single answer proves that
   * only in a cluster of one node.
   */
  public static boolean allDisksHang(ClusterSurvey survey) {
    boolean isOnlyMember =
        survey.nodes().size() == 1 && survey.nodes().get(0).membership().isPresent();
    return (isOnlyMember || survey.up().size() > 1)
        && survey.up().stream().allMatch(NodeStatus::hasHungDisk);
  }

  /** Returns whether {@code node} answers, and knows its cluster if it runs one. */
  public static boolean hasJoined(NodeStatus node) {
    return node.state() != NodeStatus.State.SILENT
        && (node.part(ComponentKinds.CLUSTER).isEmpty()
            || node.membership()
                .filter(its -> its.standing() != ComponentDetail.Standing.JOINING)
                .isPresent());
  }

  /**
   * Returns whether {@code node} is the only initial member, and would begin a second cluster on a
   * new disk because its settings name no other node.
   */
  public static boolean lacksPeers(NodeStatus node) {
    return node.membership().filter(ComponentDetail.Cluster::lacksPeers).isPresent();
  }

  /** The components that only a restart of {@code node} can bring back. */
  public static List<ComponentId> stopped(NodeStatus node) {
    return node.parts().stream()
        .filter(part -> part.status().isNot(HealthAspect.RUNNING) && !node.maintains(part.id()))
        .map(ReportedComponent::id)
        .sorted(Comparator.comparing(ComponentKinds.CLUSTER::equals))
        .toList();
  }

  /**
   * The reason why {@code id} is {@linkplain #stopped stopped} or {@linkplain #unready unready}.
   */
  public static String reason(NodeStatus node, ComponentId id) {
    return ProbeRules.reason(node, id);
  }

  /**
   * The two words that name {@code id} in the answer of a probe: its kind and its name, or "the
   * cluster".
   *
   * @since 0.3.0
   */
  public static String title(ComponentId id) {
    return id.equals(ComponentKinds.CLUSTER) ? "the cluster" : id.kind() + " " + id.name();
  }

  /**
   * The components that keep traffic from {@code node}. Apart from {@code checks}, only the node's
   * own trouble counts. On a node without a cluster, every component that does not serve counts.
   */
  public static List<ComponentId> unready(NodeStatus node, Set<Check> checks) {
    return ProbeRules.unready(node, checks);
  }

  /**
   * The first reason why {@code node} cannot serve all requests: a store without a quorum, or a
   * component that does not serve or is stalled there.
   */
  public static Optional<String> unhealthy(ClusterSurvey survey, String node) {
    return survey.gaps().stream()
        .filter(gap -> gap.outage() && !gap.pending() && !isUnused(survey, gap.id()))
        .findFirst()
        .map(gap -> gap.id().kind() + " " + gap.id().name() + " has no quorum")
        .or(() ->
            ProbeRules.notServingRequests(survey.node(node)).stream()
                .findFirst()
                .map(id -> title(id) + " is not ready\n" + reason(survey.node(node), id)))
        .or(() -> ProbeRules.stall(survey.node(node)))
        .or(() -> Optional.of(node + " has made no report").filter(any -> !survey.isUp(node)));
  }

  private static boolean isUnused(ClusterSurvey survey, ComponentId id) {
    return survey.users(id).isEmpty();
  }

  /**
   * The reasons why {@code node} may have the only copy of some writes.
   *
   * @param answer the node's report after a request for a handoff
   */
  public static List<String> handoffRisks(ClusterSurvey survey, NodeStatus answer) {
    return new StopRules(answer.name()).handoffRisks(survey, answer);
  }

  /** The data for which a positive answer of {@code can-stop} does not vouch. */
  public static List<String> stopWarnings(ClusterSurvey survey, NodeStatus answer) {
    return new StopRules(answer.name()).warnings(survey, answer);
  }

  /**
   * The reasons why {@code node} must not stop now. Also judge the surveys of its {@link
   * #witnesses}.
   */
  public static List<String> stopRisks(ClusterSurvey survey, String node) {
    return new StopRules(node).risks(survey);
  }

  /**
   * Some voters that stay if {@code node} stops. Only their own surveys show that they reach each
   * other.
   */
  public static List<String> witnesses(ClusterSurvey survey, String node) {
    return new StopRules(node).witnesses(survey);
  }

  /** The problems that persist in two surveys, which should be some seconds apart. */
  public static Assessment assess(ClusterSurvey before, ClusterSurvey now, long nowMillis) {
    ComponentRules components = new ComponentRules(before, now);
    List<HealthFinding> problems = new ArrayList<>(components.findings());
    problems.addAll(new GroupRules(before, now).findings());
    problems.addAll(new NodeRules(before, now, nowMillis).findings());
    problems.addAll(components.reported());
    return new Assessment(
        problems.isEmpty() ? components.unready() : problems, components.warnings());
  }

  /**
   * The nodes without which {@code id} cannot become ready. A starting node does not wait for such
   * a component, because a rolling update would never reach the other nodes.
   *
   * @param isNew true if the component has never been ready. Only then do unreachable nodes count
   */
  public static List<String> awaitedOpeners(ClusterSurvey survey, ComponentId id, boolean isNew) {
    if (survey.parts(id).stream().anyMatch(part -> part.status().is(HealthAspect.SERVING))) {
      return List.of();
    }
    return survey.nodes().stream()
        .filter(node -> !survey.hasOpened(node, id) && (isNew || node.isUp()))
        .map(NodeStatus::name)
        .toList();
  }

  /**
   * The reasons why reachable nodes among {@code leaving} cannot hand their data to {@code
   * staying}.
   */
  public static List<String> handoffObstacles(
      SortedMap<ComponentId, Catalog.Entry> entries,
      ClusterSurvey survey,
      Collection<NodeId> leaving,
      Collection<NodeId> staying) {
    List<String> obstacles = new ArrayList<>();
    entries.forEach((id, entry) -> {
      List<NodeId> closed =
          mustOpen(id, entry, survey, reachable(survey, leaving), reachable(survey, staying));
      if (!closed.isEmpty()) {
        obstacles.add(
            id
                + " is not open on "
                + PhraseFormatter.names(closed)
                + ", so its data cannot move; "
                + survey
                    .missingArtifact(id)
                    .map(missing -> "the artifact " + missing + ", so add it there")
                    .orElse("open it there, or drop it"));
      }
    });
    return obstacles;
  }

  /** The components that {@code node} could not hand off if it were removed now. */
  public static List<ComponentId> removalLosses(ClusterSurvey survey, String node) {
    SortedMap<ComponentId, Catalog.Entry> entries = survey.entries();
    Stream<ComponentId> weak =
        survey.components(part -> ComponentKinds.WEAK.contains(part.kind())).stream()
            .flatMap(List::stream)
            .filter(part -> part.status().members().contains(node))
            .map(ReportedComponent::id);
    return Stream.concat(weak, survey.unopened().stream())
        .distinct()
        .sorted()
        .filter(
            id -> !entries.containsKey(id) || entries.get(id).holders().contains(NodeId.of(node)))
        .filter(id ->
            survey
                .node(node)
                .part(id)
                .filter(part -> !part.status().isNot(HealthAspect.RUNNING))
                .isEmpty())
        .toList();
  }

  private static List<NodeId> reachable(ClusterSurvey survey, Collection<NodeId> nodes) {
    return nodes.stream().filter(node -> !survey.isUnreachable(node.value())).toList();
  }

  private static List<NodeId> mustOpen(
      ComponentId id,
      Catalog.Entry entry,
      ClusterSurvey survey,
      List<NodeId> leaving,
      List<NodeId> staying) {
    List<NodeId> givers = leaving.stream().filter(entry.holders()::contains).toList();
    if (!survey.mayHaveData(id, entry) || givers.isEmpty()) {
      return List.of();
    }
    Predicate<NodeId> isClosed = node -> !survey.node(node.value()).hasOpened(id);
    SortedSet<NodeId> needed =
        new TreeSet<>(staying.stream().allMatch(isClosed) ? staying : List.<NodeId>of());
    if (entry.spec().data() == Spec.Data.LOCAL) {
      needed.addAll(givers);
      staying.stream().filter(entry.holders()::contains).forEach(needed::add);
    }
    return needed.stream().filter(isClosed).toList();
  }

  /**
   * The progress and the obstacles of {@code id} during a reconfiguration, one phrase for each node
   * that is behind.
   */
  public static List<String> progress(ClusterSurvey survey, ComponentId id) {
    return survey.nodes().stream()
        .flatMap(node -> progress(node, id).map(text -> node.name() + " " + text).stream())
        .toList();
  }

  private static Optional<String> progress(NodeStatus node, ComponentId id) {
    if (!node.hasOpened(id)) {
      return Optional.of(node.isUp() ? "has not opened it" : "is unreachable");
    }
    return node.part(id).map(ReportedComponent::status).flatMap(HealthEvaluator::progress);
  }

  private static Optional<String> progress(ComponentStatus status) {
    if (!status.is(HealthAspect.RUNNING)) {
      return Optional.of(status.failure().isPresent() ? "has stopped" : "makes no report");
    } else if (status.isNot(HealthAspect.WRITABLE)) {
      return Optional.of("has a full disk");
    }
    return status.isReady()
        ? Optional.empty()
        : Optional.of(
            status
                .keys()
                .map(keys -> "has " + PhraseFormatter.count(keys, "key") + " so far")
                .orElse("is catching up"));
  }
}
