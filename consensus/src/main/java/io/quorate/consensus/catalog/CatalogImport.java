package io.quorate.consensus.catalog;

import io.quorate.core.NodeId;
import io.quorate.core.callback.FutureCombinators;
import io.quorate.core.catalog.Catalog;
import io.quorate.core.catalog.ComponentId;
import io.quorate.core.catalog.Phase;
import io.quorate.core.status.ClusterSurvey;
import java.util.List;
import java.util.Optional;
import java.util.SortedMap;
import java.util.SortedSet;
import java.util.concurrent.CompletableFuture;
import java.util.function.Supplier;

/**
 * Creates the entries of components that releases without a catalog have opened. It never deletes a
 * file. Thread-safe.
 */
record CatalogImport(
    CatalogStore store,
    NodeObserver observer,
    ComponentFiles files,
    Supplier<SortedSet<NodeId>> members) {
  /**
   * Imports the records below {@code begun/}, and the reports of members that are not upgraded.
   * Completes with whether there are such members.
   */
  CompletableFuture<Boolean> fromCluster() {
    return store
        .unenrolled(members.get())
        .thenCompose(
            older ->
                fromRecords()
                    .thenCompose(done -> observer.survey(older))
                    .thenCompose(this::fromReports)
                    .thenApply(done -> !older.isEmpty()));
  }

  CompletableFuture<Void> fromRecords() {
    return store
        .begun()
        .thenCombine(store.entries(), CatalogImport::unknown)
        .thenCompose(
            ids ->
                FutureCombinators.each(
                    ids,
                    id ->
                        store.update(
                            id,
                            (stored, begun) ->
                                begun
                                    ? Optional.of(
                                        CatalogTransitions.imported(stored, id, members.get()))
                                    : stored)));
  }

  private static List<ComponentId> unknown(
      List<ComponentId> begun, SortedMap<ComponentId, Catalog.Entry> entries) {
    return begun.stream()
        .filter(id -> !entries.containsKey(id) || entries.get(id).phase() != Phase.ACTIVE)
        .toList();
  }

  /** A component belongs to the cluster if it has an entry, or follows the list. */
  private CompletableFuture<Void> fromReports(ClusterSurvey survey) {
    return store
        .list()
        .thenCombine(
            store.entries(),
            (list, entries) ->
                survey.components(
                    part ->
                        entries.containsKey(part.id())
                            || list.followed().components().contains(part.title())))
        .thenCompose(
            components ->
                FutureCombinators.each(
                    components,
                    parts -> {
                      ComponentId id = parts.get(0).id();
                      List<NodeId> openers =
                          parts.stream().map(part -> NodeId.of(part.node())).toList();
                      return store.update(
                          id,
                          (stored, begun) ->
                              Optional.of(
                                      CatalogTransitions.held(
                                          stored.orElseGet(
                                              () ->
                                                  CatalogTransitions.imported(
                                                      stored, id, members.get())),
                                          openers))
                                  .filter(entry -> !entry.phase().isDropped()));
                    }));
  }

  /** Completes an imported entry with the directories that it has on this node. */
  CompletableFuture<?> findDirectories(ComponentId id) {
    return files
        .directoriesOf(id)
        .thenCompose(
            found ->
                store.change(
                    id,
                    entry ->
                        entry.phase().isDropped() || !entry.spec().directories().isEmpty()
                            ? entry
                            : new Catalog.Entry(
                                entry.generation(),
                                entry.spec().withDirectories(found.toArray(String[]::new)),
                                entry.phase(),
                                entry.holders())));
  }

  /** Imports the quorum stores on this node's disk that cannot belong to any entry. */
  CompletableFuture<Void> fromDirectories() {
    return files
        .quorumStores()
        .thenCombine(
            store.entries(),
            (found, entries) -> found.stream().filter(id -> isOrphan(id, entries)).toList())
        .thenCompose(
            ids ->
                FutureCombinators.each(
                    ids,
                    id ->
                        store.update(
                            id,
                            (stored, begun) ->
                                stored.or(
                                    () ->
                                        Optional.of(
                                            CatalogTransitions.imported(
                                                stored, id, members.get()))))));
  }

  private static boolean isOrphan(ComponentId id, SortedMap<ComponentId, Catalog.Entry> entries) {
    return entries.entrySet().stream()
        .filter(each -> each.getKey().kind().equals(id.kind()))
        .map(each -> each.getValue().spec().directories())
        .noneMatch(known -> known.isEmpty() || known.contains(id.name() + "/cells"));
  }
}
