package io.quorate.cli;

import io.quorate.consensus.raft.node.OfflineRaftFiles;
import io.quorate.core.NodeId;
import io.quorate.core.RefusedException;
import io.quorate.core.admin.Report;
import io.quorate.core.catalog.ComponentId;
import io.quorate.core.status.ClusterSurvey;
import io.quorate.core.status.HealthAspect;
import io.quorate.core.status.ReportedComponent;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.function.ToIntBiFunction;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/**
 * The commands for the files of a stopped node, and for the loss of a majority.
 *
 * <p>{@code inspect} does not read quorum or eventual stores. {@code accept-loss} also works for a
 * closed component that has lost its majority.
 */
final class RecoveryCommands {
  /** The name of the fork that the recovery of a copy begins. */
  private static final String RECOVERED = "recovered";

  private RecoveryCommands() {}

  /** Calls {@code work} with the files of a node, which cannot start meanwhile. */
  private static int withNode(
      CommandHost host, Path directory, ToIntBiFunction<OfflineRaftFiles, ClusterSession> work) {
    try (ClusterSession files = host.files().apply(directory)) {
      OfflineRaftFiles node = files.await(OfflineRaftFiles.open(files.environment()));
      try {
        return work.applyAsInt(node, files);
      } finally {
        files.await(node.close());
      }
    }
  }

  private static void print(CommandOutput out, List<Report> groups) {
    out.table(
        "groups",
        groups,
        "GROUP,SNAPSHOT,LAST INDEX,VOTERS",
        row ->
            row.has("damage")
                ? List.of(row.text("group"), "-", "-", "DAMAGED: " + row.text("damage"))
                : List.of(
                    row.text("group"),
                    row.number("snapshotIndex"),
                    row.number("lastIndex"),
                    String.join(", ", row.texts("voters"))
                        + (row.flag("ordered") ? " (recovers at the next start)" : "")));
  }

  @Command(name = "inspect", description = "Read and check the Raft files of a stopped node.")
  static final class Inspect extends CliCommand {
    @Parameters(paramLabel = "DIRECTORY", description = "The data directory of the node.")
    private Path directory;

    Inspect(CommandContext context) {
      super(context);
    }

    @Override
    public Integer call() {
      return withNode(
          host(),
          directory,
          (node, files) -> {
            String name = files.environment().self().value();
            List<Report> groups = files.await(node.groups());
            print(out, groups);
            boolean damaged = groups.stream().anyMatch(group -> group.has("damage"));
            out.field("node", name);
            out.say(
                damaged
                    ? "Files of "
                        + name
                        + " are damaged. If other nodes have the data, start it"
                        + " with an empty directory."
                    : "The log and the snapshots of " + name + " are intact.");
            return damaged ? Main.NO : Main.DONE;
          });
    }
  }

  @Command(name = "recover", description = "Make a stopped node the only voter of its groups.")
  static final class Recover extends CliCommand.Planned {
    @Parameters(paramLabel = "DIRECTORY", description = "The data directory of the survivor.")
    private Path directory;

    @Option(
        names = "--group",
        split = ",",
        paramLabel = "NAME",
        description = "Default: all groups and shards of the node.")
    private List<String> names = new ArrayList<>();

    Recover(CommandContext context) {
      super(context);
    }

    @Override
    public Integer call() {
      return withNode(host(), directory, this::recover);
    }

    private int recover(OfflineRaftFiles node, ClusterSession files) {
      String name = files.environment().self().value();
      List<Report> all = files.await(node.groups());
      List<String> stored = all.stream().map(group -> group.text("group")).toList();
      if (!stored.containsAll(names)) {
        throw new IllegalArgumentException(
            "--group must name some of " + stored + ", was " + names);
      }
      List<String> chosen = names.isEmpty() ? stored : names;
      List<Report> groups = all.stream().filter(row -> chosen.contains(row.text("group"))).toList();
      print(out, groups);
      if (groups.isEmpty() || groups.stream().anyMatch(group -> group.has("damage"))) {
        throw new RefusedException("this node lacks data; recover another, or restore a backup");
      }
      List<String> others =
          groups.stream()
              .flatMap(group -> group.texts("voters").stream())
              .filter(voter -> !voter.equals(name))
              .distinct()
              .sorted()
              .toList();
      boolean isCopy = files.await(node.isCopy());
      if (isCopy) {
        out.say(
            "This directory is a copy, and its original may still run. So it becomes a cluster of"
                + " its own. Other survivors join that cluster after: quorate fork DIRECTORY --name"
                + " "
                + RECOVERED
                + " --execute");
      }
      if (confirm(
          "Make "
              + name
              + " the only voter of those of these groups that have no majority ten seconds after"
              + " its start. Their acknowledged writes after each last index are lost: those that"
              + " only "
              + UnitFormat.names(others)
              + " stored. Sequences of lost messages are used again, and components may disagree."
              + " Recover each group on one node only, and never start the lost nodes with"
              + " their old directories.")) {
        if (isCopy) {
          out.stepDone("the new cluster is " + files.await(node.fork(RECOVERED)));
        }
        files.await(node.orderRecovery(chosen));
        out.say(
            "Done. Start "
                + name
                + ", and wait until it answers. Then start the lost nodes with empty directories,"
                + " or remove them.");
      }
      return Main.DONE;
    }
  }

  @Command(name = "accept-loss", description = "Let a store go on without its lost disks or nodes.")
  static final class AcceptLoss extends CliCommand.Planned {
    @Parameters(
        paramLabel = "STORE",
        description = "The name of a quorum store, or KIND/NAME of a closed component.")
    private String store;

    AcceptLoss(CommandContext context) {
      super(context);
    }

    @Override
    public Integer call() {
      ClusterSurvey survey = session().survey();
      Optional<ComponentId> closed =
          survey.entries().keySet().stream()
              .filter(id ->
                  id.toString().equals(store)
                      && (survey.openers(id).isEmpty() || survey.isRetired(id)))
              .findFirst();
      if (closed.isPresent()) {
        acceptForClosed(survey, closed.get());
        return Main.DONE;
      }
      String title = survey.find("quorum store", List.of("quorum"), store).title();
      List<ReportedComponent> parts = survey.components(part -> part.title().equals(title)).get(0);
      List<String> unreachable = survey.unreachableMembers(parts);
      List<ReportedComponent> waiting =
          parts.stream()
              .filter(part -> part.status().keys().isPresent())
              .filter(part -> !unreachable.isEmpty() || !part.status().is(HealthAspect.CAUGHT_UP))
              .toList();
      if (waiting.isEmpty()) {
        out.say("All replicas of " + store + " have caught up.");
      } else if (confirm(
          "Let "
              + UnitFormat.names(waiting.stream().map(ReportedComponent::node).toList())
              + " serve with the keys that they get from the other nodes. Writes that only the lost"
              + " disks stored are lost."
              + (unreachable.isEmpty()
                  ? ""
                  : " Keys may move without " + UnitFormat.names(unreachable) + "."))) {
        for (ReportedComponent part : waiting) {
          session().act(part, "accept-loss", Report.of("nodes", unreachable));
          out.stepDone("accepted on " + part.node());
        }
        out.say("Done.");
      }
      return Main.DONE;
    }

    private void acceptForClosed(ClusterSurvey survey, ComponentId id) {
      List<String> unreachable =
          survey.unreachable().stream()
              .filter(node -> survey.entries().get(id).holders().contains(NodeId.of(node)))
              .toList();
      if (unreachable.isEmpty()) {
        out.say("All nodes with data of " + id + " answer.");
      } else if (confirm(
          "Let "
              + UnitFormat.names(unreachable)
              + " be removed although "
              + id
              + " is closed. It may lose any or all of its data.")) {
        session()
            .act(
                ClusterSession.catalogHolder(survey),
                "accept-loss",
                Report.of("entry", id.toString()).with("nodes", unreachable));
        out.say("Done.");
      }
    }
  }
}
