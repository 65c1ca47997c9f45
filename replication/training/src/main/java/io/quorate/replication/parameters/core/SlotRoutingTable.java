package io.quorate.replication.parameters.core;

import io.quorate.core.NodeId;
import io.quorate.partitioning.Partitioner;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;

/** The location of each slot according to a plan, for nodes that request rows. Immutable. */
public final class SlotRoutingTable {
  public final SlotAssignmentPlan plan;
  public final long epoch;
  private final List<List<NodeId>> owners = new ArrayList<>();
  private final List<NodeId> sources;
  private final int[] sourceOf;

  public SlotRoutingTable(SlotAssignmentPlan plan, ParameterJobSettings job) {
    this.plan = plan;
    Optional<Partitioner<NodeId>> placement = plan.owners();
    this.epoch = placement.map(Partitioner::epoch).orElse(0L);
    for (int s = 0; s < job.slots && placement.isPresent(); s++) {
      owners.add(placement.get().ownersOfHash(job.hashOf(s)));
    }
    this.sources = plan.sources().stream().flatMap(Optional::stream).distinct().sorted().toList();
    this.sourceOf =
        plan.sources().stream()
            .mapToInt(node -> node.map(sources::indexOf).orElse(sources.size()))
            .toArray();
  }

  /** Returns whether steps can be taken. */
  public boolean isOpen() {
    return plan.running() && !owners.isEmpty();
  }

  public List<NodeId> owners(int slot) {
    return owners.get(slot);
  }

  /** All nodes that have rows. */
  public List<NodeId> sources() {
    return sources;
  }

  /**
   * The index in {@link #sources} of the node with the rows of {@code slot}; beyond the end if
   * there is none.
   */
  public int source(int slot) {
    return sourceOf[slot];
  }
}
