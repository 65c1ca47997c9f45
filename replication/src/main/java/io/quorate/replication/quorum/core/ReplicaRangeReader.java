package io.quorate.replication.quorum.core;

import io.quorate.core.NodeId;
import io.quorate.partitioning.HashRange;
import io.quorate.partitioning.Partitioner;
import io.quorate.replication.quorum.Placement;
import java.util.Arrays;
import java.util.List;
import java.util.Optional;

/** Reads the replicas of a placement's hash ranges, one range at a time. For use by one thread. */
final class ReplicaRangeReader {
  /** Empty if every node holds every key. */
  private final Optional<Partitioner<NodeId>> partitioner;

  private final NodeId[] replicas;
  private int count;

  /** Creates a reader; {@link #areIn} must hold for {@code placement}. */
  ReplicaRangeReader(Placement placement) {
    this.partitioner = partitionerOf(placement);
    this.replicas =
        partitioner.isPresent()
            ? new NodeId[partitioner.get().replicas()]
            : placement.nodes().toArray(NodeId[]::new);
    this.count = replicas.length;
  }

  private static Optional<Partitioner<NodeId>> partitionerOf(Placement placement) {
    return placement instanceof PartitionerBackedPlacement its
        ? Optional.of(its.partitioner())
        : Optional.empty();
  }

  /** Returns whether all keys of a range of hashes have the same replicas. */
  static boolean areIn(Placement placement) {
    return partitionerOf(placement).map(its -> its.rangeOf(0).isPresent()).orElse(true);
  }

  /** Returns whether the ranges of both placements are ranges of the same hashes. */
  static boolean areInBoth(Placement one, Placement other) {
    Optional<Partitioner<NodeId>> first = partitionerOf(one);
    Optional<Partitioner<NodeId>> second = partitionerOf(other);
    return areIn(one)
        && areIn(other)
        && (first.isEmpty()
            || second.isEmpty()
            || first.get().keyHash().equals(second.get().keyHash()));
  }

  /** Reads the replicas of the range that begins at {@code hash}; returns its last hash. */
  long read(long hash) {
    if (partitioner.isEmpty()) {
      return -1;
    }
    count = partitioner.get().ownersOfHash(hash, replicas);
    return partitioner.get().rangeOf(hash).map(HashRange::last).orElseThrow();
  }

  boolean contains(NodeId node) {
    for (int i = 0; i < count; i++) {
      if (replicas[i].equals(node)) {
        return true;
      }
    }
    return false;
  }

  /** Returns whether the last replicas read are the same nodes as those of {@code other}. */
  boolean hasSameNodes(ReplicaRangeReader other) {
    if (count != other.count) {
      return false;
    }
    for (int i = 0; i < count; i++) {
      if (!replicas[i].equals(other.replicas[i]) && !other.contains(replicas[i])) {
        return false;
      }
    }
    return true;
  }

  /** The last replicas read, in the order of {@link Placement#replicasOf}. */
  List<NodeId> replicas() {
    return Arrays.stream(replicas, 0, count).sorted().toList();
  }
}
