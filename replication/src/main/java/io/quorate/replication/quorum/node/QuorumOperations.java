package io.quorate.replication.quorum.node;

import io.quorate.core.NodeId;
import io.quorate.core.admin.Operable;
import io.quorate.core.admin.Report;
import io.quorate.core.admin.checks.WriteHandoff;
import io.quorate.core.codec.Codec;
import io.quorate.core.status.ComponentDetail;
import io.quorate.core.status.ComponentStatus;
import io.quorate.core.status.HealthAspect;
import io.quorate.core.status.HealthCondition;
import io.quorate.replication.Tag;
import io.quorate.replication.local.store.Key;
import io.quorate.replication.quorum.Consistency;
import io.quorate.replication.quorum.Placement;
import io.quorate.replication.quorum.PlacementState;
import io.quorate.replication.quorum.ReplicaStatus;
import io.quorate.replication.quorum.WriteOptions;
import io.quorate.replication.quorum.core.QuorumSizes;
import io.quorate.replication.scan.KeyValueActions;
import io.quorate.replication.scan.KeyValueScan;
import java.io.OutputStream;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.SortedSet;
import java.util.TreeSet;
import java.util.concurrent.CompletableFuture;
import java.util.function.Consumer;

/** The report and the actions of a quorum store. */
final class QuorumOperations<K, V> extends KeyValueActions<K, V>
    implements Operable.Movable, WriteHandoff {
  /** The source of a store's nodes. */
  enum Nodes {
    FIXED,
    REGISTER,
    CLUSTER
  }

  private final TypedQuorumStore<K, V> store;
  private final NodeId self;
  private final QuorumSizes quorums;
  private final Nodes nodes;

  QuorumOperations(TypedQuorumStore<K, V> store, Codec<K> keys, Codec<V> values, Nodes nodes) {
    super(store, keys, values, store.callbacks());
    this.store = store;
    this.self = store.self();
    this.quorums = store.quorums();
    this.nodes = nodes;
  }

  @Override
  public CompletableFuture<Report> report() {
    return store.report(this::describe);
  }

  @Override
  public CompletableFuture<?> handOffWrites() {
    return store.handOffWrites();
  }

  @Override
  public boolean isMovable() {
    return nodes == Nodes.REGISTER;
  }

  @Override
  public CompletableFuture<?> use(SortedSet<NodeId> next) {
    return store.use(next);
  }

  /** The partners share keys with this node; a key survives the loss of {@code spare} replicas. */
  private ComponentStatus describe(QuorumNode node) {
    ReplicaStatus status = node.status();
    PlacementState state = node.topology().state();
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
    ComponentDetail detail =
        new ComponentDetail.Quorum(
            nodes == Nodes.FIXED,
            ComponentStatus.names(partners),
            state.isMoving(),
            node.repair().isReceiving(),
            node.repair().lacksSources(),
            status.keys(),
            status.hints());
    return ComponentStatus.of(state.nodes(), detail)
        .withSpare(spare)
        .withPurgeObstacle(node.repair().purgeObstacle())
        .with(
            HealthAspect.SERVING,
            HealthCondition.of(
                node.hasData(), node.hasData() ? "" : QuorumReadinessMonitor.problemOf(node)))
        .with(HealthAspect.CAUGHT_UP, status.caughtUp())
        .with(HealthAspect.WRITABLE, status.writable());
  }

  @Override
  public CompletableFuture<Report> act(String action, Report arguments) {
    return action.equals("accept-loss")
        ? store
            .acceptLoss(arguments.texts("nodes").stream().map(NodeId::of).toList())
            .thenApply(done -> Report.EMPTY)
        : super.act(action, arguments);
  }

  @Override
  protected CompletableFuture<KeyValueScan> scan(boolean complete) {
    return store.scanWhenOpen(complete);
  }

  @Override
  protected CompletableFuture<Tag> overwrite(
      Key key, byte[] value, Optional<Duration> timeToLive, boolean isRecent) {
    return store.restore(key, value, timeToLive, levelFor(isRecent));
  }

  @Override
  protected CompletableFuture<?> delete(K key, boolean isRecent) {
    return store.delete(key, WriteOptions.at(levelFor(isRecent)));
  }

  private static Consistency levelFor(boolean isRecent) {
    return isRecent ? Consistency.ALL : Consistency.QUORUM;
  }

  @Override
  protected CompletableFuture<Long> save(OutputStream out, Consumer<NodeId> unread) {
    return store.backup(out, unread);
  }
}
