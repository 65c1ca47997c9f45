package io.quorate.replication.quorum.node;

import io.quorate.core.AgreedValue;
import io.quorate.core.RefusedException;
import io.quorate.core.cluster.ClusterNode;
import io.quorate.core.cluster.ListedNode;
import io.quorate.core.lifecycle.Scope;
import io.quorate.core.lifecycle.StepRetryRule;
import io.quorate.core.maintenance.CatalogAccess;
import io.quorate.replication.cluster.BackgroundFailureLogger;
import io.quorate.replication.cluster.StoreHost;
import io.quorate.replication.cluster.StoreNodeListCodec;
import io.quorate.replication.quorum.Placement;
import io.quorate.replication.quorum.PlacementRegister;
import io.quorate.replication.quorum.PlacementState;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.function.Consumer;
import java.util.function.Supplier;

/** Bootstraps the first placement of a store from the membership of its cluster. */
final class PlacementBootstrap {
  private static final StepRetryRule INSISTING = StepRetryRule.pausing(50_000_000L, 1_000_000_000L);

  /** The time that the nodes of a new cluster have to enter their zones into the list. */
  private static final long DESCRIBING_NANOS = 10_000_000_000L;

  private static final long ABSENCE_NANOS = 2_000_000_000L;

  private final ClusterNode cluster;
  private final StoreHost host;
  private final Scope scope;
  private final PlacementRegister register;

  /** The value behind {@link #register}; empty if the application has provided the register. */
  private final Optional<AgreedValue<byte[]>> value;

  /** Creates the forming of a store; it ends when the store closes. */
  PlacementBootstrap(ClusterNode cluster, StoreHost host, Optional<PlacementRegister> own) {
    this.cluster = cluster;
    this.host = host;
    this.scope = host.scope();
    this.value =
        own.isPresent()
            ? Optional.empty()
            : Optional.of(cluster.agreed(host.valueName("placement")));
    this.register = own.orElseGet(() -> PlacementRegister.on(value.orElseThrow()));
  }

  PlacementRegister register() {
    return register;
  }

  /** The generation of the store; known once {@link #form} has completed. */
  long generation() {
    return host.generation();
  }

  /** Returns {@code source} with notifications that a read has confirmed. */
  PlacementRegister confirming(PlacementRegister source) {
    return new PlacementRegister() {
      @Override
      public CompletableFuture<Optional<PlacementState>> read() {
        return source.read();
      }

      @Override
      public CompletableFuture<Boolean> compareAndSet(PlacementState next) {
        return source.compareAndSet(next);
      }

      @Override
      public Watch watch(Consumer<PlacementState> listener) {
        return source.watch(unconfirmed -> confirm(source, listener));
      }
    };
  }

  /**
   * Passes the present placement to {@code listener}. A node that replays its log is also notified
   * of the placements of a dropped store with the same name, whose epochs may be higher.
   */
  private void confirm(PlacementRegister source, Consumer<PlacementState> listener) {
    BackgroundFailureLogger.watch(
        scope,
        "read the placement",
        scope.repeat(source::read, INSISTING).thenAccept(found -> found.ifPresent(listener)));
  }

  /**
   * Completes with the agreed placement, however long that takes.
   *
   * @param hasFiles whether the store ran with a fixed placement before, which has no zones
   */
  CompletableFuture<PlacementState> form(boolean hasFiles) {
    // The list answers only once the catalog names this node as a holder of the store.
    return host.awaitCluster(
        scope.repeat(
            () -> cluster.listedNodes().thenCompose(nodes -> form(nodes, hasFiles)), INSISTING));
  }

  private CompletableFuture<PlacementState> form(List<ListedNode> nodes, boolean hasFiles) {
    return register
        .read()
        .thenCompose(found ->
            found
                .map(CompletableFuture::completedFuture)
                .orElseGet(() ->
                    withZones(nodes).thenCompose(all -> register.form(first(all, hasFiles)))));
  }

  private static Placement first(List<ListedNode> nodes, boolean hasFiles) {
    Placement ring = QuorumReconfigurer.ring(StoreNodeListCodec.idsOf(nodes));
    return hasFiles ? ring : ZonePlacementMonitor.inZones(ring, StoreNodeListCodec.zonesOf(nodes));
  }

  /** Reads the list again while it lacks zones, for a limited time. */
  private CompletableFuture<List<ListedNode>> withZones(List<ListedNode> nodes) {
    if (!lacksZones(nodes)) {
      return CompletableFuture.completedFuture(nodes);
    }
    long deadlineNanos = scope.nowNanos() + DESCRIBING_NANOS;
    return scope.repeat(
        () -> cluster.listedNodes().thenApply(now -> described(now, deadlineNanos)), INSISTING);
  }

  private boolean lacksZones(List<ListedNode> nodes) {
    return cluster.environment().zone().isPresent()
        && nodes.stream().anyMatch(node -> node.address().isEmpty() && node.zone().isEmpty());
  }

  private List<ListedNode> described(List<ListedNode> nodes, long deadlineNanos) {
    if (lacksZones(nodes) && scope.nowNanos() - deadlineNanos < 0) {
      throw new RefusedException("the list lacks the zones of some nodes");
    }
    return nodes;
  }

  /**
   * Agrees on the placement of this node's disk if the cluster has none: the store had another
   * register before, or the cluster was restored. The placement of a dropped store must not return.
   */
  void restore(PlacementState kept, long keptGeneration) {
    byte[] bytes = PlacementState.CODEC.encode(kept);
    if (value.isPresent()) {
      BackgroundFailureLogger.watch(
          scope,
          "agree on the placement",
          scope.repeat(
              () ->
                  cluster
                      .listedNodes()
                      .thenCompose(declared ->
                          scope.isClosed() || keptGeneration < generation()
                              ? CompletableFuture.completedFuture(false)
                              : value.get().compareAndSet(0, bytes)),
              INSISTING));
    }
  }

  /**
   * Lets a new store begin without unreachable nodes that have never opened it. Asks the catalog
   * until this node's replica serves.
   *
   * @param node empty while the store is opening
   */
  void excuseAbsent(Supplier<Optional<QuorumNode>> node) {
    scope.later(
        ABSENCE_NANOS,
        () -> {
          if (node.get().isEmpty()) {
            excuseAbsent(node);
          } else if (!node.get().get().servesItsKeys()) {
            // The next round repeats a read that fails.
            scope.then(
                CatalogAccess.of(cluster).holders(host.id()),
                (holders, failure) -> {
                  QuorumNode own = node.get().orElseThrow();
                  if (failure == null && !scope.isClosed() && own.topology().epoch() == 1) {
                    own.repair().openedOnlyBy(holders);
                  }
                  excuseAbsent(node);
                });
          }
        });
  }
}
