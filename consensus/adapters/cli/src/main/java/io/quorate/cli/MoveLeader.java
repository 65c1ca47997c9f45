package io.quorate.cli;

import io.quorate.core.admin.Report;
import io.quorate.core.status.Group;
import io.quorate.core.status.Part;
import io.quorate.core.status.Survey;
import java.util.List;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** Transfers the leadership of groups. */
@Command(name = "move-leader", description = "Move the leaders of groups to a node, or away.")
final class MoveLeader extends Operation.Planned {
  @Parameters(paramLabel = "NODE", description = "The name of the node.")
  private String node;

  @Option(names = "--away", description = "Move the leaders from NODE to other voters.")
  private boolean away;

  @Option(
      names = "--group",
      paramLabel = "NAME",
      description = "Default: all groups but shards, which balance their own leaders.")
  private String name = "";

  MoveLeader(Context context) {
    super(context);
  }

  @Override
  public Integer call() {
    Survey survey = session().survey();
    survey.require(node);
    List<Group> chosen =
        name.isEmpty()
            ? survey.groups().stream().filter(group -> survey.storeOf(group).isEmpty()).toList()
            : List.of(survey.requireGroup(name));
    List<Part> leaders =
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
            + Units.names(leaders.stream().map(Part::name).toList())
            + (away ? " away from " : " to ")
            + node
            + ". Each group pauses its writes for a moment.")) {
      for (Part leader : leaders) {
        session().act(leader, "move-leader", away ? Report.EMPTY : Report.of("to", node));
        out.stepDone("moved " + leader.name());
      }
      out.say("Done.");
    }
    return Main.DONE;
  }
}
