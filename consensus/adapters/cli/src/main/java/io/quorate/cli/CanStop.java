package io.quorate.cli;

import io.quorate.core.OperationException;
import io.quorate.core.status.Judge;
import io.quorate.core.status.Survey;
import java.util.ArrayList;
import java.util.List;
import picocli.CommandLine.Command;
import picocli.CommandLine.Parameters;

/** Says whether a node may stop now. */
@Command(name = "can-stop", description = "Say whether all data keeps its quorum without a node.")
final class CanStop extends Operation {

  @Parameters(paramLabel = "NODE", description = "The name of the node.")
  private String node;

  CanStop(Context context) {
    super(context);
  }

  @Override
  public Integer call() {
    Survey survey = session().survey();
    survey.require(node);
    List<String> reasons = new ArrayList<>(Judge.stopRisks(survey, node));
    for (String other : Judge.witnesses(survey, node)) {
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

  private List<String> risksSeenBy(String witness) {
    try {
      return Judge.stopRisks(session().surveyFrom(witness), node).stream()
          .map(risk -> "Seen from " + witness + ": " + risk)
          .toList();
    } catch (OperationException unreachable) {
      // Reports need only one reachable node, so the operator may have no route to the others.
      return List.of();
    }
  }
}
