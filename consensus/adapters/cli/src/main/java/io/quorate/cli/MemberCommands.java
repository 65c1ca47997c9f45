package io.quorate.cli;

import io.quorate.core.NodeId;
import io.quorate.core.RefusedException;
import io.quorate.core.admin.Report;
import io.quorate.core.catalog.ComponentId;
import io.quorate.core.status.ClusterSurvey;
import io.quorate.core.status.ComponentDetail;
import io.quorate.core.status.HealthEvaluator;
import io.quorate.core.status.PhraseFormatter;
import io.quorate.core.status.ReportedComponent;
import io.quorate.core.status.ReportedRaftGroup;
import io.quorate.core.transport.Address;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.SortedSet;
import java.util.TreeSet;
import java.util.concurrent.CompletableFuture;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** The commands that change the membership. */
final class MemberCommands {
  private static final Duration POLL = Duration.ofSeconds(3);

  private MemberCommands() {}

  abstract static class Change extends CliCommand.Planned {
    @Option(
        names = "--group",
        paramLabel = "NAME",
        description = "Change this Raft group, in an application without a Cluster.")
    private String group = "";

    @Option(
        names = "--patience",
        paramLabel = "TIME",
        converter = UnitFormat.Time.class,
        description = "The time to wait for the change. Default: 30m.")
    private Duration timeout = Duration.ofMinutes(30);

    Change(CommandContext context) {
      super(context);
    }

    /** The node in {@code added} may have the form {@code NAME=HOST:PORT}. */
    final int change(String action, List<String> added, List<String> leaving) {
      List<String> joining = added.stream().map(node -> node.split("=", 2)[0]).toList();
      joining.forEach(NodeId::of);
      Optional<Address> address =
          added.stream()
              .filter(node -> node.contains("="))
              .map(node -> Address.parse(node.split("=", 2)[1]))
              .findFirst();
      ClusterSurvey survey = session().settledSurvey();
      ReportedComponent part = group.isEmpty() ? list(survey) : replica(survey.requireGroup(group));
      List<String> present = part.status().members();
      if (present.isEmpty()) {
        // The list begins with the members of its group.
        present = survey.requireGroup(part.name()).members();
      }
      if (present.isEmpty()) {
        throw new RefusedException(part.node() + " does not know the nodes yet; try again");
      }
      SortedSet<String> next = new TreeSet<>(present);
      next.addAll(joining);
      if (!present.containsAll(leaving) && change(part).isEmpty()) {
        throw new IllegalArgumentException(
            "NODE must be one of " + present + ", was " + leaving.get(0));
      }
      leaving.forEach(next::remove);
      if (next.size() < 3 && !leaving.isEmpty()) {
        out.say("With fewer than three nodes, the cluster survives no failure.");
      }
      noteOthers(survey, part, leaving);
      requireOpen(survey, leaving, next);
      noteLoss(survey, leaving);
      requireMovable(survey, leaving);
      noteUnreachable(survey, present.stream().filter(next::contains).toList());
      if (confirm("Change the nodes from " + present + " to " + next + ", and move their data.")) {
        Report arguments =
            Report.of("node", leaving.isEmpty() ? joining.get(0) : leaving.get(0))
                .with("successor", joining.stream().findFirst())
                .with("address", address)
                .with("joining", joining)
                .with("leaving", leaving)
                .with("receipts", true)
                .with("millis", timeout.toMillis());
        if (address.isPresent() && group.isEmpty()) {
          session()
              .introduce(part, present, joining.get(0), address.get())
              .ifPresent(reason ->
                  out.say(
                      joining.get(0)
                          + " was not told the members, so it may refuse them: "
                          + reason));
        }
        String name = group.isEmpty() ? action : "change-members";
        Report result =
            follow(
                session().begin(part, name, arguments, timeout.plus(ClusterSession.TIMEOUT)),
                !joining.isEmpty());
        if (result.has("missed")) {
          out.say("The list has changed, but " + result.text("missed") + ".");
          return Main.NO;
        }
        return leaving.isEmpty() || !group.isEmpty() ? done("") : checkGone(leaving.get(0));
      }
      return Main.DONE;
    }

    private int done(String advice) {
      out.say("Done." + advice);
      return Main.DONE;
    }

    /** The change itself would report these nodes only after all earlier steps. */
    private void noteUnreachable(ClusterSurvey survey, List<String> staying) {
      List<String> unreachable = staying.stream().filter(survey::isUnreachable).toList();
      if (group.isEmpty() && !unreachable.isEmpty()) {
        out.say(
            "No answer from "
                + PhraseFormatter.names(unreachable)
                + ". The change may have to wait until you start or remove these nodes.");
      }
    }

    /** An unreachable node cannot hand over the data that has not reached other nodes. */
    private void noteLoss(ClusterSurvey survey, List<String> leaving) {
      for (String node : leaving) {
        List<ComponentId> weak = HealthEvaluator.removalLosses(survey, node);
        if (group.isEmpty() && !weak.isEmpty()) {
          out.say(
              node
                  + " cannot hand over "
                  + PhraseFormatter.names(weak)
                  + ": writes that have reached no other node will be lost.");
          List<ComponentId> closed = weak.stream().filter(survey.unopened()::contains).toList();
          if (!closed.isEmpty()) {
            out.say(
                "These are closed, and have one replica fewer until the application opens them: "
                    + PhraseFormatter.names(closed)
                    + ".");
          }
        }
      }
    }

    private void requireOpen(ClusterSurvey survey, List<String> leaving, SortedSet<String> next) {
      List<String> obstacles =
          HealthEvaluator.handoffObstacles(
              survey.entries(),
              survey,
              leaving.stream().map(NodeId::of).toList(),
              next.stream().map(NodeId::of).toList());
      if (group.isEmpty() && !obstacles.isEmpty()) {
        throw new RefusedException(String.join(". ", obstacles));
      }
    }

    private void requireMovable(ClusterSurvey survey, List<String> leaving) {
      for (List<ReportedComponent> parts : survey.ofKind("quorum")) {
        ReportedComponent store = parts.get(0);
        if (group.isEmpty()
            && store
                .detail(ComponentDetail.Quorum.class)
                .filter(ComponentDetail.Quorum::fixed)
                .isPresent()
            && leaving.stream().anyMatch(store.status().members()::contains)) {
          throw new RefusedException(
              "the keys of "
                  + parts.get(0).title()
                  + " cannot move. Open it with a PlacementRegister; in Spring, set"
                  + " quorate.initial-members");
        }
      }
    }

    /**
     * The node still has data if it became unreachable, or if a component does not follow the list.
     */
    private int checkGone(String node) {
      ClusterSurvey survey;
      try {
        survey = session().survey();
      } catch (RefusedException e) {
        return done(" Run quorate status before you stop " + node + ".");
      }
      List<String> users =
          survey.components(part -> !List.of("list", "cluster").contains(part.kind())).stream()
              .filter(parts -> parts.stream().allMatch(part -> names(part, node)))
              .filter(parts -> parts.stream().anyMatch(part -> !part.node().equals(node)))
              .map(parts -> parts.get(0).title())
              .toList();
      if (users.isEmpty()) {
        return done(" Stop " + node + " if it runs.");
      }
      out.say(
          "The list has changed, but these still use "
              + node
              + ": "
              + UnitFormat.names(users)
              + ".");
      return Main.NO;
    }

    private static Optional<ComponentDetail.Membership> change(ReportedComponent list) {
      return list.detail(ComponentDetail.Membership.class)
          .filter(ComponentDetail.Membership::changing);
    }

    private static boolean names(ReportedComponent part, String node) {
      return part.status().members().contains(node);
    }

    private static ReportedComponent list(ClusterSurvey survey) {
      if (survey.ofKind("list").isEmpty()) {
        throw new RefusedException("the cluster has no membership; change each --group");
      }
      return survey.find("membership", List.of("list"), "");
    }

    private static ReportedComponent replica(ReportedRaftGroup group) {
      return group.leader().orElse(group.newest());
    }

    private void noteOthers(ClusterSurvey survey, ReportedComponent list, List<String> leaving) {
      List<String> others =
          survey.groups().stream()
              .filter(each -> survey.storeOf(each).isEmpty())
              .filter(each -> !survey.isManaged(each.newest().id()))
              .filter(each -> each.replicas().stream().noneMatch(part -> part.replica().listed()))
              .filter(each -> leaving.isEmpty() || each.members().containsAll(leaving))
              .map(ReportedRaftGroup::name)
              .filter(name -> !name.equals(list.status().group()))
              .toList();
      if (group.isEmpty() && !others.isEmpty()) {
        out.say(
            "These groups do not follow the list; see --group: " + UnitFormat.names(others) + ".");
      }
    }

    private Report follow(CompletableFuture<Report> change, boolean adds) {
      String shown = "";
      while (!session().awaitFor(change, POLL)) {
        String state = progress(adds);
        if (!state.equals(shown)) {
          out.progress(state);
        }
        shown = state;
      }
      return session().await(change);
    }

    private String progress(boolean adds) {
      try {
        ClusterSurvey survey = session().survey();
        if (!group.isEmpty()) {
          return "moving data";
        }
        Optional<ComponentDetail.Membership> change = change(list(survey));
        if (change.isEmpty()) {
          return adds
              ? "waiting until the new node runs, and has found the others"
              : "waiting for the leader";
        }
        String problem = change.get().problem();
        return problem.isEmpty()
            ? "moving data"
            : problem.replaceFirst("^component (.*): has not finished", "moving the data of $1");
      } catch (RefusedException e) {
        return "the progress is unknown: " + e.getMessage();
      }
    }
  }

  @Command(name = "add", description = "Add a running node to all components.")
  static final class Add extends Change {
    @Parameters(paramLabel = "NODE", description = "The new node: NAME, or NAME=HOST:PORT.")
    private String node;

    Add(CommandContext context) {
      super(context);
    }

    @Override
    public Integer call() {
      return change("add", List.of(node), List.of());
    }
  }

  @Command(name = "replace", description = "Put a running node in the place of another.")
  static final class Replace extends Change {
    @Parameters(index = "0", paramLabel = "NODE", description = "The node to remove; may be dead.")
    private String node;

    @Parameters(
        index = "1",
        paramLabel = "SUCCESSOR",
        description = "The new node: NAME, or NAME=HOST:PORT.")
    private String successor;

    Replace(CommandContext context) {
      super(context);
    }

    @Override
    public Integer call() {
      return change("replace", List.of(successor), List.of(node));
    }
  }

  @Command(name = "remove", description = "Remove a live or dead node from all components.")
  static final class Remove extends Change {
    @Parameters(paramLabel = "NODE", description = "The name of the node.")
    private String node;

    Remove(CommandContext context) {
      super(context);
    }

    @Override
    public Integer call() {
      return change("remove", List.of(), List.of(node));
    }
  }
}
