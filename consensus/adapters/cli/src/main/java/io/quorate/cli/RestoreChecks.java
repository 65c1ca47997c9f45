package io.quorate.cli;

import io.quorate.core.RefusedException;
import io.quorate.core.admin.Recoverable.Comparison;
import io.quorate.core.admin.Report;
import io.quorate.core.status.ClusterSurvey;
import io.quorate.core.status.ComponentKinds;
import io.quorate.core.status.NodeStatus;
import io.quorate.core.status.ReportedComponent;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;
import java.util.stream.Stream;

/** Refuses a restore after which the application could not continue. Changes nothing. */
final class RestoreChecks {
  static final String FLAGS =
      ". Add --replace for exactly the archive's state, or --merge to overwrite the archive's keys"
          + " and keep all others";

  private static final long MAX_FRAMING_BYTES = 1 << 20;

  /** With this much room, a store frees the space of overwritten values as it goes. */
  private static final long COMPACTION_BYTES = 260 << 20;

  private final ClusterSession session;
  private final CommandOutput out;
  private final VerifiedArchive archive;
  private final RestoreTargets targets;
  private final ClusterSurvey survey;
  private final Map<String, Long> counts = new TreeMap<>();

  RestoreChecks(
      ClusterSession session, CommandOutput out, VerifiedArchive archive, RestoreTargets targets) {
    this.session = session;
    this.out = out;
    this.archive = archive;
    this.targets = targets;
    this.survey = targets.inventory().survey();
  }

  private boolean isSameCluster() {
    return archive.header().isOf(survey);
  }

  /** The title of a target that is not empty. */
  Optional<String> firstWithData() {
    return targets.parts().stream()
        .filter(part -> count(part) > 0)
        .map(ReportedComponent::title)
        .findFirst();
  }

  /** The number of items; at most 1 for a component that cannot count them. */
  private long count(ReportedComponent part) {
    return counts.computeIfAbsent(
        part.title(),
        title ->
            part.status().recoverable()
                ? count(part, targets.arguments(title))
                : hasData(part) ? 1L : 0L);
  }

  private long count(ReportedComponent part, Report arguments) {
    return session
        .await(session.begin(part, "count", arguments, BackupTransfer.TIMEOUT))
        .number("items");
  }

  private boolean hasData(ReportedComponent part) {
    if (List.of("sharded", "quorum", "eventual").contains(part.kind())) {
      return !session.act(part, "scan", Report.of("limit", 1)).reports("items").isEmpty();
    }
    try (BackupTransfer transfer =
        new BackupTransfer(session, part, session.act(part, "backup", Report.EMPTY))) {
      // An empty component writes only its framing.
      Report next = session.await(transfer.read());
      for (long bytes = 0; next.has("chunk") && bytes < MAX_FRAMING_BYTES; ) {
        bytes += next.bytes("chunk").length;
        next = session.await(transfer.read());
      }
      return next.has("chunk") || next.number("items") > 0;
    }
  }

  /** Cuts of different clusters may have one id, and a running job would ignore restored ones. */
  void requireTablesUsable(boolean replace) {
    if (isSameCluster() && !replace) {
      return;
    }
    for (ReportedComponent tables : targets.in(ArchiveLayer.TABLES)) {
      for (ReportedComponent part : targets.replicasOf(tables)) {
        if (count(part, Report.of("idle", true)) > 0 && !replace) {
          throw new RefusedException(
              part.title() + " has rows that cannot be merged; add --replace");
        }
      }
    }
  }

  /** The checks of a restore with neither {@code --replace} nor {@code --merge}. */
  void requireOneState() throws IOException {
    List<ReportedComponent> parts = targets.parts().stream().filter(this::isCompared).toList();
    List<String> others = new ArrayList<>(unopenedOthers());
    othersWithData().stream().filter(this::isCompared).forEach(part -> others.add(part.title()));
    if (others.isEmpty() && parts.stream().allMatch(part -> count(part) == 0)) {
      return;
    }

    MergeEffects newer = new MergeEffects(isSameCluster() || wasRestoredOrForked());
    others.forEach(title -> newer.add(title, 1, Comparison.NONE));
    List<ReportedComponent> compared =
        parts.stream()
            .filter(part -> part.status().recoverable())
            // A state machine without commands has no newer data.
            .filter(part -> count(part) > 0 || !part.kind().equals("group"))
            .toList();
    Map<String, List<Report>> answers = compare(compared);
    for (ReportedComponent part : compared) {
      newer.add(
          part.title(),
          count(part),
          answers.get(part.title()).stream()
              .map(each ->
                  new Comparison(
                      each.number("equal"),
                      each.number("changed"),
                      each.number("missing"),
                      each.number("displaced")))
              .reduce(Comparison.NONE, Comparison::plus));
    }
    Optional<String> mix = newer.mix();
    if (mix.isPresent()) {
      throw new RefusedException(mix.get() + FLAGS);
    }
  }

  private boolean wasRestoredOrForked() {
    return targets
        .inventory()
        .coordination()
        .filter(part -> session.act(part, "restores", Report.EMPTY).flag("inherited"))
        .isPresent();
  }

  /** The rows of tables count through the checkpoints that name them. */
  private boolean isCompared(ReportedComponent part) {
    return !ArchiveLayer.TABLES.includes(part);
  }

  private Map<String, List<Report>> compare(List<ReportedComponent> parts) throws IOException {
    return parts.isEmpty()
        ? Map.of()
        : archive.send(
            (title, section) ->
                targets
                    .of(title)
                    .filter(parts::contains)
                    .map(part ->
                        new BackupTransfer(
                            session, part, session.act(part, "compare", targets.arguments(title)))),
            new ArchiveTally(out, session, "comparing"));
  }

  private boolean isOther(String title) {
    return targets.isWhole()
        && !archive.contents().titles().contains(title)
        && !archive.end().unsaved().containsKey(title);
  }

  private List<String> unopenedOthers() {
    return targets.inventory().unopened().stream().filter(this::isOther).toList();
  }

  /** The components with data that the archive does not mention. Cuts alone have no effect. */
  private List<ReportedComponent> othersWithData() {
    return targets.inventory().saved().stream()
        .filter(
            parts -> isOther(parts.get(0).title()) && !targets.inventory().isPending(parts.get(0)))
        .map(targets.inventory()::best)
        .filter(part -> !ArchiveLayer.TABLES.includes(part) && count(part) > 0)
        .toList();
  }

  /** The checks of {@code --replace}; returns the components to empty, which the archive lacks. */
  List<ReportedComponent> requireReplaceable() throws IOException {
    List<ReportedComponent> others = othersWithData();
    List<String> stuck = new ArrayList<>(unopenedOthers());
    // An older archive cannot distinguish the components that it omits from those that were added
    // later.
    others.stream()
        .filter(part ->
            archive.trailer().isEmpty()
                || part.kind().equals("group")
                || !part.status().recoverable())
        .forEach(part -> stuck.add(part.title()));
    if (!stuck.isEmpty()) {
      throw new RefusedException(
          "the archive lacks "
              + UnitFormat.names(stuck)
              + ", whose data would stay. Drop that data, or choose the components with --only");
    }
    Stream.concat(targets.parts().stream(), others.stream()).forEach(this::requireReplaceable);
    targets.parts().forEach(this::requireRoom);
    // Fails if the archive lacks a chosen topic, which must not be deleted then.
    compare(targets.isWhole() ? List.of() : targets.in(ArchiveLayer.TOPICS));
    return others;
  }

  /** The bytes that each node needs for a component whose restore must not stop halfway. */
  private long roomFor(ReportedComponent component) {
    long bytes = archive.contents().bytes(component.title());
    long nodes = targets.replicasOf(component).size();
    return switch (component.kind()) {
      // These are emptied before they are written.
      case "topics" -> targets.isWhole() ? bytes : 0;
      case "tables" -> bytes / nodes;
      // A key whose write waits for room cannot be read.
      case "eventual", "merging" -> Math.min(bytes, COMPACTION_BYTES);
      default -> 0;
    };
  }

  private void requireRoom(ReportedComponent component) {
    long bytes = roomFor(component);
    for (ReportedComponent part : targets.replicasOf(component)) {
      Optional<Long> usable = survey.node(part.node()).host().flatMap(NodeStatus.Host::usableBytes);
      if (usable.filter(free -> free < bytes).isPresent()) {
        throw new RefusedException(
            component.title()
                + " needs "
                + UnitFormat.bytes(bytes)
                + " on "
                + part.node()
                + ", which has "
                + UnitFormat.bytes(usable.get())
                + " free. Free space, or choose other components with --only");
      }
    }
  }

  private void requireReplaceable(ReportedComponent part) {
    if (!part.status().recoverable() && count(part) > 0) {
      throw new RefusedException(
          part.title()
              + " has data that it cannot delete: let it implement Recoverable,"
              + " or choose other components with --only");
    }
    List<String> absent =
        part.status().members().stream()
            .filter(node -> survey.node(node).part(part.id()).isEmpty())
            .toList();
    if (ComponentKinds.WEAK.contains(part.kind()) && !absent.isEmpty()) {
      throw new RefusedException(
          UnitFormat.names(absent)
              + " would bring newer data of "
              + part.title()
              + " back. Run the component on all nodes, or remove the missing nodes");
    }
  }
}
