package io.quorate.cli;

import io.quorate.core.OperationException;
import io.quorate.core.RefusedException;
import io.quorate.core.admin.Report;
import io.quorate.core.status.ClusterSurvey;
import io.quorate.core.status.ReportedComponent;
import io.quorate.core.status.ReportedRaftGroup;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.time.temporal.ChronoUnit;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.stream.Collectors;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/**
 * Compares the replicas of each group at one log index. The index lies ahead of all replicas, and
 * the leader appends empty entries if the writes do not reach it.
 *
 * <p>For topics, it compares sizes and positions. It exits with 1 if a replica was left out.
 */
@Command(
    name = "verify",
    description = "Compare the state of all replicas at one log index, or check an archive.")
final class VerifyCommand extends CliCommand {
  private static final long MAX_LEAD = 1 << 20;
  private static final Duration CHECKSUM_TIMEOUT = Duration.ofMinutes(30);

  @Option(names = "--group", paramLabel = "NAME", description = "Default: all groups and shards.")
  private String name = "";

  @Parameters(
      arity = "0..1",
      paramLabel = "FILE",
      description = "Check this archive instead, without a cluster; - for the standard input.")
  private Optional<Path> file = Optional.empty();

  /** The distance ahead of the log that has sufficed so far; an idle group needs none. */
  private long lead;

  VerifyCommand(CommandContext context) {
    super(context);
  }

  @Override
  public Integer call() {
    if (file.isPresent()) {
      return checkArchive(file.get());
    }
    ClusterSurvey survey = session().survey();
    List<ReportedRaftGroup> groups =
        name.isEmpty() ? survey.groups() : List.of(survey.requireGroup(name));
    List<Report> rows = new ArrayList<>();
    for (ReportedRaftGroup group : groups) {
      rows.add(Report.of("group", group.name()).with(compare(group)));
      if (rows.size() % 16 == 0) {
        out.progress(rows.size() + " of " + groups.size() + " groups");
      }
    }
    out.table(
        "groups",
        rows,
        "GROUP,INDEX,RESULT",
        row -> List.of(row.text("group"), row.number("index"), row.text("result")));
    if (rows.stream().anyMatch(row -> row.flag("differs"))) {
      out.say(
          "Replicas differ: apply is not deterministic, or freeze writes equal states in different"
              + " orders. Mend the state machine, then start the wrong nodes with empty"
              + " directories.");
      return Main.NO;
    }
    if (!rows.stream().allMatch(row -> row.has("differs"))) {
      return Main.FAILED;
    }
    return rows.stream().allMatch(row -> row.flag("complete")) ? Main.DONE : Main.NO;
  }

  private int checkArchive(Path path) {
    if (!name.isEmpty()) {
      throw new IllegalArgumentException("only one of FILE and --group may be given");
    } else if (!ArchiveFormat.isStream(path) && !Files.isReadable(path)
        || Files.isDirectory(path)) {
      throw new IllegalArgumentException("FILE must be a readable file, was " + path);
    }
    VerifiedArchive archive;
    try {
      archive =
          ArchiveFormat.isStream(path)
              ? VerifiedArchive.check(path, host().in(), out)
              : VerifiedArchive.check(path, out);
    } catch (IOException e) {
      out.say(path + " cannot be restored: " + Main.reason(e) + ".");
      return Main.NO;
    }
    archive.contents().print(archive.contents().titles());
    archive.header().omissions().forEach(out::say);
    archive.end().sentences().forEach(out::say);
    boolean whole = archive.end().failed().isEmpty();
    out.say(
        "The backup of "
            + archive.header().origin()
            + " of "
            + Instant.ofEpochMilli(archive.header().millis()).truncatedTo(ChronoUnit.SECONDS)
            + (whole ? " is intact." : " is intact, but partial."));
    return whole ? Main.DONE : Main.NO;
  }

  private Report compare(ReportedRaftGroup group) {
    List<ReportedComponent> replicas =
        group.replicas().stream()
            .filter(part -> group.members().contains(part.node()) && group.rank(part.node()) < 2)
            .toList();
    try {
      ReportedComponent leader =
          group.leader().orElseThrow(() -> new RefusedException("there is no leader"));
      long index = capture(leader, replicas);
      Map<Long, List<String>> bySum = new TreeMap<>();
      for (ReportedComponent replica : replicas) {
        long sum = checksum(replica, index);
        bySum.computeIfAbsent(sum, first -> new ArrayList<>()).add(replica.node());
      }
      List<String> unseen = new ArrayList<>(group.members());
      replicas.forEach(replica -> unseen.remove(replica.node()));
      String sides =
          bySum.values().stream().map(UnitFormat::names).collect(Collectors.joining(" / "));
      return Report.of("index", index)
          .with("differs", bySum.size() > 1)
          .with("complete", unseen.isEmpty())
          .with(
              "result",
              (bySum.size() > 1 ? "DIFFERENT: " : "equal on ")
                  + sides
                  + (unseen.isEmpty() ? "" : "; not compared: " + UnitFormat.names(unseen)));
    } catch (OperationException e) {
      return Report.of("result", "not compared: " + e.getMessage());
    }
  }

  /** Returns the index at which all replicas capture their states. */
  private long capture(ReportedComponent leader, List<ReportedComponent> replicas) {
    for (; lead <= MAX_LEAD; lead = Math.max(16, 4 * lead)) {
      long index = session().act(leader, "advance", Report.EMPTY).number("lastIndex") + lead;
      Report at = Report.of("index", index);
      List<CompletableFuture<Report>> answers =
          replicas.stream()
              .map(replica -> session().begin(replica, "capture", at, ClusterSession.TIMEOUT))
              .toList();
      boolean passed = answers.stream().map(session()::await).anyMatch(one -> one.flag("passed"));
      if (!passed) {
        while (session().act(leader, "advance", at).number("lastIndex") < index) {
          out.progress("advancing the log of " + leader.name());
        }
        return index;
      }
    }
    lead = 0;
    throw new RefusedException("the replicas stay ahead of every index that was tried");
  }

  private long checksum(ReportedComponent replica, long index) {
    CompletableFuture<Report> answer =
        session().begin(replica, "checksum", Report.EMPTY, CHECKSUM_TIMEOUT);
    while (!session().awaitFor(answer, Duration.ofSeconds(10))) {
      out.progress("waiting for the checksum of " + replica.name() + " on " + replica.node());
    }
    Report result = session().await(answer);
    if (result.number("index") != index) {
      throw new RefusedException("another operator verifies this group");
    }
    return result.number("sum");
  }
}
