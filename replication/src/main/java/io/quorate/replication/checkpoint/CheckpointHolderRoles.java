package io.quorate.replication.checkpoint;

import io.quorate.core.Environment;
import io.quorate.core.NodeId;
import io.quorate.core.RefusedException;
import io.quorate.core.catalog.ComponentId;
import io.quorate.core.cluster.ClusterNode;
import io.quorate.core.future.FailureInspector;
import io.quorate.core.maintenance.CatalogAccess;
import io.quorate.core.maintenance.StoreClaims;
import java.util.Collection;
import java.util.Comparator;
import java.util.List;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;

/**
 * Distinguishes the holders of a checkpoint store from its standbys. A standby maintains the store
 * without files, and only answers its peers. It becomes a holder when it succeeds one, when a peer
 * needs it for a copy, or when it has room for a third copy. Thread-safe.
 */
final class CheckpointHolderRoles {
  private final NodeId self;
  private final ComponentId id;

  /** Empty for a store with fixed peers, which are all holders. */
  private final Optional<ClusterNode> cluster;

  private final Optional<CatalogAccess> catalog;

  /** Empty unless the node has opened the store by itself. */
  private final OptionalLong generation;

  private final boolean isSpare;

  /** True once the catalog has confirmed this node, which its local copy may not show yet. */
  private volatile boolean confirmed;

  private volatile boolean isClosing;

  /** Call this on the thread that opens the store. */
  CheckpointHolderRoles(
      Environment environment,
      ComponentId id,
      Optional<ClusterNode> cluster,
      CheckpointFiles files) {
    StoreClaims claims = StoreClaims.of(environment);
    this.self = environment.self();
    this.id = id;
    this.cluster = cluster;
    this.catalog = cluster.flatMap(any -> claims.catalog());
    this.generation = claims.openingForMaintenance(id);
    this.isSpare = generation.isPresent() && files.areSpare();
  }

  /** Empty for a store with fixed peers. */
  Optional<ClusterNode> cluster() {
    return cluster;
  }

  /** Returns false until this node has read the catalog entry. All peers count as holders then. */
  boolean areKnown() {
    return catalog.isEmpty() || !catalog.get().knownHolders(id).isEmpty();
  }

  /** Returns whether no application has ever opened the store on this node's disk. */
  boolean isSpare() {
    return isSpare;
  }

  /** Notes that this node hands off its checkpoints, and so takes none from other trainers. */
  void beginClosing() {
    isClosing = true;
  }

  boolean isClosing() {
    return isClosing;
  }

  boolean isStandby(NodeId node) {
    if (catalog.isEmpty()) {
      return false;
    }
    Set<NodeId> holders = catalog.get().knownHolders(id);
    return !holders.contains(node)
        && (node.equals(self) ? generation.isPresent() && !confirmed : !holders.isEmpty());
  }

  List<NodeId> holdersAmong(Collection<NodeId> nodes) {
    return nodes.stream().filter(node -> !isStandby(node)).toList();
  }

  /** The other holders that the catalog names, including leaving and removed nodes. */
  List<NodeId> otherHolders() {
    return catalog.stream()
        .flatMap(known -> known.knownHolders(id).stream())
        .filter(node -> !node.equals(self))
        .sorted()
        .toList();
  }

  List<NodeId> holdersFirst(Collection<NodeId> nodes) {
    return nodes.stream().sorted(Comparator.comparing(this::isStandby)).toList();
  }

  /** Learns whether this node has just become a successor. Completes on any thread. */
  CompletableFuture<Void> refresh() {
    return !isStandby(self)
        ? CompletableFuture.allOf()
        : catalog
            .orElseThrow()
            .holders(id)
            .thenAccept(holders -> {
              if (holders.contains(self)) {
                confirmed = true;
              }
            });
  }

  /** Makes this standby a holder, unless {@code maxHolders} of the {@code members} are holders. */
  CompletableFuture<Boolean> joinHolders(int maxHolders, List<NodeId> members) {
    return catalog
        .orElseThrow()
        .hold(
            id,
            generation.orElseThrow(),
            holders -> members.stream().filter(holders::contains).count() < maxHolders)
        .thenApply(held -> {
          if (held) {
            confirmed = true;
          }
          return held;
        });
  }

  /** Completes on {@code loop} once this node may have files of the store. */
  CompletableFuture<Void> becomeHolder(Executor loop) {
    return !isStandby(self)
        ? CompletableFuture.allOf()
        : catalog
            .orElseThrow()
            .hold(id, generation.orElseThrow())
            .handleAsync(
                (held, failure) -> {
                  if (failure != null || !held) {
                    throw new RefusedException(
                        self
                            + " cannot hold "
                            + id
                            + ": "
                            + (failure == null
                                ? "it was dropped"
                                : FailureInspector.reason(failure)),
                        failure);
                  }
                  confirmed = true;
                  return null;
                },
                loop);
  }
}
