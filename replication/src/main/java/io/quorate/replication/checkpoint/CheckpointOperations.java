package io.quorate.replication.checkpoint;

import io.quorate.core.Environment;
import io.quorate.core.EventLoop;
import io.quorate.core.NodeId;
import io.quorate.core.RefusedException;
import io.quorate.core.admin.Operable;
import io.quorate.core.admin.Recoverable;
import io.quorate.core.admin.Report;
import io.quorate.core.admin.checks.WriteHandoff;
import io.quorate.core.catalog.Spec;
import io.quorate.core.cluster.Handoff;
import io.quorate.core.cluster.ListedNode;
import io.quorate.core.cluster.Reconfiguration;
import io.quorate.core.lifecycle.Scope;
import io.quorate.core.lifecycle.StepRetryRule;
import io.quorate.replication.cluster.DecommissionProtocol;
import io.quorate.replication.cluster.StoreHost;
import io.quorate.replication.cluster.StoreNodeListCodec;
import io.quorate.replication.cluster.StoreOpeningGate;
import java.io.InputStream;
import java.io.OutputStream;
import java.util.List;
import java.util.Optional;
import java.util.SortedSet;
import java.util.concurrent.CompletableFuture;
import java.util.stream.Stream;

/**
 * A checkpoint store as operators and its cluster see it: its report, its backup, and its part in a
 * change of nodes. The methods of the interfaces may be called by any thread; the state belongs to
 * the event loop.
 */
final class CheckpointOperations implements Operable.Movable, WriteHandoff {
  private static final StepRetryRule INSISTING =
      StepRetryRule.pausing(200_000_000L, 5_000_000_000L);

  private final NodeId self;
  private final Scope scope;
  private final ReplicatedCheckpointStore store;
  private final Copies copies;
  private final CheckpointFiles files;
  private final StoreHost host;

  /** Opens once the nodes that keep copies are known. */
  private final StoreOpeningGate gate;

  /** Empty for a store without peers. */
  private final Optional<DecommissionProtocol> handOver;

  /** The list of the cluster; empty before the first one, and for a store with fixed peers. */
  private List<NodeId> listed = List.of();

  /** True from this node's hand-over until it is listed again. */
  private boolean hasLeft;

  private volatile boolean hasFixedPeers;

  CheckpointOperations(
      Environment environment,
      EventLoop loop,
      StoreHost host,
      ReplicatedCheckpointStore store,
      Copies copies,
      CheckpointFiles files) {
    this.self = environment.self();
    this.scope = new Scope(loop, environment.clock(), "the checkpoint store");
    this.store = store;
    this.copies = copies;
    this.files = files;
    this.host = host;
    this.gate = host.gate();
    String service = host.valueName("handover");
    this.handOver =
        copies
            .upkeep()
            .map(its -> new DecommissionProtocol(environment, service, loop, this::finish));
  }

  /**
   * The operations of a store that keeps its peers, and hands over when its node leaves a cluster.
   */
  Operable withFixedPeers() {
    gate.open();
    if (handOver.isEmpty()) {
      return this;
    }
    scope.execute(() -> handOver.get().track(members()));
    hasFixedPeers = true;
    return this;
  }

  @Override
  public boolean isMovable() {
    return hasFixedPeers;
  }

  @Override
  public CompletableFuture<?> use(SortedSet<NodeId> nodes) {
    return scope.call(() -> handOver.orElseThrow().await(nodes));
  }

  /** The store as its cluster drives it. */
  StoreHost.Part part(CheckpointOptions options) {
    Spec spec =
        Spec.of(Spec.Data.LOCAL)
            .withDirectories(options.directory())
            .withValues(
                host.valueName("options"),
                NewestCheckpointRecord.valueName(options),
                DeletionRecord.valueName(options));
    return new StoreHost.Part(spec, this, this::hasData, this::moveTo);
  }

  /** Receives each list of the cluster. */
  void follow(List<ListedNode> nodes) {
    scope.execute(() -> {
      copies.follow(nodes);
      List<NodeId> ids = StoreNodeListCodec.idsOf(nodes);
      boolean isOther = !ids.equals(listed);
      listed = ids;
      handOver.ifPresent(its -> its.track(ids));
      hasLeft &= !(isOther && ids.contains(self));
      gate.open();
      if (isOther && ids.contains(self) && !scope.isClosed()) {
        upkeep().restoreSoon();
      }
    });
  }

  private CheckpointCopyMaintainer upkeep() {
    return copies.upkeep().orElseThrow();
  }

  private List<NodeId> members() {
    return listed.isEmpty()
        ? Stream.concat(Stream.of(self), copies.keepers().peers().stream()).sorted().toList()
        : listed;
  }

  private boolean keepsCopies(NodeId node) {
    return node.equals(self) || copies.keepers().peers().contains(node);
  }

  /** Throws if a save would be lost with this node. */
  void requireMember() {
    if (hasLeft) {
      throw new RefusedException("node " + self + " was removed from the cluster");
    }
  }

  @Override
  public CompletableFuture<Report> report() {
    return scope.call(() ->
        CompletableFuture.completedFuture(
            Report.of("backup", true)
                .with("members", members().stream().filter(this::keepsCopies).toList())
                .with("ready", copies.upkeep().map(CheckpointCopyMaintainer::hasData).orElse(true))
                .with("missingCopy", copies.upkeep().flatMap(CheckpointCopyMaintainer::missingCopy))
                .with("copies", copies.keepers().copies())));
  }

  CompletableFuture<Void> hasData() {
    return gate.pass(() -> scope.repeat(this::fetchData, INSISTING));
  }

  private CompletableFuture<Void> fetchData() {
    if (upkeep().hasData()) {
      return CompletableFuture.completedFuture(null);
    }
    return upkeep()
        .restore()
        .thenRun(() -> {
          if (!upkeep().hasData()) {
            throw new RefusedException("too few nodes have listed their checkpoints");
          }
        });
  }

  private CompletableFuture<Handoff> moveTo(Reconfiguration change) {
    return scope.call(() -> {
      handOver.orElseThrow().beginFrom(change.former());
      return handOver.get().await(StoreNodeListCodec.idsOf(change.nodes()));
    });
  }

  /** This node's part in a {@link DecommissionProtocol}. */
  private CompletableFuture<?> finish(List<NodeId> nodes) {
    if (nodes.contains(self)) {
      return gate.pass(
          ReplicatedCheckpointStore.FORMING,
          left -> copies.roles().refresh().thenCompose(known -> scope.call(upkeep()::restore)));
    }
    hasLeft = !listed.isEmpty();
    int wanted = copies.handoffCopies(nodes);
    return store.whenSaved().thenCompose(saved -> upkeep().handOver(nodes, wanted));
  }

  @Override
  public CompletableFuture<?> handOffWrites() {
    return store.whenFormed(() ->
        copies.keepers().peers().isEmpty()
            ? CompletableFuture.allOf()
            : upkeep().shareSoleCopies());
  }

  @Override
  public CompletableFuture<Long> backup(OutputStream out, Report arguments) {
    return recovery().secure(arguments).thenCompose(held -> held.writeAndRelease(out));
  }

  @Override
  public CompletableFuture<Long> restore(InputStream in) {
    return recovery().restore(in);
  }

  @Override
  public Optional<Recoverable> recoverable() {
    return Optional.of(recovery());
  }

  private CheckpointRecovery recovery() {
    return new CheckpointRecovery(scope, store, copies, files);
  }

  void close() {
    scope.close();
    handOver.ifPresent(DecommissionProtocol::close);
  }
}
