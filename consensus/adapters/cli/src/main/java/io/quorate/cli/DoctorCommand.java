package io.quorate.cli;

import io.quorate.core.OperationException;
import io.quorate.core.admin.Report;
import io.quorate.core.status.ClusterSurvey;
import io.quorate.core.status.ComponentKinds;
import io.quorate.core.status.HealthEvaluator;
import io.quorate.core.status.HealthFinding;
import io.quorate.core.status.NodeStatus;
import io.quorate.core.status.ReportedComponent;
import io.quorate.core.status.ReportedRaftGroup;
import io.quorate.core.status.StatusReportCodec;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import picocli.CommandLine.Command;

/** Prints the problems of a cluster. */
@Command(name = "doctor", description = "Name each problem, its cause and its remedy.")
final class DoctorCommand extends CliCommand {
  /** Longer than an election, and than the usual lag of a healthy replica. */
  private static final Duration INTERVAL = Duration.ofSeconds(3);

  DoctorCommand(CommandContext context) {
    super(context);
  }

  @Override
  public Integer call() {
    ClusterSurvey before = session().survey();
    session().pause(INTERVAL);
    ClusterSurvey now = session().survey();
    HealthEvaluator.Assessment assessment =
        HealthEvaluator.assess(before, now, session().nowMillis());
    List<HealthFinding> findings = new ArrayList<>(assessment.problems());
    findings.addAll(ModelCommands.findings(before, now));
    findings.addAll(returned(now));
    findings.addAll(withoutPeers(now));
    TopicFindings topics = TopicFindings.of(session(), now, INTERVAL);
    findings.addAll(topics.problems());
    if (now.group(ComponentKinds.COORDINATION_GROUP.name())
            .flatMap(ReportedRaftGroup::leader)
            .isPresent()
        && new ClusterInventory(now)
            .coordination()
            .filter(this::hasUnfinishedRestore)
            .isPresent()) {
      findings.add(
          new HealthFinding(
              "A restore has not finished.",
              "It is still running, or has stopped halfway. Keys and topics may be missing.",
              "Keep the writers stopped. If the command has ended, repeat it with --replace."));
    }
    out.field("problems", findings.stream().map(StatusReportCodec::encodeFinding).toList());
    for (HealthFinding finding : findings) {
      out.print("Problem: ", finding.problem());
      out.print("Cause:   ", finding.cause());
      out.print("Remedy:  ", finding.remedy());
      finding.command().ifPresent(command -> out.line("           " + command));
      out.line("");
    }
    assessment.warnings().forEach(warning -> out.say("Warning: " + warning));
    topics.warnings().forEach(warning -> out.say("Warning: " + warning));
    out.say(
        (findings.isEmpty() ? "No problems" : UnitFormat.count(findings.size(), "problem"))
            + " on "
            + UnitFormat.count(now.nodes().size(), "node")
            + ".");
    return findings.isEmpty() ? Main.DONE : Main.NO;
  }

  /** The only initial member of a cluster that has grown, if its settings name no other node. */
  private static List<HealthFinding> withoutPeers(ClusterSurvey survey) {
    return survey.nodes().stream()
        .filter(node -> survey.nodes().size() > 1 && HealthEvaluator.lacksPeers(node))
        .map(node ->
            new HealthFinding(
                "The node " + node.name() + " can begin a second cluster on a new disk.",
                "It is the only initial member, and its settings name no other node.",
                "Restart it with the other members in withPeers, or in quorate.members."))
        .toList();
  }

  /** The removed nodes that run again, and can still hand off the writes that only they have. */
  private List<HealthFinding> returned(ClusterSurvey survey) {
    Map<String, CompletableFuture<Report>> answers = new TreeMap<>();
    survey
        .losses()
        .keySet()
        .forEach(node ->
            answers.put(node, session().relay(ClusterSession.catalogHolder(survey).node(), node)));
    session()
        .awaitFor(
            CompletableFuture.allOf(answers.values().toArray(CompletableFuture<?>[]::new)),
            INTERVAL);
    List<HealthFinding> findings = new ArrayList<>();
    answers.forEach((node, answer) -> {
      NodeStatus status =
          StatusReportCodec.node(
              answer.exceptionally(down -> Report.EMPTY).getNow(Report.EMPTY).toMap());
      // A node with a new disk has no id yet, and nothing to hand off.
      if (status.name().equals(node) && status.cluster().isPresent()) {
        findings.add(
            new HealthFinding(
                    "The removed node " + node + " runs again.",
                    "It was removed without a handoff, and may have the only copy of writes to "
                        + UnitFormat.names(
                            survey.losses().get(node).keySet().stream()
                                .map(Object::toString)
                                .toList())
                        + ".",
                    "Stop it for good, or keep these writes by adding it again:")
                .run("add", node));
      }
    });
    return findings;
  }

  private boolean hasUnfinishedRestore(ReportedComponent coordination) {
    try {
      return session()
          .await(session().begin(coordination, "restores", Report.EMPTY, INTERVAL))
          .flag("unfinished");
    } catch (OperationException e) {
      out.say("Warning: Restores were not examined: " + e.getMessage());
      return false;
    }
  }
}
