package io.quorate.cli;

import io.quorate.consensus.replica.VersionRange;
import io.quorate.core.IndeterminateException;
import io.quorate.core.OperationException;
import io.quorate.core.RefusedException;
import io.quorate.core.admin.Report;
import io.quorate.core.future.FutureCombinators;
import io.quorate.core.status.ClusterSurvey;
import io.quorate.core.status.ReportedComponent;
import io.quorate.core.status.ReportedRaftGroup;
import java.io.IOException;
import java.time.Duration;
import java.util.List;
import java.util.Set;
import java.util.TreeSet;
import java.util.concurrent.CompletableFuture;
import java.util.function.Predicate;

/**
 * Writes a checked archive to its targets.
 *
 * <p>Each state machine restores at the same index on all replicas, and its log time continues from
 * the archive. A replacement writes the archive's keys and checkpoints first and deletes the others
 * last, but begins by emptying topics and parameter tables. Without a replacement, a member of an
 * eventual store that is down or has a full disk is logged, and gets the keys by repair.
 */
final class RestoreRun {
  /**
   * Stores without a leader order writes by wall clocks. A write within this time could lose to a
   * restored value.
   */
  private static final Duration MAX_CLOCK_SKEW = Duration.ofSeconds(2);

  private static final int SKIP_ATTEMPTS = 5;
  private static final String MODEL_FILES = "checkpoints/quorate-models";

  private final ClusterSession session;
  private final CommandOutput out;
  private final VerifiedArchive archive;
  private final RestoreTargets targets;

  /** The component that was changed last; empty before the first change. */
  private String reached = "";

  RestoreRun(
      ClusterSession session, CommandOutput out, VerifiedArchive archive, RestoreTargets targets) {
    this.session = session;
    this.out = out;
    this.archive = archive;
    this.targets = targets;
  }

  /** Versions are log indexes, so each log first grows to the index that it had in the archive. */
  void continueVersions() {
    long unrecorded = archive.header().isOf(targets.inventory().survey()) ? 0 : VersionRange.UPPER;
    for (ReportedComponent part : targets.in(ArchiveLayer.CAPTURED)) {
      long version = archive.end().indexes().getOrDefault(part.title(), unrecorded);
      if (VersionRange.startOf(version) > 0) {
        raiseVersions(part);
      }
      long index = VersionRange.indexOf(version);
      ClusterInventory now = targets.inventory();
      int failures = 0;
      for (List<String> behind = behind(now, part, index);
          !behind.isEmpty();
          behind = behind(now, part, index)) {
        try {
          long least = skip(behind.stream().map(now::leaderOf).toList(), index);
          if (least >= index) {
            break;
          }
          out.progress(
              "continuing the versions of " + part.title() + ": " + least + " of " + index);
          failures = 0;
        } catch (OperationException e) {
          if (++failures == SKIP_ATTEMPTS) {
            throw new RefusedException(
                "the versions of "
                    + part.title()
                    + " cannot be continued: "
                    + e.getMessage()
                    + "; see --reset-versions",
                e);
          }
          session.pause(Duration.ofSeconds(1));
          now = new ClusterInventory(session.survey());
        }
      }
    }
  }

  private void raiseVersions(ReportedComponent store) {
    ClusterInventory now = new ClusterInventory(session.survey());
    now.groupsOf(store)
        .forEach(group -> session.act(now.leaderOf(group), "raise-versions", Report.EMPTY));
  }

  private List<String> behind(ClusterInventory now, ReportedComponent part, long index) {
    return targets.inventory().groupsOf(part).stream()
        .filter(group ->
            now.survey().group(group).map(ReportedRaftGroup::commitIndex).orElse(0L) < index)
        .toList();
  }

  /** Returns the lowest index that the groups of {@code leaders} have reached. */
  private long skip(List<ReportedComponent> leaders, long index) {
    List<CompletableFuture<Report>> answers =
        leaders.stream()
            .map(leader ->
                session.begin(leader, "skip", Report.of("index", index), ClusterSession.TIMEOUT))
            .toList();
    return session.await(FutureCombinators.values(answers)).stream()
        .mapToLong(each -> each.number("index"))
        .min()
        .orElseThrow();
  }

  /**
   * Restores all targets.
   *
   * @param emptied further components whose data is deleted
   */
  void write(boolean replace, List<ReportedComponent> emptied) throws IOException {
    // A merge leaves the options of existing topics as they are. But a failed restore may have
    // created these topics.
    Set<String> keptTopics = replace || followsFailure() ? Set.of() : chosenTopics();
    mark("begin-restore");
    try {
      if (replace) {
        // Without messages, running consumers cannot change the stores during the restore.
        targets.in(ArchiveLayer.TOPICS).forEach(this::clear);
        targets
            .in(ArchiveLayer.TABLES)
            .forEach(tables -> targets.replicasOf(tables).forEach(this::clear));
      }
      for (ArchiveLayer layer : ArchiveLayer.values()) {
        if (layer == ArchiveLayer.TOPICS) {
          // Until its catalog was restored, a registry could delete these files as unused.
          send(part -> part.title().equals(MODEL_FILES), false);
          // As late as possible, but before consumers can write again.
          emptied.forEach(this::clear);
        }
        send(layer::includes, replace);
      }
      markTopicsExcept(keptTopics);
      if (!targets.in(ArchiveLayer.SCANNED).isEmpty()) {
        session.pause(MAX_CLOCK_SKEW);
      }
      if (targets.isWhole()) {
        mark("end-restore");
      }
    } catch (OperationException | IOException | IllegalArgumentException e) {
      if (reached.isEmpty()) {
        throw e;
      }
      throw new IndeterminateException(
          "the restore has stopped in " + reached + ": " + e.getMessage() + ". It may be repeated",
          e);
    }
  }

  private void send(Predicate<ReportedComponent> chosen, boolean replace) throws IOException {
    if (targets.parts().stream().anyMatch(chosen)) {
      archive.send(
          (title, section) ->
              targets.of(title).filter(chosen).map(part -> open(part, section, replace)),
          new ArchiveTally(out, session, "restoring"));
    }
  }

  /** Records the restore in the cluster, for {@code doctor} and for later restores. */
  private void mark(String action) {
    targets
        .inventory()
        .coordination()
        .ifPresent(part -> session.act(part, action, Report.of("whole", targets.isWhole())));
  }

  private boolean followsFailure() {
    return targets
        .inventory()
        .coordination()
        .filter(part -> session.act(part, "restores", Report.EMPTY).flag("unfinished"))
        .isPresent();
  }

  /** The names of the existing topics that this restore covers. */
  private Set<String> chosenTopics() {
    Set<String> names = new TreeSet<>();
    for (ReportedComponent bus : targets.in(ArchiveLayer.TOPICS)) {
      List<String> only = targets.arguments(bus.title()).texts("only");
      session.act(bus, "topics", Report.EMPTY).reports("topics").stream()
          .map(topic -> topic.text("topic"))
          .filter(name -> only.isEmpty() || only.contains(name))
          .forEach(names::add);
    }
    return names;
  }

  /** Records the topics with the archive's options, so that applications apply their settings. */
  private void markTopicsExcept(Set<String> kept) {
    List<String> restored = chosenTopics().stream().filter(name -> !kept.contains(name)).toList();
    if (!targets.in(ArchiveLayer.TOPICS).isEmpty()) {
      ClusterSurvey survey = targets.inventory().survey();
      // Nodes of 0.4.0 lack the action.
      survey.ofKind("coordination").stream()
          .map(parts ->
              parts.stream().filter(part -> part.fields().containsKey("marksTopics")).toList())
          .filter(parts -> !parts.isEmpty())
          .findFirst()
          .map(survey::best)
          .ifPresent(part -> session.act(part, "mark-topics", Report.of("topics", restored)));
    }
  }

  private void clear(ReportedComponent part) {
    // The checks have found all other components empty.
    if (part.status().recoverable()) {
      reached = part.title();
      session.await(
          session.begin(part, "clear", targets.arguments(reached), BackupTransfer.TIMEOUT));
    }
  }

  private BackupTransfer open(ReportedComponent component, int section, boolean replace) {
    ReportedComponent part = component;
    if (ArchiveLayer.TABLES.includes(component)) {
      // Each section has the rows of one node, so rows keep their copies if there are enough nodes.
      List<ReportedComponent> replicas = targets.replicasOf(component);
      part = replicas.get(section % replicas.size());
    } else if (component.kind().equals("group")) {
      part = new ClusterInventory(session.survey()).leaderOf(component.name());
    }
    String action = replace && section == 0 && part.status().recoverable() ? "replace" : "restore";
    BackupTransfer transfer =
        new BackupTransfer(
            session, part, session.act(part, action, targets.arguments(part.title())));
    reached = part.title();
    return transfer;
  }
}
