package io.quorate.consensus.catalog;

import io.quorate.core.NodeId;
import io.quorate.core.catalog.Catalog;
import io.quorate.core.catalog.ComponentId;
import io.quorate.core.catalog.Phase;
import io.quorate.core.future.FutureCombinators;
import java.util.List;
import java.util.Optional;
import java.util.SortedMap;
import java.util.SortedSet;
import java.util.concurrent.CompletableFuture;
import java.util.function.Supplier;

/**
 * Creates the entries of components that releases without a catalog have opened, after their
 * cluster was stopped and started with this release. It never deletes a file. Thread-safe.
 */
record CatalogImport(
    CatalogStore store, ComponentFiles files, Supplier<SortedSet<NodeId>> members) {
  /** Imports the records below {@code begun/}. */
  CompletableFuture<Void> fromRecords() {
    return store
        .begun()
        .thenCombine(store.entries(), CatalogImport::unknown)
        .thenCompose(ids ->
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

  /** Completes an imported entry with the directories that it has on this node. */
  CompletableFuture<?> findDirectories(ComponentId id) {
    return files
        .directoriesOf(id)
        .thenCompose(found ->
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
        .thenCompose(ids ->
            FutureCombinators.each(
                ids,
                id ->
                    store.update(
                        id,
                        (stored, begun) ->
                            stored.or(() ->
                                Optional.of(
                                    CatalogTransitions.imported(stored, id, members.get()))))));
  }

  private static boolean isOrphan(ComponentId id, SortedMap<ComponentId, Catalog.Entry> entries) {
    return entries.entrySet().stream()
        .filter(each -> each.getKey().kind().equals(id.kind()))
        .map(each -> each.getValue().spec().directories())
        .noneMatch(known -> known.isEmpty() || known.contains(id.name() + "/cells"));
  }
}
