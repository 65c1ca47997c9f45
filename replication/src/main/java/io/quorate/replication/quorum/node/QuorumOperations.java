package io.quorate.replication.quorum.node;

import io.quorate.core.NodeId;
import io.quorate.core.admin.Report;
import io.quorate.core.codec.Codec;
import io.quorate.replication.quorum.Placement;
import io.quorate.replication.quorum.PlacementState;
import io.quorate.replication.quorum.ReplicaStatus;
import io.quorate.replication.quorum.core.QuorumSizes;
import io.quorate.replication.scan.KeyValueActions;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.SortedSet;
import java.util.TreeSet;
import java.util.concurrent.CompletableFuture;

/** The report and the actions of a quorum store. */
final class QuorumOperations<K, V> extends KeyValueActions<K, V> {
  private final TypedQuorumStore<K, V> store;
  private final NodeId self;
  private final QuorumSizes quorums;
  private final boolean isFixed;

  QuorumOperations(TypedQuorumStore<K, V> store, Codec<K> keys, Codec<V> values, boolean isFixed) {
    super(store, keys, values);
    this.store = store;
    this.self = store.self();
    this.quorums = store.quorums();
    this.isFixed = isFixed;
  }

  @Override
  public CompletableFuture<Report> report() {
    return store
        .report(QuorumOperations::readiness)
        .thenCompose(
            ready ->
                ready.flag("opening")
                    ? CompletableFuture.completedFuture(ready)
                    : store
                        .status()
                        .thenCombine(store.placement(), this::describe)
                        .thenApply(ready::with));
  }

  private static Report readiness(QuorumNode node) {
    return Report.of("ready", node.hasData())
        .with("lacksSources", node.repair().lacksSources())
        .with("receiving", node.repair().isReceiving())
        .with("problem", Optional.of(Readiness.problemOf(node)).filter(any -> !node.hasData()));
  }

  /** The partners share keys with this node; a key survives the loss of {@code spare} replicas. */
  private Report describe(ReplicaStatus status, PlacementState state) {
    List<Placement> placements = new ArrayList<>(List.of(state.current()));
    state.next().ifPresent(placements::add);
    SortedSet<NodeId> partners = new TreeSet<>();
    int spare = Integer.MAX_VALUE;
    for (Placement placement : placements) {
      for (List<NodeId> replicas : placement.sets()) {
        spare = Math.min(spare, quorums.spare(replicas.size()));
        if (replicas.contains(self)) {
          partners.addAll(replicas);
        }
      }
    }
    partners.remove(self);
    return Report.of("backup", true)
        .with("fixed", isFixed)
        .with("members", state.nodes())
        .with("partners", partners)
        .with("spare", spare)
        .with("moving", state.isMoving())
        .with("caughtUp", status.caughtUp())
        .with("writable", status.writable())
        .with("keys", status.keys())
        .with("hints", status.hints());
  }

  @Override
  public CompletableFuture<Report> act(String action, Report arguments) {
    return action.equals("accept-loss")
        ? store
            .acceptLoss(arguments.texts("nodes").stream().map(NodeId::of).toList())
            .thenApply(done -> Report.EMPTY)
        : super.act(action, arguments);
  }
}
