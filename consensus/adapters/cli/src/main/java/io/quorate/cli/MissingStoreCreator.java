package io.quorate.cli;

import io.quorate.core.RefusedException;
import io.quorate.core.admin.Report;
import io.quorate.core.catalog.Catalog;
import io.quorate.core.catalog.ComponentId;
import io.quorate.core.status.ClusterSurvey;
import io.quorate.core.status.ComponentKinds;
import io.quorate.core.status.NodeStatus;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;

/**
 * Creates the stores of an archive that the application has never opened in this cluster.
 *
 * <p>The application must open a store itself if the archive lacks the store's options, or if the
 * cluster has recorded other options. Created stores stay if the restore fails later.
 */
final class MissingStoreCreator {
  private static final int MAX_OPENING_SECONDS = 120;

  private final ClusterSession session;
  private final ClusterSurvey survey;
  private final Map<String, byte[]> definitions = new TreeMap<>();

  /** Refuses the restore unless the nodes can create all missing targets. Changes nothing. */
  MissingStoreCreator(ClusterSession session, VerifiedArchive archive, RestoreTargets targets) {
    this.session = session;
    this.survey = targets.inventory().survey();
    List<String> impossible = new ArrayList<>();
    for (String title : targets.missing()) {
      definitionOf(title, archive)
          .ifPresentOrElse(found -> definitions.put(title, found), () -> impossible.add(title));
    }
    if (!impossible.isEmpty()) {
      throw new RefusedException(
          unopened(impossible)
              + ". To restore everything, let the application open "
              + (impossible.size() == 1 ? "this store" : "these stores")
              + " on all nodes, and restore again");
    }
  }

  private static String unopened(List<String> titles) {
    return "the application has not opened " + UnitFormat.names(titles) + "; see --only";
  }

  private Optional<byte[]> definitionOf(String title, VerifiedArchive archive) {
    ComponentId id = ComponentId.parse(title);
    Catalog.Entry entry = survey.entries().get(id);
    if (entry != null && (entry.holdsData() || entry.phase().isDropped())
        || !survey.up().stream().allMatch(node -> node.closed().kinds().contains(id.kind()))) {
      return Optional.empty();
    }
    // Guessed options could put the keys where the application never looks.
    return archive.definitions().getOrDefault(title, Optional.empty());
  }

  /** Asks the node with the most free space, which becomes the first holder. */
  private Report act(String action, String title, Report arguments) {
    NodeStatus node =
        survey.up().stream()
            .max(
                Comparator.comparingLong(
                    each -> each.host().flatMap(NodeStatus.Host::usableBytes).orElse(0L)))
            .orElseThrow();
    try {
      return session.act(
          node.part(ComponentKinds.CLUSTER).orElseThrow(), action, arguments.with("entry", title));
    } catch (RefusedException e) {
      throw new RefusedException(
          unopened(List.of(title)) + ". " + node.name() + " cannot create it: " + e.getMessage(),
          e);
    }
  }

  /** The sentences for the plan of the restore. */
  List<String> plan() {
    return definitions.isEmpty()
        ? List.of()
        : List.of(
            "The restore creates " + UnitFormat.names(List.copyOf(definitions.keySet())) + ".");
  }

  /** Returns a survey in which all reachable nodes serve the new stores. */
  ClusterSurvey create(CommandOutput out) {
    definitions.forEach((title, definition) -> {
      act("create", title, Report.of("definition", definition));
      // Dropping the store after a failure could delete writes of the application.
      out.say("Created " + title + ". If the restore fails, the store stays for the next attempt.");
    });
    ClusterSurvey now = survey;
    for (int left = MAX_OPENING_SECONDS; !unready(now).isEmpty(); left--) {
      if (left == 0) {
        throw new RefusedException(
            "the nodes have not opened "
                + UnitFormat.names(unready(now))
                + ", and nothing was restored; see quorate doctor");
      }
      session.pause(Duration.ofSeconds(1));
      now = session.survey();
    }
    return now;
  }

  private List<String> unready(ClusterSurvey now) {
    return definitions.keySet().stream()
        .filter(
            title -> !now.up().stream().allMatch(node -> serves(node, ComponentId.parse(title))))
        .toList();
  }

  private static boolean serves(NodeStatus node, ComponentId id) {
    return node.part(id).filter(part -> part.status().isReady()).isPresent()
        && !node.closed().awaited().contains(id);
  }
}
