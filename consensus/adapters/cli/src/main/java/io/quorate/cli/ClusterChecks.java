package io.quorate.cli;

import io.quorate.core.admin.Report;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.SortedMap;
import java.util.TreeMap;

/** Finds foreign nodes, and members that do not serve a component in two surveys. */
final class ClusterChecks {
  private final Survey before;
  private final Survey now;
  private final List<Finding> findings = new ArrayList<>();

  ClusterChecks(Survey before, Survey now) {
    this.before = before;
    this.now = now;
  }

  List<Finding> findings() {
    checkForeign();
    for (Report gap : now.gaps()) {
      // Groups have findings of their own, with more causes.
      if (!gap.text("kind").equals("group")) {
        checkUnopened(gap);
      }
    }
    // A component is pending only after a wait, so one survey is enough.
    now.components(part -> now.isPending(part.title())).forEach(this::checkPending);
    return findings;
  }

  /** A component that has not begun has no members, so it leaves no gap. */
  private void checkPending(List<Part> parts) {
    Part first = parts.get(0);
    if (now.gap(first.kind(), first.name()).texts("unopened").isEmpty()) {
      findings.add(
          new Finding(
              "The " + first.kind() + " " + first.name() + " has not begun.",
              "Only "
                  + Units.names(parts.stream().map(Part::node).sorted().toList())
                  + " have opened it.",
              "Open the same components on all nodes, or finish the update."));
    }
  }

  /** The nodes that are not ready. Other findings give better causes, if there are any. */
  List<Finding> unready() {
    return now.up().stream().flatMap(node -> checkReady(node).stream()).toList();
  }

  private void checkForeign() {
    SortedMap<String, List<String>> byCluster = new TreeMap<>();
    now.foreign()
        .forEach((node, id) -> byCluster.computeIfAbsent(id, first -> new ArrayList<>()).add(node));
    byCluster.forEach(
        (id, nodes) ->
            findings.add(
                new Finding(
                    "Nodes of another cluster are refused: " + Units.names(nodes) + ".",
                    "They belong to cluster "
                        + id
                        + ". They have its directories or former addresses of this one, or the"
                        + " founders have begun a second cluster.",
                    "Decide which cluster has the data. Stop the nodes of the other one, or start"
                        + " them with their own or with empty directories.")));
  }

  private void checkUnopened(Report gap) {
    String component = gap.text("kind") + " " + gap.text("name");
    List<String> nodes = new ArrayList<>(gap.texts("unopened"));
    nodes.retainAll(before.gap(gap.text("kind"), gap.text("name")).texts("unopened"));
    if (!nodes.isEmpty()) {
      findings.add(
          new Finding(
              "The " + component + " is not open on " + Units.names(nodes) + ".",
              (gap.flag("outage") ? "It has no quorum. " : "")
                  + "The application does not open it on these members, or an update is adding it.",
              "Open the same components on all nodes, or finish the update."));
    }
  }

  /** Names the component that keeps {@code /ready} from answering 200, so that both agree. */
  private Optional<Finding> checkReady(Report node) {
    String name = node.text("node");
    // A node that was silent in the first survey was not ready either.
    List<String> earlier = (before.isUp(name) ? before.node(name) : node).texts("unready");
    return node.reports("components").stream()
        .map(report -> new Part(name, report))
        .filter(
            part -> node.texts("unready").contains(part.title()) && earlier.contains(part.title()))
        // The cluster waits for the other components, so these have the better reasons.
        .min(Comparator.comparing(part -> part.kind().equals("cluster")))
        .map(ClusterChecks::notReady);
  }

  private static Finding notReady(Part part) {
    String reason = part.report().text("problem") + part.report().text("reason");
    return new Finding(
        "The " + part.kind() + " " + part.name() + " is not ready on " + part.node() + ".",
        reason.isEmpty() ? "The node does not have all its data yet." : reason,
        "Keep all nodes running, and wait. If this persists, read the log of " + part.node() + ".");
  }

  /** Risks that the cluster survives today, and that may be intended. */
  List<String> warnings() {
    Map<String, List<String>> groupsByZone = new TreeMap<>();
    boolean spread = now.up().stream().map(node -> node.text("zone")).distinct().count() > 1;
    for (Group group : now.groups()) {
      Map<String, Integer> voters = new TreeMap<>();
      group.voters().forEach(node -> voters.merge(now.node(node).text("zone"), 1, Integer::sum));
      voters.forEach(
          (zone, count) -> {
            if (spread && !zone.isEmpty() && 2 * count >= group.voters().size()) {
              groupsByZone.computeIfAbsent(zone, first -> new ArrayList<>()).add(group.name());
            }
          });
    }
    List<String> warnings = new ArrayList<>(openAccess());
    groupsByZone.entrySet().stream()
        .map(
            each ->
                "Without zone "
                    + each.getKey()
                    + ", there would be no majority for "
                    + Units.names(each.getValue())
                    + ". Use three zones with equally many nodes.")
        .forEach(warnings::add);
    return warnings;
  }

  private List<String> openAccess() {
    List<String> open =
        now.up().stream()
            .filter(node -> node.has("grants") && !node.flag("grants"))
            .filter(node -> node.has("certificateExpiryMillis") || !node.flag("local"))
            .map(node -> node.text("node"))
            .toList();
    return open.isEmpty()
        ? List.of()
        : List.of(
            "Every admitted peer may read and write all data on "
                + Units.names(open)
                + ", and may add itself as a node. A file of rights limits that.");
  }
}
