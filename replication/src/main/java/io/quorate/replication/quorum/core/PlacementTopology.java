package io.quorate.replication.quorum.core;

import io.quorate.core.NodeId;
import io.quorate.replication.quorum.Placement;
import io.quorate.replication.quorum.PlacementState;
import io.quorate.replication.replica.Topology;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.stream.Stream;

/** A state of the placement, as replicas, their repair and coordinators see it. */
public record PlacementTopology(PlacementState state, KeyMoveSet moves) implements Topology {
  public PlacementTopology(PlacementState state) {
    this(state, KeyMoveSet.of(state));
  }

  /** A fixed placement, with its own epoch. */
  public static PlacementTopology of(Placement placement) {
    return new PlacementTopology(
        new PlacementState(placement.epoch(), placement, Optional.empty()));
  }

  /**
   * Returns whether {@code self} has missed keys that it was to receive if it continues with {@code
   * later}. A node that has missed one change, in which it received no keys, has missed nothing: it
   * lacks only writes, like a replica that was down. If the next placement was forced, only nodes
   * that gain keys lack any.
   */
  public boolean missesKeysBefore(PlacementState later, NodeId self) {
    boolean isNext = later.epoch() == state.epoch() + 1;
    if (isNext && state.missesMoveBefore(later)) {
      return KeyMoveSet.between(state.current(), later.current()).bringKeysTo(self);
    }
    boolean oneChange =
        !state.isMoving() && later.epoch() == state.epoch() + (later.isMoving() ? 3 : 2);
    return state.missesMoveBefore(later)
        && !(oneChange
            && !KeyMoveSet.of(state.moveTo(later.current())).receivers().contains(self)
            && later.current().nodes().contains(self));
  }

  @Override
  public long epoch() {
    return state.epoch();
  }

  @Override
  public boolean isMoving() {
    return state.isMoving();
  }

  @Override
  public List<NodeId> nodes() {
    return state.nodes();
  }

  /** The zone of each node: by the options, or else by a partitioner, or else as it has stated. */
  Map<NodeId, String> zones(Map<NodeId, String> known, StatedZones stated) {
    Map<NodeId, String> zones = new TreeMap<>(stated.zones());
    stated.unknown().forEach(node -> zones.put(node, Plan.UNKNOWN_ZONE));
    Stream.concat(Stream.of(state.current()), state.next().stream())
        .filter(PartitionerBackedPlacement.class::isInstance)
        .flatMap(its -> ((PartitionerBackedPlacement) its).partitioner().members().stream())
        .filter(member -> !member.zone().isEmpty())
        .forEach(member -> zones.put(member.node(), member.zone()));
    zones.putAll(known);
    return zones;
  }

  /**
   * The replica sets that each need a quorum: the key's present replicas and, during a move, its
   * next replicas.
   */
  List<List<NodeId>> quorumSetsOf(byte[] key) {
    List<NodeId> sources = state.current().replicasOf(key);
    if (state.next().isEmpty()) {
      return List.of(sources);
    }
    List<NodeId> targets = state.next().get().replicasOf(key);
    return sources.equals(targets) ? List.of(sources) : List.of(sources, targets);
  }

  @Override
  public List<NodeId> setOf(byte[] key) {
    List<List<NodeId>> sets = quorumSetsOf(key);
    return sets.size() == 1 ? sets.get(0) : union(sets.get(0), sets.get(1));
  }

  private static List<NodeId> union(List<NodeId> sources, List<NodeId> targets) {
    TreeSet<NodeId> all = new TreeSet<>(sources);
    all.addAll(targets);
    return List.copyOf(all);
  }

  @Override
  public List<List<NodeId>> sourcesWith(NodeId node) {
    if (!ReplicaRangeReader.areIn(state.current())) {
      return state.current().sets().stream().filter(set -> set.contains(node)).toList();
    }
    Set<List<NodeId>> sets = new LinkedHashSet<>();
    ReplicaRangeReader ranges = new ReplicaRangeReader(state.current());
    long hash = 0;
    do {
      long last = ranges.read(hash);
      if (ranges.contains(node)) {
        sets.add(ranges.replicas());
      }
      hash = last + 1;
    } while (hash != 0);
    return List.copyOf(sets);
  }

  @Override
  public List<List<NodeId>> sourcesFor(NodeId node) {
    return moves.sourcesFor(node);
  }

  @Override
  public Set<NodeId> giversTo(NodeId node) {
    Set<NodeId> givers = new TreeSet<>();
    // Without common ranges, the targets of a move are only the nodes that its keys may go to.
    boolean scatters =
        state.next().filter(PartitionerBackedPlacement.class::isInstance).isPresent()
            && !ReplicaRangeReader.areInBoth(state.current(), state.next().get());
    for (KeyMoveSet.Move move : moves.moves()) {
      if (move.targets().contains(node)) {
        move.sources().stream()
            .filter(source -> scatters || !move.targets().contains(source))
            .forEach(givers::add);
      }
    }
    givers.remove(node);
    return givers;
  }

  @Override
  public boolean isLeaving(NodeId node) {
    return state.next().filter(next -> !next.nodes().contains(node)).isPresent();
  }

  @Override
  public boolean isReceiver(NodeId node) {
    return moves.receivers().contains(node);
  }

  @Override
  public boolean isSource(NodeId node) {
    return state.current().nodes().contains(node);
  }

  @Override
  public boolean isSource(NodeId node, byte[] key) {
    return state.current().replicasOf(key).contains(node);
  }
}
