package io.quorate.replication.quorum.node;

import io.quorate.core.NodeId;
import io.quorate.core.admin.Operable;
import io.quorate.core.admin.Report;
import io.quorate.core.codec.Codec;
import io.quorate.replication.quorum.Placement;
import io.quorate.replication.quorum.PlacementState;
import io.quorate.replication.quorum.QuorumStore;
import io.quorate.replication.quorum.ReplicaStatus;
import io.quorate.replication.quorum.core.QuorumSizes;
import io.quorate.replication.scan.KeyValueActions;
import java.util.ArrayList;
import java.util.List;
import java.util.SortedSet;
import java.util.TreeSet;
import java.util.concurrent.CompletableFuture;

/** The report and the actions of a quorum store. */
class QuorumOperations<K, V> extends KeyValueActions<K, V> {
  final QuorumStore<K, V> store;
  private final NodeId self;
  private final QuorumSizes quorums;

  QuorumOperations(
      QuorumStore<K, V> store, Codec<K> keys, Codec<V> values, NodeId self, QuorumSizes quorums) {
    super(store, keys, values);
    this.store = store;
    this.self = self;
    this.quorums = quorums;
  }

  @Override
  public CompletableFuture<Report> report() {
    return store.status().thenCombine(store.placement(), this::describe);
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
        .with("fixed", !(this instanceof Operable.Movable))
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
        ? store.acceptLoss().thenApply(done -> Report.EMPTY)
        : super.act(action, arguments);
  }

  /** The operations of a store whose placement can change. */
  static final class Changing<K, V> extends QuorumOperations<K, V> implements Operable.Movable {
    Changing(
        QuorumStore<K, V> store, Codec<K> keys, Codec<V> values, NodeId self, QuorumSizes quorums) {
      super(store, keys, values, self, quorums);
    }

    @Override
    public CompletableFuture<?> use(SortedSet<NodeId> nodes) {
      return store.changeNodes(nodes);
    }
  }
}
