package io.quorate.replication.quorum;

import io.quorate.core.NodeId;
import io.quorate.partitioning.Member;
import io.quorate.partitioning.Partitioner;
import io.quorate.replication.quorum.core.PartitionerBackedPlacement;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collection;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Set;

/** A partitioner's owners, in the order of their names, so that one set of nodes is one list. */
final class PartitionerPlacement implements Placement, PartitionerBackedPlacement {
  private final Partitioner<NodeId> partitioner;
  private final List<NodeId> nodes;

  /** Null until first needed. Each report of a store reads them. */
  private volatile List<List<NodeId>> sets;

  /** False for a user's partitioner, whose ids must be the names of its nodes. */
  private final boolean derived;

  PartitionerPlacement(Partitioner<NodeId> partitioner) {
    this(partitioner, false);
  }

  PartitionerPlacement(Partitioner<NodeId> partitioner, boolean derived) {
    this.derived = derived;
    if (partitioner.missingReplicas() > 0) {
      throw new IllegalArgumentException(
          "replicas must be at most the members that can own keys, were "
              + (partitioner.replicas() + partitioner.missingReplicas())
              + " of " + partitioner.members());
    }
    this.partitioner = partitioner;
    this.nodes = partitioner.members().stream().map(Member::node).sorted().toList();
  }

  /** Adds all ways to choose {@code count} of the nodes from {@code from} on to {@code sets}. */
  private void choose(int count, int from, List<NodeId> chosen, Collection<List<NodeId>> sets) {
    if (count == 0) {
      sets.add(List.copyOf(chosen));
      return;
    }
    for (int i = from; i <= nodes.size() - count; i++) {
      chosen.add(nodes.get(i));
      choose(count - 1, i + 1, chosen, sets);
      chosen.remove(chosen.size() - 1);
    }
  }

  @Override
  public Partitioner<NodeId> partitioner() {
    return partitioner;
  }

  @Override
  public Placement derive(Partitioner<NodeId> next) {
    return new PartitionerPlacement(next, true);
  }

  /** The members that have the id of a predecessor. */
  List<Member<NodeId>> successors() {
    List<Member<NodeId>> successors =
        partitioner.members().stream()
            .filter(member -> !member.id().equals(member.node().value()))
            .toList();
    if (!derived && !successors.isEmpty()) {
      throw new IllegalArgumentException(
          "a member's id must be the name of its node, was " + successors.get(0));
    }
    return successors;
  }

  /** The id that determines the positions of {@code node}; a successor has its predecessor's. */
  String idOf(NodeId node) {
    return partitioner.members().stream()
        .filter(member -> member.node().equals(node))
        .findFirst()
        .orElseThrow()
        .id();
  }

  /** Gives a returning node another id if its successor has taken over the original one. */
  Member<NodeId> withFreeId(Member<NodeId> added) {
    return partitioner.members().stream().noneMatch(member -> member.id().equals(added.id()))
        ? added
        : withFreeId(new Member<>(added.node(), added.id() + "+", added.weight(), added.zone()));
  }

  @Override
  public long epoch() {
    return partitioner.epoch();
  }

  @Override
  public List<NodeId> nodes() {
    return nodes;
  }

  @Override
  public List<NodeId> replicasOf(byte[] key) {
    return sorted(partitioner.ownersOf(key));
  }

  private static List<NodeId> sorted(List<NodeId> owners) {
    NodeId[] sorted = owners.toArray(NodeId[]::new);
    Arrays.sort(sorted);
    return List.of(sorted);
  }

  @Override
  public List<List<NodeId>> sets() {
    if (sets == null) {
      sets = findSets();
    }
    return sets;
  }

  private List<List<NodeId>> findSets() {
    Set<List<NodeId>> sets = new LinkedHashSet<>();
    if (partitioner.rangeOf(0).isEmpty()) {
      choose(partitioner.replicas(), 0, new ArrayList<>(), sets);
      return List.copyOf(sets);
    }
    long hash = 0;
    do {
      sets.add(sorted(partitioner.ownersOfHash(hash)));
      hash = partitioner.rangeOf(hash).orElseThrow().last() + 1;
    } while (hash != 0);
    return List.copyOf(sets);
  }

  @Override
  public boolean equals(Object other) {
    return other instanceof PartitionerPlacement its
        && nodes.equals(its.nodes)
        && partitioner.epoch() == its.partitioner.epoch()
        && partitioner.fingerprint() == its.partitioner.fingerprint();
  }

  @Override
  public int hashCode() {
    return Long.hashCode(partitioner.fingerprint());
  }

  @Override
  public String toString() {
    return partitioner.toString();
  }
}
