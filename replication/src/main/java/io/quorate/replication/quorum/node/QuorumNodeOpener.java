package io.quorate.replication.quorum.node;

import io.quorate.core.Environment;
import io.quorate.core.EventLoop;
import io.quorate.core.NodeId;
import io.quorate.core.RefusedException;
import io.quorate.core.argument.Text;
import io.quorate.core.future.FailureInspector;
import io.quorate.core.future.FutureCombinators;
import io.quorate.core.lifecycle.Scope;
import io.quorate.core.lifecycle.StepRetryRule;
import io.quorate.core.storage.StorageException;
import io.quorate.replication.local.LocalOptions;
import io.quorate.replication.local.store.LocalStore;
import io.quorate.replication.quorum.Placement;
import io.quorate.replication.quorum.PlacementRegister;
import io.quorate.replication.quorum.PlacementState;
import io.quorate.replication.quorum.QuorumOptions;
import io.quorate.replication.quorum.core.PlacementTopology;
import io.quorate.replication.replica.CellTable;
import io.quorate.replication.replica.Identity;
import io.quorate.replication.replica.ReplicaFileOpener;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.function.Supplier;

/** Opens one node, step by step: the placement, the disk, the identity, the table, the hints. */
final class QuorumNodeOpener {
  private static final long RETRY_NANOS = 200_000_000L;

  /** The failure for a register without a placement. */
  static final String NOT_FORMED =
      "no cluster has been formed: call PlacementRegister.form with the first placement, once";

  private static final long TIMEOUT_NANOS = 60_000_000_000L;

  private final Environment environment;
  private final QuorumOptions options;
  private final EventLoop loop;
  private final PlacementFile file;
  private final Executor disk;
  private final Scope scope;
  private final String directory;
  private boolean formsInCluster;

  /** The generation on the disk, or that of the catalog for a new disk. */
  private long generation = 1;

  QuorumNodeOpener(Environment environment, QuorumOptions options) {
    this.environment = environment;
    this.options = options;
    this.loop = environment.eventLoop("quorum");
    this.scope = new Scope(loop, environment.clock(), "the store");
    this.directory = options.local().directory();
    this.file = new PlacementFile(environment.storage(), directory);
    this.disk = environment.blockingExecutor(Text.nameOfPath(directory) + "-placement");
  }

  /** Opens a node with a fixed placement. */
  CompletableFuture<QuorumNode> fixed(Placement placement) {
    return kept()
        .thenCompose(kept -> {
          if (kept.isPresent()) {
            throw new StorageException(
                directory
                    + " belongs to a store with a changeable placement, at epoch "
                    + kept.get().epoch()
                    + ": it cannot be opened with a fixed placement");
          }
          return opened(PlacementTopology.of(placement), false, Optional.empty());
        });
  }

  /** Opens a node that follows the placement in a register. */
  CompletableFuture<QuorumNode> following(PlacementRegister users) {
    PlacementRegister register = new GuardedPlacementRegister(environment, loop, users);
    return kept().thenCompose(kept -> following(register, kept, () -> agreed(register)));
  }

  /**
   * Opens a node of a store in a cluster, and forms the store if it is new. A node that has a
   * placement on its disk does not wait for the cluster.
   */
  CompletableFuture<QuorumNode> forming(PlacementBootstrap forming) {
    formsInCluster = true;
    PlacementRegister register =
        forming.confirming(new GuardedPlacementRegister(environment, loop, forming.register()));
    Supplier<CompletableFuture<PlacementState>> first =
        () ->
            scope
                .blocking(disk, () -> environment.storage().exists(directory))
                .thenCompose(forming::form)
                .thenApply(state -> {
                  generation = forming.generation();
                  return state;
                });
    return kept()
        .thenCompose(kept -> {
          kept.ifPresent(state -> forming.restore(state, generation));
          return following(register, kept, first);
        });
  }

  private CompletableFuture<QuorumNode> following(
      PlacementRegister register,
      Optional<PlacementState> kept,
      Supplier<CompletableFuture<PlacementState>> first) {
    return kept.map(CompletableFuture::completedFuture)
        .orElseGet(first)
        .thenCompose(
            state -> opened(new PlacementTopology(state), kept.isEmpty(), Optional.of(register)));
  }

  /** Opens the cells, then the hints; closes everything again after a failure. */
  private CompletableFuture<QuorumNode> opened(
      PlacementTopology topology, boolean isNew, Optional<PlacementRegister> register) {
    return ReplicaFileOpener.open(
        environment,
        loop,
        options.local(),
        options.maxDrift(),
        topology,
        (identity, cells) ->
            (isNew ? begin(cells, topology) : CompletableFuture.<Void>completedFuture(null))
                .thenCompose(begun -> PersistentZoneMap.read(environment, scope, directory))
                .thenCompose(zones -> withHints(cells, identity, zones, register)));
  }

  /**
   * Resets a disk that uses an agreed placement for the first time: its earlier contents do not
   * count.
   */
  private CompletableFuture<Void> begin(CellTable cells, PlacementTopology topology) {
    if (formsInCluster && topology.state().epoch() == 1 && cells.strayCount() > 0) {
      throw new StorageException(
          directory
              + " was written with another placement than the default ring on the cluster's nodes:"
              + " pass a PlacementRegister that was formed with that placement");
    }
    return cells
        .prepare(topology, loop)
        .thenRun(cells::adopt)
        .thenCompose(v ->
            scope.<Void>blocking(
                disk,
                () -> {
                  file.write(topology.state(), generation);
                  return null;
                }));
  }

  private CompletableFuture<QuorumNode> withHints(
      CellTable cells,
      Identity identity,
      Map<NodeId, String> zones,
      Optional<PlacementRegister> register) {
    LocalOptions local = options.local();
    LocalOptions hints =
        LocalOptions.in(local.directory() + "-hints")
            .withSegmentBytes(Math.min(local.segmentBytes(), 4 << 20))
            .withCacheBytes(1 << 20)
            .withDurability(LocalOptions.Durability.WRITTEN);
    return LocalStore.open(environment, loop, hints)
        .thenCompose(store -> {
          CompletableFuture<QuorumNode> node = new CompletableFuture<>();
          FutureCombinators.complete(
              node,
              () ->
                  new QuorumNode(
                      environment,
                      loop,
                      options,
                      generation,
                      identity,
                      cells,
                      new HintLog(store, options.limits().maxHints(), cells.store()::isWritable),
                      zones,
                      register));
          return FutureCombinators.endingOnFailure(node, store::shutdown);
        });
  }

  private CompletableFuture<Optional<PlacementState>> kept() {
    return scope
        .blocking(disk, file::read)
        .thenApply(kept -> {
          kept.ifPresent(found -> generation = found.generation());
          return kept.map(PlacementFile.Kept::state);
        });
  }

  /** Waits up to a minute for a placement. */
  private CompletableFuture<PlacementState> agreed(PlacementRegister register) {
    return scope.repeat(
        () -> register.read().handle(QuorumNodeOpener::required),
        StepRetryRule.pausing(RETRY_NANOS, RETRY_NANOS).within(TIMEOUT_NANOS));
  }

  private static PlacementState required(Optional<PlacementState> state, Throwable failure) {
    if (failure == null && state.isPresent()) {
      return state.get();
    }
    String reason =
        failure == null
            ? NOT_FORMED
            : "it cannot be read: " + FailureInspector.cause(failure).getMessage();
    throw new RefusedException("no placement found within a minute: " + reason, failure);
  }
}
