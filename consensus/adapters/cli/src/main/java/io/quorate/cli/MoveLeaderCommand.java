package io.quorate.cli;

import io.quorate.core.admin.Report;
import io.quorate.core.status.ClusterSurvey;
import io.quorate.core.status.ReportedComponent;
import io.quorate.core.status.ReportedRaftGroup;
import java.util.List;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** Transfers the leadership of groups. */
@Command(name = "move-leader", description = "Move the leaders of groups to a node, or away.")
final class MoveLeaderCommand extends CliCommand.Planned {
  @Parameters(paramLabel = "NODE", description = "The name of the node.")
  private String node;

  @Option(names = "--away", description = "Move the leaders from NODE to other voters.")
  private boolean away;

  @Option(
      names = "--group",
      paramLabel = "NAME",
      description = "Default: all groups but shards, which balance their own leaders.")
  private String name = "";

  MoveLeaderCommand(CommandContext context) {
    super(context);
  }

  @Override
  public Integer call() {
    ClusterSurvey survey = session().survey();
    survey.require(node);
    List<ReportedRaftGroup> chosen =
        name.isEmpty()
            ? survey.groups().stream().filter(group -> survey.storeOf(group).isEmpty()).toList()
            : List.of(survey.requireGroup(name));
    List<ReportedComponent> leaders =
        chosen.stream()
            .filter(group -> group.voters().contains(node))
            .flatMap(group -> group.leader().stream())
            .filter(leader -> leader.node().equals(node) == away)
            .toList();
    if (leaders.isEmpty()) {
      out.say(
          node + (away ? " leads no such group." : " votes in no group that another node leads."));
    } else if (confirm(
        "Move the leaders of "
            + UnitFormat.names(leaders.stream().map(ReportedComponent::name).toList())
            + (away ? " away from " : " to ")
            + node
            + ". Each group pauses its writes for a moment.")) {
      for (ReportedComponent leader : leaders) {
        session().act(leader, "move-leader", away ? Report.EMPTY : Report.of("to", node));
        out.stepDone("moved " + leader.name());
      }
      out.say("Done.");
    }
    return Main.DONE;
  }
}
