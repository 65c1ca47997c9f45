package io.quorate.cli;

import io.quorate.core.OperationException;
import io.quorate.core.admin.Report;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import picocli.CommandLine.Command;
import picocli.CommandLine.Parameters;

/** Says whether a node may stop now. */
@Command(name = "can-stop", description = "Say whether all data keeps its quorum without a node.")
final class CanStop extends Operation {
  private static final int MAX_WITNESSES = 6;

  @Parameters(paramLabel = "NODE", description = "The name of the node.")
  private String node;

  CanStop(Context context) {
    super(context);
  }

  @Override
  public Integer call() {
    Survey survey = session().survey();
    survey.require(node);
    List<String> reasons = risks(survey);
    for (String other : witnesses(survey)) {
      if (reasons.isEmpty()) {
        reasons.addAll(risksSeenBy(other));
      }
    }
    out.field("canStop", reasons.isEmpty());
    if (!survey.isUp(node) && !survey.isOlder(node) && !reasons.isEmpty()) {
      reasons.add(node + " does not answer, but may be running behind a broken link.");
    }
    out.say(reasons.isEmpty() ? "Yes: all data keeps its quorum without " + node + "." : "No.");
    reasons.forEach(out::say);
    return reasons.isEmpty() ? Main.DONE : Main.NO;
  }

  private List<String> risks(Survey survey) {
    List<String> reasons = new ArrayList<>(groupsAtRisk(survey));
    for (List<Part> parts : survey.components(part -> !part.kind().equals("group"))) {
      String kind = parts.get(0).kind();
      if (matters(survey, parts) && kind.equals("quorum")) {
        addKeysAtRisk(survey, parts, reasons);
      } else if (matters(survey, parts) && !List.of("cluster", "sharded").contains(kind)) {
        addCopiesAtRisk(survey, parts.get(0), reasons);
      }
    }
    addUnknown(survey, reasons);
    return reasons;
  }

  /** Some voters that stay. They must reach each other, which no other node can tell. */
  private List<String> witnesses(Survey survey) {
    return survey.groups().stream()
        .filter(group -> group.voters().contains(node))
        .flatMap(group -> group.voters().stream())
        .filter(other -> !other.equals(node) && survey.isUp(other))
        .distinct()
        .limit(MAX_WITNESSES)
        .toList();
  }

  private List<String> risksSeenBy(String witness) {
    try {
      return risks(session().surveyFrom(witness)).stream()
          .map(risk -> "Seen from " + witness + ": " + risk)
          .toList();
    } catch (OperationException unreachable) {
      // Reports need only one reachable node, so the operator may have no route to the others.
      return List.of();
    }
  }

  /** A component loses nothing with a node that has not opened it, or before it has begun. */
  private boolean matters(Survey survey, List<Part> parts) {
    return !survey.isPending(parts.get(0).title())
        && (!survey.isUp(node) || parts.stream().anyMatch(part -> part.node().equals(node)));
  }

  /** A member that is still fetching its data may need the copy on this node. */
  private void addCopiesAtRisk(Survey survey, Part component, List<String> reasons) {
    List<String> unready = survey.gap(component.kind(), component.name()).texts("unready");
    if (!unready.isEmpty() && !unready.contains(node) && survey.isUp(node)) {
      reasons.add(
          "The "
              + component.kind()
              + " "
              + component.name()
              + " is not ready on "
              + Units.names(unready)
              + ".");
    }
  }

  /** Data that cannot be examined may be at risk. */
  private void addUnknown(Survey survey, List<String> reasons) {
    List<String> late =
        survey.components(part -> List.of("group", "quorum").contains(part.kind())).stream()
            .flatMap(List::stream)
            .filter(part -> part.report().has("unreported"))
            .map(Part::node)
            .distinct()
            .toList();
    if (!late.isEmpty()) {
      reasons.add("The reports of " + Units.names(late) + " are incomplete; try again.");
    }
    List<String> silent =
        survey.nodesThatAre("silent").stream().filter(other -> !other.equals(node)).toList();
    if (survey.isOlder(node) && !silent.isEmpty()) {
      reasons.add(
          node + " runs an older release, and may share data with " + Units.names(silent) + ".");
    }
  }

  private List<String> groupsAtRisk(Survey survey) {
    Map<String, List<String>> byCause = new TreeMap<>();
    for (Group group : survey.groups()) {
      boolean votes =
          group.voters().contains(node) || group.newest().report().texts("outgoing").contains(node);
      if (votes && matters(survey, group.replicas()) && !group.hasQuorumWithout(node)) {
        List<String> others = group.missing().stream().filter(each -> !each.equals(node)).toList();
        String cause =
            others.isEmpty()
                ? "there are only " + Units.count(group.voters().size(), "voter")
                : Units.names(others) + " cannot vote";
        byCause.computeIfAbsent(cause, first -> new ArrayList<>()).add(group.name());
      }
    }
    return byCause.entrySet().stream()
        .map(
            each ->
                Units.names(each.getValue()) + " would have no majority: " + each.getKey() + ".")
        .toList();
  }

  private void addKeysAtRisk(Survey survey, List<Part> parts, List<String> reasons) {
    // A replica that is still opening knows no placement.
    List<Part> placed = parts.stream().filter(part -> part.report().has("spare")).toList();
    if (placed.isEmpty()) {
      return;
    }
    Report store = placed.get(0).report();
    Part own = placed.stream().filter(part -> part.node().equals(node)).findFirst().orElse(null);
    // A node without a report may share keys with any member.
    List<String> partners = own == null ? store.texts("members") : own.report().texts("partners");
    List<String> down =
        partners.stream()
            .filter(partner -> !partner.equals(node) && !survey.isOlder(partner))
            .filter(partner -> parts.stream().noneMatch(part -> serves(part, partner)))
            .toList();
    if (store.texts("members").contains(node) && down.size() >= store.number("spare")) {
      reasons.add(
          "Keys of "
              + parts.get(0).name()
              + " would have no quorum: "
              + (down.isEmpty()
                  ? "they have too few replicas"
                  : Units.names(down) + " cannot serve")
              + ".");
    }
  }

  private static boolean serves(Part part, String node) {
    return part.node().equals(node)
        && part.report().flag("caughtUp")
        && part.report().flag("writable");
  }
}
