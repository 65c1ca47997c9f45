package io.quorate.replication.quorum.core;

import io.quorate.core.NodeId;
import io.quorate.partitioning.Partitioner;
import io.quorate.replication.quorum.Placement;

/** A placement whose replicas are the owners that a partitioner gives each key. */
public interface PartitionerBackedPlacement {
  Partitioner<NodeId> partitioner();

  /** The placement by {@code next}, in which successors may have their predecessors' ids. */
  Placement derive(Partitioner<NodeId> next);
}
