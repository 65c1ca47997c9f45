package io.quorate.cli;

import io.quorate.core.OperationException;
import io.quorate.core.admin.Report;
import io.quorate.core.status.Finding;
import io.quorate.core.status.Group;
import io.quorate.core.status.Judge;
import io.quorate.core.status.Kinds;
import io.quorate.core.status.NodeStatus;
import io.quorate.core.status.Part;
import io.quorate.core.status.StatusCodec;
import io.quorate.core.status.Survey;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import picocli.CommandLine.Command;

/** Prints the problems of a cluster. */
@Command(name = "doctor", description = "Name each problem, its cause and its remedy.")
final class Doctor extends Operation {
  /** Longer than an election, and than the usual lag of a healthy replica. */
  private static final Duration INTERVAL = Duration.ofSeconds(3);

  Doctor(Context context) {
    super(context);
  }

  @Override
  public Integer call() {
    Survey before = session().survey();
    session().pause(INTERVAL);
    Survey now = session().survey();
    Judge.Assessment assessment = Judge.assess(before, now, session().nowMillis());
    List<Finding> findings = new ArrayList<>(assessment.problems());
    findings.addAll(ModelCommands.findings(before, now));
    findings.addAll(returned(now));
    if (now.group(Kinds.COORDINATION_GROUP.name()).flatMap(Group::leader).isPresent()
        && new Inventory(now).coordination().filter(this::hasUnfinishedRestore).isPresent()) {
      findings.add(
          new Finding(
              "A restore has not finished.",
              "It is still running, or has stopped halfway. Keys and topics may be missing.",
              "Keep the writers stopped. If the command has ended, repeat it with --replace."));
    }
    out.field("problems", findings.stream().map(StatusCodec::encodeFinding).toList());
    for (Finding finding : findings) {
      out.print("Problem: ", finding.problem());
      out.print("Cause:   ", finding.cause());
      out.print("Remedy:  ", finding.remedy());
      finding.command().ifPresent(command -> out.line("           " + command));
      out.line("");
    }
    assessment.warnings().forEach(warning -> out.say("Warning: " + warning));
    if (!now.older().isEmpty()) {
      out.say("Not examined, for an older release: " + Units.names(now.older()) + ".");
    }
    out.say(
        (findings.isEmpty() ? "No problems" : Units.count(findings.size(), "problem"))
            + " on "
            + Units.count(now.nodes().size(), "node")
            + ".");
    return findings.isEmpty() ? Main.DONE : Main.NO;
  }

  /** The removed nodes that run again, and can still hand off the writes that only they have. */
  private List<Finding> returned(Survey survey) {
    Map<String, CompletableFuture<Report>> answers = new TreeMap<>();
    survey
        .losses()
        .keySet()
        .forEach(
            node -> answers.put(node, session().relay(Session.catalogHolder(survey).node(), node)));
    session()
        .awaitFor(
            CompletableFuture.allOf(answers.values().toArray(CompletableFuture<?>[]::new)),
            INTERVAL);
    List<Finding> findings = new ArrayList<>();
    answers.forEach(
        (node, answer) -> {
          NodeStatus status =
              StatusCodec.node(
                  answer.exceptionally(down -> Report.EMPTY).getNow(Report.EMPTY).toMap());
          // A node with a new disk has no id yet, and nothing to hand off.
          if (status.name().equals(node) && status.cluster().isPresent()) {
            findings.add(
                new Finding(
                        "The removed node " + node + " runs again.",
                        "It was removed without a handoff, and may have the only copy of writes to "
                            + Units.names(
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

  private boolean hasUnfinishedRestore(Part coordination) {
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
