package io.quorate.core.status;

import io.quorate.core.NodeId;
import io.quorate.core.catalog.Catalog;
import io.quorate.core.catalog.ComponentId;
import io.quorate.core.catalog.Phase;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.SortedMap;
import java.util.TreeMap;

/** Finds foreign nodes, and components that some or all members do not serve in two surveys. */
final class ComponentRules {
  private final ClusterSurvey before;
  private final ClusterSurvey now;
  private final List<HealthFinding> findings = new ArrayList<>();

  ComponentRules(ClusterSurvey before, ClusterSurvey now) {
    this.before = before;
    this.now = now;
  }

  List<HealthFinding> findings() {
    checkForeign();
    for (ComponentCoverageGap gap : now.gaps()) {
      // Groups have findings of their own, with more causes.
      if (!gap.id().kind().equals("group")) {
        checkUnopened(gap);
      }
    }
    // A component is pending only after a wait, so one survey is enough.
    now.components(part -> now.isPending(part.title())).forEach(this::checkPending);
    now.unopened().stream().filter(before.unopened()::contains).forEach(this::noteUnopened);
    return findings;
  }

  /** The problems that components report themselves. Their remedies need a cluster that works. */
  List<HealthFinding> reported() {
    return now.up().stream()
        .flatMap(node -> node.parts().stream())
        .flatMap(part -> part.status().problems().stream())
        .distinct()
        .toList();
  }

  private void noteUnopened(ComponentId id) {
    String problem =
        "The " + id.kind() + " " + id.name() + " is not open on any node that answers.";
    Optional<HealthFinding> artifact = missingArtifact(problem, id);
    if (artifact.isPresent()) {
      findings.add(artifact.get());
      return;
    }
    HealthFinding finding =
        new HealthFinding(
            problem,
            "Only the application can open it, so its data can be neither moved nor saved.",
            "Open it on all nodes.");
    // An unreachable node may be using the component.
    findings.add(
        !now.unreachable().isEmpty()
            ? finding
            : new HealthFinding(
                    finding.problem(),
                    finding.cause(),
                    finding.remedy() + " If its data is no longer needed, delete it:")
                .run("drop", id.toString()));
  }

  private Optional<HealthFinding> missingArtifact(String problem, ComponentId id) {
    return now.missingArtifact(id)
        .map(missing ->
            new HealthFinding(
                problem,
                "The artifact " + missing + ", so the data can be neither moved nor saved.",
                "Add that artifact to the application, and restart these nodes. A shaded jar"
                    + " must merge the files in META-INF/services."));
  }

  /** A component that has not begun has no members, so it leaves no gap. */
  private void checkPending(List<ReportedComponent> parts) {
    ReportedComponent first = parts.get(0);
    if (now.gap(first.id()).unopened().isEmpty()) {
      findings.add(
          new HealthFinding(
              "The " + first.kind() + " " + first.name() + " has not begun.",
              "Only "
                  + PhraseFormatter.names(
                      parts.stream().map(ReportedComponent::node).sorted().toList())
                  + " have opened it.",
              "Open the same components on all nodes, or finish the update."));
    }
  }

  /** The nodes that are not ready. Other findings give better causes, if there are any. */
  List<HealthFinding> unready() {
    return now.up().stream().flatMap(node -> checkReady(node).stream()).toList();
  }

  private void checkForeign() {
    SortedMap<String, List<String>> byCluster = new TreeMap<>();
    now.foreign()
        .forEach((node, id) -> byCluster.computeIfAbsent(id, first -> new ArrayList<>()).add(node));
    for (NodeStatus node : now.up()) {
      // A node with this cluster's own id is refused as a copy.
      List<String> copies =
          node.cluster()
              .flatMap(
                  own -> byCluster.keySet().stream().filter(id -> id.startsWith(own)).findFirst())
              .map(byCluster::remove)
              .orElse(List.of());
      if (!copies.isEmpty()) {
        findings.add(
            new HealthFinding(
                "Copies of this cluster's nodes are refused: "
                    + PhraseFormatter.names(copies)
                    + ".",
                "Each runs on a copy of its directory, such as a snapshot at a new address, or in a"
                    + " copy of the cluster that runs separately.",
                "If the original is gone, stop the copy, delete its file cluster-lineage, and start"
                    + " it again. To use copies as a cluster of their own, see quorate fork."));
      }
    }
    byCluster.forEach((id, nodes) ->
        findings.add(
            new HealthFinding(
                "Nodes of another cluster are refused: " + PhraseFormatter.names(nodes) + ".",
                "They belong to cluster "
                    + id
                    + ". They have its directories, copied directories or former addresses of"
                    + " this one, or the initial members have bootstrapped twice (split"
                    + " brain).",
                "Decide which cluster has the data. Stop the nodes of the other one, or start"
                    + " them with their own or with empty directories.")));
  }

  private void checkUnopened(ComponentCoverageGap gap) {
    String component = gap.id().kind() + " " + gap.id().name();
    List<String> nodes = new ArrayList<>(gap.unopened());
    nodes.retainAll(before.gap(gap.id()).unopened());
    if (!nodes.isEmpty()) {
      String artifact =
          now.missingArtifact(gap.id()).map(missing -> " The artifact " + missing + ".").orElse("");
      findings.add(
          new HealthFinding(
              "The " + component + " is not open on " + PhraseFormatter.names(nodes) + ".",
              (gap.outage() ? "It has no quorum. " : "")
                  + "The application does not open it on these members, or an update is adding it."
                  + artifact,
              "Open the same components on all nodes, or finish the update."));
    }
  }

  /** Names a component that does not serve on {@code node}. */
  private Optional<HealthFinding> checkReady(NodeStatus node) {
    // A node that was unreachable in the first survey was not ready either.
    List<ComponentId> unready = notServing(node);
    if (before.isUp(node.name())) {
      unready.retainAll(notServing(before.node(node.name())));
    }
    return node.parts().stream()
        .filter(part -> unready.contains(part.id()))
        // The cluster waits for the other components, so these have the better reasons.
        .min(Comparator.comparing(part -> part.kind().equals("cluster")))
        .map(part -> notReady(node, part));
  }

  /** The cluster counts during the node's whole start, which ends with the maintained stores. */
  private static List<ComponentId> notServing(NodeStatus node) {
    List<ComponentId> ids = new ArrayList<>(ProbeRules.notServing(node));
    if (node.part(ComponentKinds.CLUSTER).isEmpty() || !node.closed().awaited().isEmpty()) {
      ids.add(ComponentKinds.CLUSTER);
    }
    return ids;
  }

  private static HealthFinding notReady(NodeStatus node, ReportedComponent part) {
    String reason =
        part.status().isReady()
            ? ProbeRules.reason(node, part.id())
            : part.status().condition(HealthAspect.SERVING).message();
    String component =
        part.id().equals(ComponentKinds.CLUSTER) ? "cluster" : part.kind() + " " + part.name();
    return new HealthFinding(
        "The " + component + " is not ready on " + part.node() + ".",
        reason.isEmpty() ? "The node does not have all its data yet." : reason,
        "Keep all nodes running, and wait. If this persists, read the log of " + part.node() + ".");
  }

  /** Risks that the cluster survives today, and that may be intended. */
  List<String> warnings() {
    Map<String, List<String>> groupsByZone = new TreeMap<>();
    boolean spread = now.up().stream().map(NodeStatus::zone).distinct().count() > 1;
    for (ReportedRaftGroup group : now.groups()) {
      Map<String, Integer> voters = new TreeMap<>();
      group
          .voters()
          .forEach(node -> voters.merge(now.node(node).zone().orElse(""), 1, Integer::sum));
      voters.forEach((zone, count) -> {
        if (spread && !zone.isEmpty() && 2 * count >= group.voters().size()) {
          groupsByZone.computeIfAbsent(zone, first -> new ArrayList<>()).add(group.name());
        }
      });
    }
    List<String> warnings = new ArrayList<>(openAccess());
    warnings.addAll(missingGrants());
    warnings.addAll(purgeObstacles());
    warnings.addAll(fewHolders());

    now.group(ComponentKinds.COORDINATION_GROUP.name())
        .filter(group -> group.members().size() == 2)
        .ifPresent(
            group -> warnings.add("With two nodes, the cluster survives no failure. Add a third."));
    now.entries()
        .forEach((id, entry) -> {
          if (entry.phase() == Phase.DROPPING) {
            warnings.add(
                id
                    + " is dropped, but still has files on "
                    + PhraseFormatter.names(entry.holders())
                    + ".");
          }
        });
    groupsByZone.entrySet().stream()
        .map(each ->
            "Without zone "
                + each.getKey()
                + ", there would be no majority for "
                + PhraseFormatter.names(each.getValue())
                + ". Use three zones with equally many nodes.")
        .forEach(warnings::add);
    return warnings;
  }

  /** Names the checkpoint stores that survive fewer failures than their cluster, up to two. */
  private List<String> fewHolders() {
    int failures = Math.min(2, (now.nodes().size() - 1) / 2);
    List<String> warnings = new ArrayList<>();
    now.entries()
        .forEach((id, entry) -> {
          if (ComponentKinds.hasStandbys(id.kind()) && entry.holdsData()) {
            fewHolders(id, entry, failures).ifPresent(warnings::add);
          }
        });
    return warnings;
  }

  private Optional<String> fewHolders(ComponentId id, Catalog.Entry entry, int failures) {
    List<String> holders = new ArrayList<>(entry.holders().stream().map(NodeId::value).toList());
    holders.retainAll(now.nodes().stream().map(NodeStatus::name).toList());
    StringBuilder causes = new StringBuilder();
    for (ReportedComponent part : now.parts(id)) {
      if (part.status().isNot(HealthAspect.COPYING) && holders.remove(part.node())) {
        causes.append("; ").append(part.status().condition(HealthAspect.COPYING).message());
      }
    }
    return holders.isEmpty() || holders.size() > failures
        ? Optional.empty()
        : Optional.of(
            id
                + " has copies only on "
                + PhraseFormatter.names(holders)
                + causes
                + ". Unless it has an archive, open it on another node with a lasting disk.");
  }

  private List<String> purgeObstacles() {
    return now.up().stream()
        .flatMap(node -> node.parts().stream())
        .filter(part -> part.status().isNot(HealthAspect.PURGING))
        .map(part ->
            "In "
                + part.title()
                + ", "
                + part.status().condition(HealthAspect.PURGING).message()
                + ".")
        .distinct()
        .toList();
  }

  private List<String> missingGrants() {
    return now.ofKind("topics").stream()
        .flatMap(List::stream)
        .flatMap(part -> part.detail(ComponentDetail.Topics.class).stream())
        .flatMap(topics -> topics.missingGrants().stream())
        .distinct()
        .map(line ->
            "A client works in a consumer group with only the right to read. If it is a worker,"
                + " add this line to the file of rights: "
                + line)
        .toList();
  }

  private List<String> openAccess() {
    List<String> open =
        now.up().stream()
            .filter(node -> node.host().orElseThrow().unrestricted())
            .map(NodeStatus::name)
            .toList();
    return open.isEmpty()
        ? List.of()
        : List.of(
            "Every admitted peer may read and write all data on "
                + PhraseFormatter.names(open)
                + ", and may add itself as a node. A file of rights limits that.");
  }
}
