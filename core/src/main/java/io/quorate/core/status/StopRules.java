package io.quorate.core.status;

import io.quorate.core.NodeId;
import io.quorate.core.catalog.ComponentId;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.SortedMap;
import java.util.TreeMap;

/** Finds the data that would lose its quorum if {@code node} stopped. */
record StopRules(String node) {
  private static final int MAX_WITNESSES = 6;

  /** The kinds that pass their writes on when asked. */
  private static final List<String> HANDING_OFF =
      List.of("quorum", "eventual", "merging", "checkpoints");

  List<String> risks(ClusterSurvey survey) {
    List<String> reasons = new ArrayList<>(groupsAtRisk(survey));
    for (List<ReportedComponent> parts : survey.ofKind("quorum")) {
      if (matters(survey, parts)) {
        addKeysAtRisk(survey, parts, reasons);
      }
    }
    if (!reasons.isEmpty()) {
      survey.up().stream()
          .filter(other -> other.hasHungDisk() && !other.name().equals(node))
          .forEach(other ->
              reasons.add(
                  "The disk of " + other.name() + " hangs; repair or replace that node first."));
    }
    addUnknown(survey, reasons);
    return reasons;
  }

  /** See {@link HealthEvaluator#handoffRisks}. */
  List<String> handoffRisks(ClusterSurvey survey, NodeStatus answer) {
    List<String> reasons = new ArrayList<>();
    Optional<SortedMap<String, String>> failures = StatusReportCodec.handoff(answer);
    for (List<ReportedComponent> parts :
        survey.components(part -> !List.of("group", "cluster", "sharded").contains(part.kind()))) {
      ReportedComponent first = parts.get(0);
      if (!matters(survey, parts)) {
        continue;
      } else if (answer.state() == NodeStatus.State.SILENT) {
        if (ComponentKinds.WEAK.contains(first.kind()) && first.status().members().contains(node)) {
          reasons.add(node + " may have the only copy of writes to " + first.title() + ".");
        }
      } else if (failures.isPresent() && failures.get().containsKey(first.title())) {
        reasons.add(
            "Other nodes may lack writes to "
                + first.title()
                + ": "
                + failures.get().get(first.title())
                + ".");
      } else if (!first.kind().equals("quorum")
          && (failures.isEmpty() || !HANDING_OFF.contains(first.kind()))) {
        addUnreadyMembers(survey, parts, reasons);
      }
    }
    if (!reasons.isEmpty()) {
      nextStep(answer).ifPresent(reasons::add);
    }
    answer.closed().awaited().stream()
        .filter(id -> !answer.maintains(id))
        .findFirst()
        .ifPresent(id -> reasons.add(node + " is still opening its stores; try again."));
    return reasons;
  }

  /** The advice for a node that cannot pass its writes on, however often it is asked. */
  private Optional<String> nextStep(NodeStatus answer) {
    String replacement =
        " with an empty directory, or use quorate replace. Writes that no other node has are then"
            + " lost.";
    if (answer.state() == NodeStatus.State.SILENT) {
      return Optional.of(
          "Start "
              + node
              + " or repair its links, and ask again. If its disk is lost, start it"
              + replacement);
    } else if (answer.hasHungDisk()
        || answer.parts().stream().anyMatch(part -> part.status().failure().isPresent())) {
      return Optional.of(
          (answer.hasHungDisk()
                  ? "The disk of " + node + " hangs"
                  : "A component of " + node + " has stopped")
              + ", but all data keeps its quorum without that node. Restart it with its directory."
              + " If the disk or the files are damaged, keep a copy, and start it"
              + replacement);
    }
    return Optional.empty();
  }

  /** See {@link HealthEvaluator#stopWarnings}. */
  List<String> warnings(ClusterSurvey survey, NodeStatus answer) {
    List<String> warnings = new ArrayList<>();
    List<ComponentId> closed =
        survey.entries().entrySet().stream()
            .filter(each -> each.getValue().holders().contains(NodeId.of(node)))
            .filter(each -> survey.mayHaveData(each.getKey(), each.getValue()))
            .map(Map.Entry::getKey)
            .filter(id -> !answer.hasOpened(id) || survey.isRetired(id))
            .toList();
    if (answer.isUp() && !closed.isEmpty()) {
      warnings.add(
          "This does not cover "
              + PhraseFormatter.names(closed)
              + ", which the application leaves closed on some nodes. Keep the directory of "
              + node
              + " unless you drop that data.");
    }
    if (StatusReportCodec.handoff(answer).isEmpty()
        && answer.parts().stream().anyMatch(part -> ComponentKinds.WEAK.contains(part.kind()))) {
      warnings.add(node + " has not proved that other nodes have its writes. Keep its directory.");
    }
    return warnings;
  }

  /**
   * A component loses nothing with a node that has not opened it, or before it has begun. A
   * deployment that closes a component can only end without its quorum.
   */
  private boolean matters(ClusterSurvey survey, List<ReportedComponent> parts) {
    return !survey.isPending(parts.get(0).title())
        && !survey.isRetired(parts.get(0).id())
        && (!survey.isUp(node) || parts.stream().anyMatch(part -> part.node().equals(node)));
  }

  /** Without a handoff, a member that is still fetching its data may need this node's copy. */
  private void addUnreadyMembers(
      ClusterSurvey survey, List<ReportedComponent> parts, List<String> reasons) {
    ReportedComponent component = parts.get(0);
    List<String> unready = new ArrayList<>(survey.gap(component.id()).unready());
    parts.stream()
        .filter(part -> part.status().is(HealthAspect.CAUGHT_UP))
        .forEach(part -> unready.remove(part.node()));
    if (!unready.isEmpty() && !unready.contains(node) && survey.isUp(node)) {
      reasons.add(
          "The "
              + component.kind()
              + " "
              + component.name()
              + " is not ready on "
              + PhraseFormatter.names(unready)
              + ".");
    }
  }

  /** Data that cannot be examined may be at risk. */
  private void addUnknown(ClusterSurvey survey, List<String> reasons) {
    if (survey.isEmpty()) {
      reasons.add("No node has opened a component yet.");
    }
    List<String> late =
        survey.components(part -> List.of("group", "quorum").contains(part.kind())).stream()
            .flatMap(List::stream)
            .filter(part -> part.status().unreported().isPresent())
            .map(ReportedComponent::node)
            .distinct()
            .toList();
    if (!late.isEmpty()) {
      reasons.add("The reports of " + PhraseFormatter.names(late) + " are incomplete; try again.");
    }
  }

  private List<String> groupsAtRisk(ClusterSurvey survey) {
    Map<String, List<String>> byCause = new TreeMap<>();
    for (ReportedRaftGroup group : survey.groups()) {
      boolean votes =
          group.voters().contains(node) || group.newest().replica().outgoing().contains(node);
      // A learner may have to replace a voter, and cannot become ready again without a majority.
      if ((votes || group.members().contains(node)) && matters(survey, group.replicas())) {
        whyNoMajority(survey, group)
            .ifPresent(cause ->
                byCause.computeIfAbsent(cause, first -> new ArrayList<>()).add(group.name()));
      }
    }
    return byCause.entrySet().stream()
        .map(each ->
            PhraseFormatter.names(each.getValue())
                + " would have no majority: "
                + each.getKey()
                + ".")
        .toList();
  }

  private Optional<String> whyNoMajority(ClusterSurvey survey, ReportedRaftGroup group) {
    if (!group.hasQuorumWithout(node)) {
      List<String> others = group.missing().stream().filter(each -> !each.equals(node)).toList();
      return Optional.of(
          others.isEmpty()
              ? "there are only " + PhraseFormatter.count(group.voters().size(), "voter")
              : PhraseFormatter.names(others) + " cannot vote");
    }
    // A voter with a full disk still votes, but writes cannot rely on it.
    List<String> absent = new ArrayList<>(List.of(node));
    for (ReportedComponent part : group.replicas()) {
      Optional<String> obstacle =
          part.replica()
              .obstacle()
              .or(() -> replay(survey, group, part))
              .or(() ->
                  Optional.of("the disk hangs")
                      .filter(any -> survey.node(part.node()).hasHungDisk()));
      if (obstacle.isPresent()) {
        absent.add(part.node());
        if (!group.hasQuorumWithout(absent)) {
          return Optional.of("on " + part.node() + ", " + obstacle.get());
        }
      }
    }
    return Optional.empty();
  }

  /** A replica that is not ready since its start, and lacks committed entries, serves nothing. */
  private static Optional<String> replay(
      ClusterSurvey survey, ReportedRaftGroup group, ReportedComponent part) {
    return survey
        .node(part.node())
        .membership()
        .filter(cluster -> cluster.awaited().contains(part.id()) && group.lagOf(part) > 0)
        .map(starting -> "the state is still catching up");
  }

  private void addKeysAtRisk(
      ClusterSurvey survey, List<ReportedComponent> parts, List<String> reasons) {
    // A replica that is still opening knows no placement.
    List<ReportedComponent> placed =
        parts.stream().filter(part -> part.status().spare().isPresent()).toList();
    if (placed.isEmpty()) {
      return;
    }
    ComponentStatus store = placed.get(0).status();
    // A node without a report may share keys with any member.
    List<String> partners =
        placed.stream()
            .filter(part -> part.node().equals(node))
            .findFirst()
            .flatMap(own -> own.detail(ComponentDetail.Quorum.class))
            .map(ComponentDetail.Quorum::partners)
            .orElse(store.members());
    List<String> down =
        partners.stream()
            .filter(partner -> !partner.equals(node))
            .filter(partner ->
                survey.node(partner).hasHungDisk()
                    || parts.stream().noneMatch(part -> serves(part, partner)))
            .toList();
    if (store.members().contains(node) && down.size() >= store.spare().orElseThrow()) {
      reasons.add(
          "Keys of "
              + parts.get(0).name()
              + " would have no quorum: "
              + (down.isEmpty()
                  ? "they have too few replicas"
                  : PhraseFormatter.names(down) + " cannot serve")
              + ".");
    }
  }

  private static boolean serves(ReportedComponent part, String node) {
    return part.node().equals(node)
        && part.status().is(HealthAspect.RUNNING)
        && part.status().is(HealthAspect.CAUGHT_UP)
        && part.status().is(HealthAspect.WRITABLE);
  }

  /** Some voters that stay. They must reach each other, which no other node can tell. */
  List<String> witnesses(ClusterSurvey survey) {
    return survey.groups().stream()
        .filter(group -> group.voters().contains(node))
        .flatMap(group -> group.voters().stream())
        .filter(other -> !other.equals(node) && survey.isUp(other))
        .distinct()
        .limit(MAX_WITNESSES)
        .toList();
  }
}
