package io.quorate.cli;

import io.quorate.core.OperationException;
import io.quorate.core.admin.Report;
import io.quorate.core.status.ClusterSurvey;
import io.quorate.core.status.HealthEvaluator;
import io.quorate.core.status.NodeStatus;
import io.quorate.core.status.StatusReportCodec;
import java.util.ArrayList;
import java.util.List;
import picocli.CommandLine.Command;
import picocli.CommandLine.Parameters;

/** The command that reports whether a node may stop now. */
@Command(
    name = "can-stop",
    description = "Say whether all data keeps its quorum and its writes without a node.")
final class CanStopCommand extends CliCommand {

  @Parameters(paramLabel = "NODE", description = "The name of the node.")
  private String node;

  CanStopCommand(CommandContext context) {
    super(context);
  }

  @Override
  public Integer call() {
    ClusterSurvey survey = session().survey();
    survey.require(node);
    List<String> reasons = new ArrayList<>(HealthEvaluator.stopRisks(survey, node));
    for (String other : HealthEvaluator.witnesses(survey, node)) {
      if (reasons.isEmpty()) {
        reasons.addAll(risksSeenBy(other));
      }
    }
    NodeStatus answer = survey.node(node);
    if (reasons.isEmpty()) {
      answer = answer.isUp() ? handOff() : answer;
      reasons.addAll(HealthEvaluator.handoffRisks(survey, answer));
    }
    out.field("canStop", reasons.isEmpty());
    if (answer.state() == NodeStatus.State.SILENT && !reasons.isEmpty()) {
      reasons.add(node + " does not answer, but may be running behind a broken link.");
    }
    out.say(reasons.isEmpty() ? "Yes: all data keeps its quorum without " + node + "." : "No.");
    reasons.forEach(out::say);
    if (reasons.isEmpty()) {
      HealthEvaluator.stopWarnings(survey, answer)
          .forEach(warning -> out.say("Warning: " + warning));
    }
    return reasons.isEmpty() ? Main.DONE : Main.NO;
  }

  /** The report of the node after it has passed on its writes. */
  private NodeStatus handOff() {
    try {
      return session().reportOf(node, Report.of("handoff", true));
    } catch (OperationException e) {
      return StatusReportCodec.missing(node, e.getMessage());
    }
  }

  private List<String> risksSeenBy(String witness) {
    try {
      return HealthEvaluator.stopRisks(session().surveyFrom(witness), node).stream()
          .map(risk -> "Seen from " + witness + ": " + risk)
          .toList();
    } catch (OperationException unreachable) {
      // Reports need only one reachable node, so the operator may have no route to the others.
      return List.of();
    }
  }
}
