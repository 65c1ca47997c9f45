package io.quorate.consensus.catalog;

import io.quorate.consensus.raft.Raft;
import io.quorate.core.Environment;
import io.quorate.core.catalog.Catalog;
import io.quorate.core.catalog.ComponentId;
import io.quorate.core.catalog.Spec;
import io.quorate.core.future.FutureCombinators;
import io.quorate.core.lifecycle.Scope;
import io.quorate.core.storage.Storage;
import io.quorate.core.storage.StorageException;
import java.util.List;
import java.util.SortedMap;
import java.util.concurrent.CompletableFuture;
import java.util.function.Function;
import java.util.regex.Pattern;

/** Finds and deletes the files of catalog entries on this node. Thread-safe. */
record ComponentFiles(Raft raft, Scope scope) {
  private <T> CompletableFuture<T> onDisk(Function<Storage, T> work) {
    Environment environment = raft.environment();
    return scope.blocking(
        environment.blockingExecutor("catalog"), () -> work.apply(environment.storage()));
  }

  /** The directories and values of {@code id} that no other entry uses. */
  static Spec exclusive(ComponentId id, SortedMap<ComponentId, Catalog.Entry> entries) {
    Spec spec = entries.get(id).spec();
    List<Spec> others = others(id, entries);
    return new Spec(
        spec.data(),
        spec.format(),
        spec.directories().stream()
            .filter(path -> others.stream().noneMatch(other -> other.directories().contains(path)))
            .toList(),
        spec.values().stream()
            .filter(name -> others.stream().noneMatch(other -> other.values().contains(name)))
            .toList());
  }

  private static List<Spec> others(ComponentId id, SortedMap<ComponentId, Catalog.Entry> entries) {
    return entries.entrySet().stream()
        .filter(each -> !each.getKey().equals(id) && !each.getValue().phase().isDropped())
        .map(each -> each.getValue().spec())
        .toList();
  }

  /**
   * Deletes the Raft groups and the directories of a closed component, except the files of other
   * entries.
   */
  CompletableFuture<Void> delete(ComponentId id, SortedMap<ComponentId, Catalog.Entry> entries) {
    List<String> kept =
        others(id, entries).stream().flatMap(spec -> spec.directories().stream()).toList();
    return raft.stored()
        .thenCompose(groups ->
            FutureCombinators.each(
                groups.stream().filter(group -> owns(id, group, entries)).toList(), raft::delete))
        .thenCompose(done ->
            FutureCombinators.each(
                entries.get(id).spec().directories(),
                directory -> onDisk(storage -> deleteDurably(storage, directory, kept))));
  }

  private static boolean owns(
      ComponentId id, String group, SortedMap<ComponentId, Catalog.Entry> entries) {
    ComponentId own = new ComponentId("group", group);
    return id.equals(own)
        || id.kind().equals("sharded")
            && !entries.containsKey(own)
            && group.matches(Pattern.quote(id.name()) + "\\.\\d+");
  }

  private static Void deleteDurably(Storage storage, String directory, List<String> kept) {
    String parent = directory.substring(0, Math.max(0, directory.lastIndexOf('/')));
    if (storage.exists(directory)) {
      deleteTree(storage, directory, kept);
      storage.syncDirectory(parent);
    }
    return null;
  }

  private static void deleteTree(Storage storage, String path, List<String> kept) {
    if (kept.contains(path)) {
      return;
    }
    List<String> names = namesIn(storage, path);
    names.forEach(name -> deleteTree(storage, path + "/" + name, kept));
    if (!names.isEmpty()) {
      storage.syncDirectory(path);
    }
    if (namesIn(storage, path).isEmpty()) {
      storage.delete(path);
    }
  }

  /** The default directories of {@code id}, if this node has them. */
  CompletableFuture<List<String>> directoriesOf(ComponentId id) {
    return raft.options().durable()
        ? onDisk(storage -> LegacyComponentLayout.directoriesOf(id, storage))
        : CompletableFuture.completedFuture(List.of());
  }

  /**
   * The quorum stores with an agreed placement in default directories. Files of other kinds do not
   * show that they belong to a cluster.
   */
  CompletableFuture<List<ComponentId>> quorumStores() {
    return !raft.options().durable()
        ? CompletableFuture.completedFuture(List.of())
        : onDisk(storage ->
            storage.list("").stream()
                .map(name -> new ComponentId("quorum", name))
                .filter(id -> !LegacyComponentLayout.directoriesOf(id, storage).isEmpty())
                .toList());
  }

  /**
   * The names in a directory; none for a file. An unreadable directory looks the same, but then
   * fails to be deleted.
   */
  static List<String> namesIn(Storage storage, String path) {
    try {
      return storage.list(path);
    } catch (StorageException noDirectory) {
      return List.of();
    }
  }
}
