package io.quorate.cli;

import io.quorate.consensus.raft.node.OfflineRaftFiles;
import io.quorate.core.RefusedException;
import io.quorate.core.admin.Report;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Collections;
import java.util.Comparator;
import java.util.List;
import java.util.Set;
import java.util.SortedMap;
import java.util.SortedSet;
import java.util.TreeMap;
import java.util.TreeSet;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/**
 * Gives copied directories a new cluster id, so that they and their originals refuse each other.
 */
@Command(
    name = "fork",
    description = "Turn copies of data directories into a cluster of their own.")
final class ForkCommand extends CliCommand.Planned {
  private static final Comparator<Report> BY_LAST_ENTRY =
      Comparator.<Report>comparingLong(log -> log.number("lastTerm"))
          .thenComparingLong(log -> log.number("lastIndex"));

  @Parameters(
      paramLabel = "DIRECTORY",
      arity = "1..*",
      description = "The copies; all of them, unless --name is given.")
  private List<Path> directories;

  @Option(
      names = "--name",
      paramLabel = "NAME",
      description = "For copies on several machines: those with one name form one cluster.")
  private String name = "";

  /** The open files of each copy, by the name of its node. */
  private final SortedMap<String, Copy> copies = new TreeMap<>();

  private record Copy(
      ClusterSession files, OfflineRaftFiles node, String origin, List<Report> groups) {}

  ForkCommand(CommandContext context) {
    super(context);
  }

  @Override
  public Integer call() {
    openAndFork(directories);
    return Main.DONE;
  }

  /** All directories are locked and checked before the first one changes. */
  private void openAndFork(List<Path> unopened) {
    if (unopened.isEmpty()) {
      fork();
      return;
    }
    try (ClusterSession files = host().files().apply(unopened.get(0))) {
      OfflineRaftFiles node = files.await(OfflineRaftFiles.open(files.environment()));
      try {
        add(unopened.get(0), files, node);
        openAndFork(unopened.subList(1, unopened.size()));
      } finally {
        files.await(node.close());
      }
    }
  }

  private void add(Path directory, ClusterSession files, OfflineRaftFiles node) {
    String origin =
        files
            .await(node.origin())
            .orElseThrow(() ->
                new RefusedException(
                    directory + " has no cluster id; upgrade the original, and copy it again"));
    Copy copy = new Copy(files, node, origin, files.await(node.groups()));
    if (copy.groups.stream().anyMatch(group -> group.has("damage"))) {
      throw new RefusedException(
          directory + " is damaged; copy it again while its node is stopped");
    } else if (copies.values().stream().anyMatch(other -> !other.origin.equals(origin))
        || copies.put(files.environment().self().value(), copy) != null) {
      throw new IllegalArgumentException(
          "each DIRECTORY must be of another node of the same cluster, was " + directory);
    }
  }

  private void fork() {
    Copy first = copies.get(copies.firstKey());
    SortedSet<String> missing = new TreeSet<>();
    for (Copy copy : name.isEmpty() ? copies.values() : List.<Copy>of()) {
      copy.groups.forEach(group -> missing.addAll(group.texts("voters")));
      copy.groups.forEach(group -> missing.addAll(group.texts("learners")));
    }
    missing.removeAll(copies.keySet());
    String absent = UnitFormat.names(List.copyOf(missing));
    if (!confirm(
        "Make these directories of "
            + UnitFormat.names(List.copyOf(copies.keySet()))
            + " a cluster of their own. They can never rejoin cluster "
            + first.origin
            + "."
            + (missing.isEmpty()
                ? ""
                : " The new cluster lacks the data that is only on " + absent + "."))) {
      return;
    }
    String chosen =
        name.isEmpty()
            ? Long.toHexString(first.files.environment().random("fork").nextLong())
            : name;
    copies.forEach((node, copy) -> {
      String id = copy.files.await(copy.node.fork(chosen));
      out.field("identity", id);
      out.stepDone(node + " belongs to cluster " + id);
      copy.files.await(copy.node.orderRecovery(groupsToRecover(node, missing)));
    });
    out.say(
        "Done. Start the nodes with their own addresses as initial members."
            + (missing.isEmpty() ? "" : " Then remove " + absent + " from the new cluster."));
  }

  /** Copies elect a leader only if all voters run. Otherwise the newest log must be recovered. */
  private List<String> groupsToRecover(String node, Set<String> missing) {
    List<String> chosen = new ArrayList<>();
    for (Report group : copies.get(node).groups) {
      String newest =
          Collections.max(
              copies.keySet(),
              Comparator.comparing(
                  (String each) -> logOf(each, group.text("group")), BY_LAST_ENTRY));
      if (newest.equals(node) && !Collections.disjoint(group.texts("voters"), missing)) {
        chosen.add(group.text("group"));
      }
    }
    return chosen;
  }

  private Report logOf(String node, String group) {
    return copies.get(node).groups.stream()
        .filter(each -> each.text("group").equals(group))
        .findFirst()
        .orElse(Report.EMPTY);
  }
}
