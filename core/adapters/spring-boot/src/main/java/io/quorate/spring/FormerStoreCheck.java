package io.quorate.spring;

import io.quorate.consensus.cluster.Cluster;
import io.quorate.consensus.raft.node.MachineKindMarker;
import io.quorate.core.catalog.Catalog;
import io.quorate.core.catalog.ComponentId;
import io.quorate.core.catalog.Spec;
import io.quorate.core.codec.Codec;
import io.quorate.core.maintenance.StoreOpeningCheck;
import io.quorate.replication.cluster.SharedOptions;
import io.quorate.replication.cluster.StoreHost;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.TimeUnit;

/**
 * Refuses the usual way to open a store that {@code QuorateStores} of 0.3.0 or earlier has created
 * in another form, and states the lines that open it.
 *
 * <ul>
 *   <li>A strong store is a Raft group of its own, so {@link Cluster#store} would be empty.
 *   <li>A quorum store has its placement in another value, so old and new nodes would move its keys
 *       independently.
 *   <li>The only quorum or eventual store of an application has no name, so old and new nodes would
 *       not meet.
 * </ul>
 */
final class FormerStoreCheck implements StoreOpeningCheck {
  /** The group with the placements in the oldest clusters. */
  private static final String PLACEMENTS = "quorate-placements";

  private static final long CATALOG_SECONDS = 10;
  private static final CompletableFuture<Optional<String>> NONE =
      CompletableFuture.completedFuture(Optional.empty());

  private final Cluster cluster;

  /** The groups that had files on this node at its start, unless they are known to be dropped. */
  private final Set<String> storedGroups = ConcurrentHashMap.newKeySet();

  /** The groups whose files on this node belong to another state machine than a store. */
  private final Set<String> otherGroups = ConcurrentHashMap.newKeySet();

  /** Waits for the local disk. */
  FormerStoreCheck(Cluster cluster) {
    this.cluster = cluster;
    for (String group : cluster.raft().stored().join()) {
      Optional<String> kind =
          MachineKindMarker.recordedKind(cluster.environment().storage(), group);
      (kind.orElse("store").equals("store") ? storedGroups : otherGroups).add(group);
    }
  }

  @Override
  public void requireStrong(String name) {
    if (storedGroups.contains(name)) {
      // A node that was down during a drop still has the files. Without proof, they count.
      boolean dropped =
          group(name)
              .thenApply(entry -> entry.filter(its -> its.phase().isDropped()).isPresent())
              .orTimeout(CATALOG_SECONDS, TimeUnit.SECONDS)
              .exceptionally(unknown -> false)
              .join();
      if (!dropped) {
        throw new IllegalStateException(strongRefusal(name));
      }
      storedGroups.remove(name);
    }
  }

  @Override
  public CompletableFuture<Optional<String>> refusalOfStrong(String name) {
    if (otherGroups.contains(name)) {
      return NONE;
    }
    return group(name)
        .thenApply(
            entry -> entry.filter(its -> !its.phase().isDropped()).map(its -> strongRefusal(name)));
  }

  private CompletableFuture<Optional<Catalog.Entry>> group(String name) {
    ComponentId id = new ComponentId("group", name);
    return cluster.catalog().thenApply(all -> Optional.ofNullable(all.entries().get(id)));
  }

  private static String strongRefusal(String name) {
    return """
    cluster.store("%1$s", ...) would not have the keys of the Raft group %1$s, which \
    QuorateStores.strong or the application has created. Open that store with
      var store = ConsistentStore.open(cluster.raft(), "%1$s", List.of(), keys, values);
      cluster.follow(store.node());
    If you no longer need its keys, drop group/%1$s\
    """
        .formatted(name);
  }

  @Override
  public CompletableFuture<Optional<String>> refusalOf(ComponentId id, Spec spec) {
    boolean quorum = id.kind().equals("quorum");
    if (!(quorum || id.kind().equals("eventual")) || spec.directories().isEmpty()) {
      return NONE;
    }
    String directory = spec.directories().get(0);
    String name =
        spec.values().contains(StoreHost.valueName(id.kind(), "", "options")) ? "" : id.name();
    return lastOpening(id, directory)
        .thenCompose(last -> {
          if (last.isEmpty()) {
            return NONE;
          }
          boolean renamed = !last.get().name().equals(name);
          if (!quorum) {
            return CompletableFuture.completedFuture(
                Optional.of(eventualRefusal(id, directory))
                    .filter(any -> renamed && last.get().name().isEmpty()));
          }
          boolean usesClusterPlacement =
              spec.values().stream().anyMatch(value -> value.startsWith("quorum-placement"));
          return last.get().hasOwnRegister() && (renamed || usesClusterPlacement)
              ? placementLines(directory)
                  .thenApply(
                      found -> found.map(its -> quorumRefusal(id, last.get(), directory, its)))
              : NONE;
        });
  }

  private record Opening(String name, boolean hasOwnRegister) {}

  /** A store that has got a name keeps its former options, so those under the name come first. */
  private CompletableFuture<Optional<Opening>> lastOpening(ComponentId id, String directory) {
    return opening(id.kind(), id.name(), directory)
        .thenCombine(
            opening(id.kind(), "", directory), (named, unnamed) -> named.or(() -> unnamed));
  }

  private CompletableFuture<Optional<Opening>> opening(String kind, String name, String directory) {
    // A store without a name is known by its directory, which need not be a valid name.
    if (!name.matches("([A-Za-z0-9][\\w.-]{0,39})?")) {
      return CompletableFuture.completedFuture(Optional.empty());
    }
    return cluster
        .agreed(StoreHost.valueName(kind, name, "options"))
        .read()
        .thenApply(found ->
            found
                .map(its -> SharedOptions.decode(its.value()))
                .filter(options -> options.directory().equals(directory))
                .map(options -> new Opening(name, options.get("ownRegister", 0) == 1)));
  }

  /** The lines that declare the former value {@code placement}; empty if there is none. */
  private CompletableFuture<Optional<String>> placementLines(String directory) {
    String inGroup =
        """
          var placements = ConsistentStore.open(cluster.raft(), "%s", List.of(), Codec.STRING, \
        Codec.BYTES); // once for all stores
          cluster.follow(placements.node());
          var placement = placements.item("%s");
        """
            .formatted(PLACEMENTS, directory);
    String inCoordination =
        """
          var placement = cluster.coordination().all().item(Codec.STRING.encode("placement/%s"));
        """
            .formatted(directory);
    return has("first/" + PLACEMENTS)
        .thenCombine(
            has("placement/" + directory),
            (group, value) ->
                group || storedGroups.contains(PLACEMENTS)
                    ? Optional.of(inGroup)
                    : Optional.of(inCoordination).filter(any -> value));
  }

  private CompletableFuture<Boolean> has(String key) {
    return cluster
        .coordination()
        .all()
        .get(Codec.STRING.encode(key))
        .thenApply(Optional::isPresent);
  }

  private static String quorumRefusal(
      ComponentId id, Opening last, String directory, String placementLines) {
    return """
    the quorum store %s comes from QuorateStores, and has its placement in another value. \
    Open it with its former options, or with
    %s  QuorumStore.open(cluster, "%s", keys, values, QuorumOptions.in("%s"), \
    PlacementRegister.on(placement));\
    """
        .formatted(id.name(), placementLines, last.name(), directory.replaceFirst("/cells$", ""));
  }

  private static String eventualRefusal(ComponentId id, String directory) {
    return """
    the eventual store %s has no name on the other nodes, as the only one of QuorateStores. \
    Open it with its former options, or with
      EventualStore.open(cluster, "", keys, values, EventualOptions.in("%s"));\
    """
        .formatted(id.name(), directory);
  }
}
