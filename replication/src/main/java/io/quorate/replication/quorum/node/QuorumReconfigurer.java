package io.quorate.replication.quorum.node;

import io.quorate.core.Environment;
import io.quorate.core.EventLoop;
import io.quorate.core.NodeId;
import io.quorate.core.RefusedException;
import io.quorate.core.cluster.Handoff;
import io.quorate.core.cluster.Reconfiguration;
import io.quorate.core.future.FutureCombinators;
import io.quorate.core.lifecycle.Scope;
import io.quorate.core.lifecycle.StepRetryRule;
import io.quorate.partitioning.ConsistentHashRing;
import io.quorate.partitioning.Member;
import io.quorate.partitioning.Partitioner;
import io.quorate.partitioning.RingOptions;
import io.quorate.replication.calls.StoreName;
import io.quorate.replication.cluster.DecommissionProtocol;
import io.quorate.replication.cluster.StoreNodeListCodec;
import io.quorate.replication.local.store.Cell;
import io.quorate.replication.local.store.Key;
import io.quorate.replication.quorum.Placement;
import io.quorate.replication.quorum.PlacementChange;
import io.quorate.replication.quorum.core.PartitionerBackedPlacement;
import io.quorate.replication.replica.CellTable;
import java.util.ArrayList;
import java.util.Collection;
import java.util.Iterator;
import java.util.List;
import java.util.Optional;
import java.util.SortedSet;
import java.util.TreeSet;
import java.util.concurrent.CompletableFuture;
import java.util.function.UnaryOperator;

/** Reconfigures a quorum store to follow the membership of its cluster. Owned by the event loop. */
final class QuorumReconfigurer implements AutoCloseable {
  private static final int REPLICAS = 3;

  private static final StepRetryRule WAITING =
      StepRetryRule.pausing(100_000_000L, 1_000_000_000L).within(30_000_000_000L);

  private final NodeId self;
  private final Scope scope;
  private final QuorumNode node;
  private final CellTable table;
  private final HintLog hints;
  private final DecommissionProtocol decommission;

  /** True from this node's hand-over until it is added again. */
  private boolean hasLeft;

  /** True after an error of the disk, from which nothing can be handed over then. */
  private boolean hasFailed;

  /** The hints for which the last attempt to leave had no room. */
  private long strandedHints;

  QuorumReconfigurer(
      Environment environment,
      EventLoop loop,
      StoreName name,
      QuorumNode node,
      CellTable table,
      HintLog hints) {
    this.self = environment.self();
    this.scope = new Scope(loop, environment.clock(), "the store");
    this.node = node;
    this.table = table;
    this.hints = hints;
    this.decommission =
        new DecommissionProtocol(environment, name.service("quorum-handover"), loop, this::finish);
    table.store().onFailure(failure -> hasFailed = true);
    placementChanged();
  }

  /** A ring with three copies of each key, or with as many as there are nodes. */
  static Placement ring(Collection<NodeId> nodes) {
    RingOptions ring = RingOptions.defaults().withReplicas(Math.min(REPLICAS, nodes.size()));
    return Placement.of(ConsistentHashRing.of(Member.all(nodes, NodeId::value), ring));
  }

  /** As {@link PlacementChange#toNodes}; a ring on fewer than three nodes changes its copies. */
  static Placement adapted(Placement placement, SortedSet<NodeId> nodes) {
    boolean isSmall = Math.min(placement.nodes().size(), nodes.size()) < REPLICAS;
    return isSmall && placement instanceof PartitionerBackedPlacement its && isDefault(its)
        ? ring(nodes)
        : PlacementChange.toNodes(placement, nodes);
  }

  private static boolean isDefault(PartitionerBackedPlacement placement) {
    Partitioner<NodeId> its = placement.partitioner();
    return its instanceof ConsistentHashRing
        && its.replicas() == Math.min(REPLICAS, its.members().size());
  }

  void placementChanged() {
    List<NodeId> nodes = table.topology().nodes();
    decommission.track(nodes);
    hasLeft &= !nodes.contains(self);
  }

  boolean hasLeft() {
    return hasLeft;
  }

  /** Moves the keys of a replacement in one step, so that none moves to a node that stays. */
  CompletableFuture<Handoff> converge(Reconfiguration change) {
    SortedSet<NodeId> nodes = new TreeSet<>(StoreNodeListCodec.idsOf(change.nodes()));
    return change.interim() && nodes.containsAll(table.topology().nodes())
        ? CompletableFuture.completedFuture(Handoff.NONE)
        : use(
            nodes,
            change.former(),
            now -> adapted(change.inPlace() ? inherited(now, nodes) : now, nodes));
  }

  /**
   * Gives each new node the ring positions of a node that leaves. If every node has every key, the
   * positions do not matter.
   */
  private static Placement inherited(Placement placement, SortedSet<NodeId> nodes) {
    Iterator<NodeId> successors =
        nodes.stream().filter(node -> !placement.nodes().contains(node)).iterator();
    if (!(placement instanceof PartitionerBackedPlacement ring)
        || ring.partitioner().replicas() >= nodes.size()
        || !successors.hasNext()) {
      return placement;
    }
    List<Member<NodeId>> members = new ArrayList<>();
    for (Member<NodeId> member : ring.partitioner().members()) {
      NodeId node =
          nodes.contains(member.node()) || !successors.hasNext()
              ? member.node()
              : successors.next();
      members.add(new Member<>(node, member.id(), member.weight(), member.zone()));
    }
    return ring.derive(ring.partitioner().withMembers(members).after());
  }

  /** Moves the keys to {@code nodes}, and waits for the hand-over of those that have left. */
  CompletableFuture<Handoff> use(
      SortedSet<NodeId> nodes, List<NodeId> former, UnaryOperator<Placement> onNodes) {
    return node.placing()
        .changes()
        .use(nodes, onNodes)
        .thenCompose(settled -> {
          decommission.beginFrom(former);
          return decommission.await(nodes, other -> !nodes.contains(other));
        });
  }

  private CompletableFuture<?> finish(List<NodeId> nodes) {
    return scope.repeat(this::leave, WAITING);
  }

  private CompletableFuture<Void> leave() {
    if (hasFailed) {
      throw new DecommissionProtocol.Impossible("its disk has failed");
    } else if (table.topology().nodes().contains(self)) {
      node.placing().readRegister();
      throw new RefusedException(
          "it still uses the placement of epoch " + table.topology().epoch());
    }
    hasLeft = true;
    strandedHints = 0;
    CompletableFuture<Void> kept = CompletableFuture.completedFuture(null);
    for (NodeId target : hints.targets()) {
      for (Key key : hints.keys(target)) {
        kept = kept.thenComposeAsync(done -> keepHint(target, key), scope);
      }
    }
    return kept.thenCompose(done -> node.repair().handOff())
        .thenRun(() -> {
          if (strandedHints > 0) {
            throw new DecommissionProtocol.Impossible(
                "its disk has no room to pass on " + strandedHints + " hints");
          }
        });
  }

  /** Turns a hint into a key of this node, which any of its replicas can take. */
  private CompletableFuture<Void> keepHint(NodeId target, Key key) {
    CompletableFuture<Void> kept = new CompletableFuture<>();
    scope.then(
        hints.read(target, key),
        (hint, neverFails) ->
            table
                .store()
                .whenFound(key, () -> FutureCombinators.complete(kept, () -> keep(key, hint))));
    return kept;
  }

  private Void keep(Key key, Optional<Cell> hint) {
    if (hint.isPresent() && table.store().isWritable()) {
      table.keep(key, hint.get());
    } else if (hint.isPresent() && hint.get().tag().compareTo(table.tagOf(key)) > 0) {
      strandedHints++;
    }
    return null;
  }

  @Override
  public void close() {
    scope.close();
    decommission.close();
  }
}
