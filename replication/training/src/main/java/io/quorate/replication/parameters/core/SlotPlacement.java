package io.quorate.replication.parameters.core;

import io.quorate.core.NodeId;
import io.quorate.partitioning.Member;
import io.quorate.partitioning.Partitioner;
import io.quorate.partitioning.PlacementException;
import io.quorate.partitioning.SlotOptions;
import io.quorate.partitioning.SlotTable;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;

/** Assigns the slots of a job to nodes. */
final class SlotPlacement {
  private SlotPlacement() {}

  /**
   * Computes a placement on {@code present}, with fewer copies while there are too few nodes.
   *
   * @param former the previous placement, which is changed as little as possible
   */
  static Partitioner<NodeId> of(
      List<Member<NodeId>> present, int slots, int copies, Optional<Partitioner<NodeId>> former) {
    return former
        .filter(it -> it instanceof SlotTable<NodeId> table && table.slots() == slots)
        .filter(it -> it.replicas() + it.missingReplicas() == copies)
        .map(it -> it.withMembers(present).after())
        .orElseGet(() -> first(present, slots, copies));
  }

  private static Partitioner<NodeId> first(List<Member<NodeId>> present, int slots, int copies) {
    SlotOptions options = SlotOptions.defaults().withSlots(slots).withReplicas(copies);
    // A new placement needs a member for each copy, so absent nodes are added and removed again.
    List<Member<NodeId>> all = new ArrayList<>(present);
    for (int i = 1; all.size() < copies; i++) {
      all.add(Member.of(NodeId.of("not-here-" + i), "not-here-" + i));
    }
    Partitioner<NodeId> whole = SlotTable.of(all, options);
    return all.size() == present.size() ? whole : whole.withMembers(present).after();
  }

  /** Decodes a placement; empty if there is none or it comes from another release. */
  static Optional<Partitioner<NodeId>> decode(byte[] placement) {
    try {
      return placement.length == 0
          ? Optional.empty()
          : Optional.of(Partitioner.decode(placement, NodeId::of));
    } catch (PlacementException e) {
      // The only consequence is that more rows move.
      return Optional.empty();
    }
  }
}
