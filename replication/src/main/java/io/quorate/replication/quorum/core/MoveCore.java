package io.quorate.replication.quorum.core;

import io.quorate.core.NodeId;
import io.quorate.replication.quorum.MoveProgress;
import io.quorate.replication.quorum.PlacementState;
import java.util.Collection;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.TreeSet;

/**
 * Decides the next step of a change of the placement, from the progress of the nodes. The change is
 * settled once every node that receives keys has them. Nodes that are unreachable for a few seconds
 * are ignored if the others form every quorum: they catch up before they count again. Keys that
 * have moved away are deleted once no operation can need them. Every node that had or will have
 * moving keys makes these decisions, the first by name most often, so that a change completes
 * whichever node dies. Pure; for use by one thread.
 */
public final class MoveCore {
  /** The next step after a round of questions. */
  public enum Step {
    /** Wait. */
    WAIT,
    /** Make the new placement the only valid one. */
    SETTLE,
    /** Delete keys that have moved away. */
    FORGET
  }

  /** The time that an unreachable node has to return; longer than a new connection takes. */
  static final long SILENCE_NANOS = 5_000_000_000L;

  private final NodeId self;
  private final QuorumSizes sizes;
  private final long dropDelayNanos;

  /** The time since which each unreachable node has not answered. */
  private final Map<NodeId, Long> unreachableSinceNanos = new TreeMap<>();

  private final SortedMap<NodeId, MoveMessage.Report> reports = new TreeMap<>();

  /** The nodes that an operator has declared lost, until they answer again. */
  private final Set<NodeId> abandoned = new TreeSet<>();

  private long rounds;

  /** The time since which every node has used the settled placement; empty if unknown. */
  private Optional<Long> servingSinceNanos = Optional.empty();

  /**
   * Creates the core for one node.
   *
   * @param sizes the sizes of quorums
   * @param dropDelayNanos time for which moved keys are kept after all nodes use the new placement
   */
  public MoveCore(NodeId self, QuorumSizes sizes, long dropDelayNanos) {
    this.self = self;
    this.sizes = sizes;
    this.dropDelayNanos = dropDelayNanos;
  }

  /** Discards all answers, since they refer to the previous state of this node. */
  public void stateChanged() {
    reports.clear();
    unreachableSinceNanos.clear();
    servingSinceNanos = Optional.empty();
  }

  /**
   * Returns whether this node should query the others now.
   *
   * @param movedAway the number of keys on this node that now belong to other nodes
   */
  public boolean isTurn(PlacementTopology topology, int movedAway) {
    if (!topology.isMoving()) {
      return movedAway > 0;
    }
    Set<NodeId> concerned = topology.moves().nodes();
    // A change that moves no keys is completed by any node.
    List<NodeId> ranks = List.copyOf(concerned.isEmpty() ? topology.nodes() : concerned);
    int rank = ranks.indexOf(self);
    return rank >= 0 && rounds++ % (1 + rank) == 0;
  }

  /**
   * Returns the nodes whose progress matters: those that receive keys, and while some of these are
   * unreachable, the other nodes that will hold the same keys.
   *
   * @param owners the nodes that hold the keys that have moved away from this node
   */
  public Set<NodeId> nodesToAsk(PlacementTopology topology, Collection<NodeId> owners) {
    if (!topology.isMoving()) {
      return new TreeSet<>(owners);
    }
    Set<NodeId> receivers = topology.moves().receivers();
    Set<NodeId> nodes = new TreeSet<>(receivers);
    for (List<NodeId> set : topology.moves().targets()) {
      if (set.stream()
          .anyMatch(its -> unreachableSinceNanos.containsKey(its) && receivers.contains(its))) {
        nodes.addAll(set);
      }
    }
    return nodes;
  }

  /** Records the progress of a node. */
  public void answered(NodeId node, MoveMessage.Report report) {
    reports.put(node, report);
    unreachableSinceNanos.remove(node);
    abandoned.remove(node);
  }

  /** Lets changes settle without {@code nodes}, even if some keys have no quorum then. */
  public void abandon(Collection<NodeId> nodes) {
    abandoned.addAll(nodes);
  }

  /** Records that a node has not answered yet, but may only need more time. */
  public void slow(NodeId node) {
    reports.remove(node);
  }

  /** Records that a node is unreachable. */
  public void unreachable(NodeId node, long nowNanos) {
    reports.remove(node);
    unreachableSinceNanos.putIfAbsent(node, nowNanos);
  }

  /** The latest progress of the {@linkplain #nodesToAsk nodes that matter}. */
  public MoveProgress progress(PlacementTopology topology, Collection<NodeId> owners) {
    PlacementState state = topology.state();
    SortedMap<NodeId, MoveProgress.Node> nodes = new TreeMap<>();
    for (NodeId node : nodesToAsk(topology, owners)) {
      MoveMessage.Report report = reports.get(node);
      if (report == null) {
        nodes.put(node, new MoveProgress.Node(false, "it does not answer", List.of()));
      } else if (report.epoch() != state.epoch()) {
        String problem = "it uses epoch " + report.epoch() + ", not " + state.epoch();
        nodes.put(node, new MoveProgress.Node(false, problem, List.of()));
      } else {
        boolean received = state.isMoving() ? report.received() : report.serving();
        nodes.put(node, new MoveProgress.Node(received, report.problem(), report.ranges()));
      }
    }
    return new MoveProgress(state, nodes);
  }

  /**
   * Decides the next step after a round of questions.
   *
   * @param movedAway the number of keys on this node that now belong to other nodes
   */
  public Step next(
      PlacementTopology topology, MoveProgress progress, int movedAway, long nowNanos) {
    boolean allReady = progress.waitingFor().isEmpty();
    if (progress.state().isMoving()) {
      return allReady || canSettleWithout(topology, progress, nowNanos) ? Step.SETTLE : Step.WAIT;
    }
    if (movedAway == 0) {
      return Step.WAIT;
    }
    if (!allReady) {
      servingSinceNanos = Optional.empty();
    } else if (servingSinceNanos.isEmpty()) {
      servingSinceNanos = Optional.of(nowNanos);
    } else if (nowNanos - servingSinceNanos.get() >= dropDelayNanos) {
      return Step.FORGET;
    }
    return Step.WAIT;
  }

  /**
   * Returns whether all incomplete nodes are unreachable, and the others have every key that each
   * quorum needs.
   */
  private boolean canSettleWithout(
      PlacementTopology topology, MoveProgress progress, long nowNanos) {
    List<NodeId> missing = progress.waitingFor();
    for (NodeId node : missing) {
      Long since = unreachableSinceNanos.get(node);
      if (since == null || nowNanos - since < SILENCE_NANOS) {
        return false;
      }
    }
    for (List<NodeId> set : topology.moves().targets()) {
      long held = set.stream().filter(node -> !missing.contains(node)).count();
      boolean givenUp = set.stream().filter(missing::contains).allMatch(abandoned::contains);
      if (!givenUp && held < Math.max(Quota.majority(set.size()), sizes.move(set.size()))) {
        return false;
      }
    }
    return true;
  }
}
