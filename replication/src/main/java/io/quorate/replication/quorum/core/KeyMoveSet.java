package io.quorate.replication.quorum.core;

import io.quorate.core.NodeId;
import io.quorate.replication.quorum.Placement;
import io.quorate.replication.quorum.PlacementState;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Set;
import java.util.TreeSet;

/**
 * The keys that a change of the placement concerns, by their replicas before and after. All other
 * keys stay where they are, and their replicas have no part in the change.
 *
 * @param moves the different pairs of sets; with a partitioner that scatters keys, each set may
 *     move to any nodes
 * @param targets the different sets that these keys have after the change
 */
public record KeyMoveSet(List<Move> moves, List<List<NodeId>> targets) {
  private static final KeyMoveSet NONE = new KeyMoveSet(List.of(), List.of());

  /** Keys that are at {@code sources} and will be at {@code targets}. */
  public record Move(List<NodeId> sources, List<NodeId> targets) {
    /**
     * Returns whether {@code node} must receive keys before the change is complete. Nodes that keep
     * their keys need none: a quorum without a new node consists of old ones, and has a member in
     * common with every earlier quorum. This holds only while the number of replicas stays the
     * same.
     */
    boolean isReceivedBy(NodeId node) {
      return targets.contains(node)
          && (!sources.contains(node) || sources.size() != targets.size());
    }
  }

  /** The moves of the change in progress; none if the placement is settled. */
  public static KeyMoveSet of(PlacementState state) {
    return state.next().map(next -> between(state.current(), next)).orElse(NONE);
  }

  /** The moves from one placement to another. */
  static KeyMoveSet between(Placement before, Placement after) {
    if (!ReplicaRangeReader.areInBoth(before, after)) {
      return new KeyMoveSet(
          before.sets().stream().map(set -> new Move(set, after.nodes())).toList(), after.sets());
    }
    Set<Move> moves = new LinkedHashSet<>();
    ReplicaRangeReader sources = new ReplicaRangeReader(before);
    ReplicaRangeReader targets = new ReplicaRangeReader(after);
    long hash = 0;
    do {
      long lastBefore = sources.read(hash);
      long lastAfter = targets.read(hash);
      if (!sources.hasSameNodes(targets)) {
        moves.add(new Move(sources.replicas(), targets.replicas()));
      }
      hash = (Long.compareUnsigned(lastBefore, lastAfter) < 0 ? lastBefore : lastAfter) + 1;
    } while (hash != 0);
    return new KeyMoveSet(
        List.copyOf(moves), moves.stream().map(Move::targets).distinct().toList());
  }

  /** The nodes that must receive keys before the change is complete. */
  public Set<NodeId> receivers() {
    Set<NodeId> receivers = new TreeSet<>();
    for (Move move : moves) {
      move.targets.stream().filter(move::isReceivedBy).forEach(receivers::add);
    }
    return receivers;
  }

  /** Returns whether {@code node} has some keys only after the change. */
  boolean bringKeysTo(NodeId node) {
    return moves.stream()
        .anyMatch(move -> move.targets.contains(node) && !move.sources.contains(node));
  }

  /** All nodes that hold any of these keys before or after the change. */
  Set<NodeId> nodes() {
    Set<NodeId> nodes = new TreeSet<>();
    for (Move move : moves) {
      nodes.addAll(move.sources);
      nodes.addAll(move.targets);
    }
    return nodes;
  }

  /** The different sources of the keys that {@code node} will hold. */
  List<List<NodeId>> sourcesFor(NodeId node) {
    return moves.stream()
        .filter(move -> move.targets.contains(node))
        .map(Move::sources)
        .distinct()
        .toList();
  }
}
