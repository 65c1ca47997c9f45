package io.quorate.cli;

import io.quorate.core.RefusedException;
import io.quorate.core.catalog.ComponentId;
import io.quorate.core.status.ClusterSurvey;
import io.quorate.core.status.ComponentDetail;
import io.quorate.core.status.ReportedComponent;
import io.quorate.core.status.ReportedRaftGroup;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.TreeSet;
import java.util.stream.LongStream;
import java.util.stream.Stream;

/** The data of a cluster as backups and restores see it: the catalog, and all open components. */
record ClusterInventory(ClusterSurvey survey) {
  /** The kinds of components whose data, if they have any, is in other components. */
  private static final List<String> WITHOUT_DATA =
      List.of("node", "cluster", "list", "view", "group", "models", "training");

  /** The parts of each component that can be saved. Parts without a report count too. */
  List<List<ReportedComponent>> saved() {
    return survey.components(part -> true).stream()
        .map(parts -> parts.stream().filter(ClusterInventory::mayHaveBackup).toList())
        .filter(parts -> !parts.isEmpty())
        .toList();
  }

  private static boolean mayHaveBackup(ReportedComponent part) {
    return part.status().backup()
        || part.status().recoverable()
        || part.status().unreported().isPresent() && !WITHOUT_DATA.contains(part.kind());
  }

  /** Returns whether the component waits to be bootstrapped, and so has no data. */
  boolean isPending(ReportedComponent component) {
    return survey.isPending(component.title())
        || component.kind().equals("group")
            && survey.unreachable().isEmpty()
            && survey.parts(component.id()).stream()
                .allMatch(part -> part.replica().driver().isPresent())
            && !survey.requireGroup(component.name()).hasLog();
  }

  /** The entries of the catalog with data that no reachable node can read. */
  List<String> unopened() {
    return survey.unopened().stream()
        .filter(id -> !id.kind().equals("view"))
        .map(ComponentId::toString)
        .toList();
  }

  /** The open components that may have data, but have no backup function. */
  List<String> withoutBackup() {
    Set<String> covered = new TreeSet<>();
    saved().stream()
        .flatMap(List::stream)
        .forEach(part -> covered.addAll(List.of(part.title(), "group/" + part.status().group())));
    return Stream.concat(
            survey.groups().stream()
                .filter(group -> survey.storeOf(group).isEmpty())
                .map(group -> "group/" + group.name()),
            survey.components(part -> !WITHOUT_DATA.contains(part.kind())).stream()
                .map(parts -> parts.get(0).title()))
        .filter(title -> !covered.contains(title))
        .toList();
  }

  /** The part through which to save or restore a component. */
  ReportedComponent best(List<ReportedComponent> parts) {
    return parts.get(0).kind().equals("group") ? leaderOf(parts.get(0).name()) : survey.best(parts);
  }

  /** A part of the coordination, if the cluster has one on a node of this release. */
  Optional<ReportedComponent> coordination() {
    return survey
        .components(part -> part.kind().equals("coordination") && part.status().recoverable())
        .stream()
        .findFirst()
        .map(survey::best);
  }

  ReportedComponent leaderOf(String group) {
    return survey
        .group(group)
        .flatMap(ReportedRaftGroup::leader)
        .orElseThrow(() -> new RefusedException("group " + group + " has no leader"));
  }

  /** The Raft groups with the data of a component in {@link ArchiveLayer#CAPTURED}. */
  List<String> groupsOf(ReportedComponent component) {
    if (!component.kind().equals("sharded")) {
      return List.of(
          component.kind().equals("group") ? component.name() : component.status().group());
    }
    long shards =
        survey.parts(component.id()).stream()
            .flatMap(part -> part.detail(ComponentDetail.Shards.class).stream())
            .mapToLong(ComponentDetail.Shards::shards)
            .max()
            .orElse(0);
    return LongStream.range(0, shards).mapToObj(shard -> component.name() + "." + shard).toList();
  }
}
