package io.quorate.replication.parameters.core;

import static io.quorate.core.codec.format.Formats.BITS;
import static io.quorate.core.codec.format.Formats.BLOCK;
import static io.quorate.core.codec.format.Formats.BOOL;
import static io.quorate.core.codec.format.Formats.INT64;
import static io.quorate.core.codec.format.Formats.TEXT;
import static io.quorate.core.codec.format.Formats.VARINT;
import static io.quorate.core.codec.format.Formats.VARLONG;
import static io.quorate.core.codec.format.Formats.field;
import static io.quorate.core.codec.format.Formats.list;
import static io.quorate.core.codec.format.Formats.record;
import static java.lang.invoke.MethodHandles.lookup;

import io.quorate.core.NodeId;
import io.quorate.core.codec.ByteReader;
import io.quorate.core.codec.ByteWriter;
import io.quorate.core.codec.Codec;
import io.quorate.partitioning.Partitioner;
import java.util.ArrayList;
import java.util.BitSet;
import java.util.List;
import java.util.Optional;
import java.util.TreeMap;

/**
 * The leader's plan for one node: the placement of all slots, and the node's tasks. Only the newest
 * plan matters; a node need not have seen earlier ones.
 *
 * @param term the term of the leader
 * @param ticket identifies a server until it is removed; 0 for nodes that hold no rows
 * @param running whether steps are taken; before that, servers restore the initial rows
 * @param settled whether all owners have all their slots, so that other nodes may drop them
 * @param base the snapshot from which the job started in this term
 * @param published the newest snapshot in a checkpoint
 * @param previous the snapshot before that, which readers may still use
 * @param kept the snapshots in checkpoints; includes {@link SnapshotId#BEGIN} if no snapshot may be
 *     deleted
 * @param snapshotEvery in lock step, the number of steps between snapshots
 * @param problem the reason why the job cannot continue in this term; empty if it can
 * @param placement the encoded placement of the slots; its epoch identifies it within the term
 * @param since the epoch of the placement that the node followed when it asked
 * @param gained slots assigned to the node after that epoch: older data of them on the node is
 *     outdated
 * @param sources the node with a complete copy of each slot; empty if not known yet
 */
public record SlotAssignmentPlan(
    long term,
    long ticket,
    boolean running,
    boolean settled,
    SnapshotId base,
    SnapshotId published,
    SnapshotId previous,
    List<SnapshotId> kept,
    int snapshotEvery,
    String problem,
    byte[] placement,
    long since,
    BitSet gained,
    List<Optional<NodeId>> sources) {
  /** The plan of a node that has not heard from a leader. */
  public static final SlotAssignmentPlan NONE =
      new SlotAssignmentPlan(
          -1,
          0,
          false,
          false,
          SnapshotId.BEGIN,
          SnapshotId.BEGIN,
          SnapshotId.BEGIN,
          List.of(),
          1,
          "",
          new byte[0],
          0,
          new BitSet(),
          List.of());

  static final Codec<SlotAssignmentPlan> FORMAT =
      record(
          lookup(),
          SlotAssignmentPlan.class,
          INT64,
          INT64,
          BOOL,
          BOOL,
          SnapshotId.FORMAT,
          SnapshotId.FORMAT,
          SnapshotId.FORMAT,
          list("snapshots", SnapshotId.BYTES, SnapshotId.FORMAT),
          VARINT,
          TEXT,
          BLOCK,
          VARLONG,
          BITS,
          field(SlotAssignmentPlan::writeSources, SlotAssignmentPlan::readSources));

  /** The placement; empty if there is none yet. */
  public Optional<Partitioner<NodeId>> owners() {
    return placement.length == 0
        ? Optional.empty()
        : Optional.of(Partitioner.decode(placement, NodeId::of));
  }

  /** Returns whether rows can be read as of {@code snapshot}. */
  public boolean isServed(SnapshotId snapshot) {
    return snapshot.equals(published) || snapshot.equals(previous);
  }

  /** Writes each node once, and then for each slot the number of its node, or 0. */
  private static void writeSources(ByteWriter out, List<Optional<NodeId>> sources) {
    TreeMap<NodeId, Integer> numbers = new TreeMap<>();
    sources.forEach(source -> source.ifPresent(node -> numbers.put(node, 0)));
    out.varint(numbers.size());
    int number = 0;
    for (NodeId node : List.copyOf(numbers.keySet())) {
      out.text(node.value());
      numbers.put(node, ++number);
    }
    out.varint(sources.size());
    sources.forEach(source -> out.varint(source.map(numbers::get).orElse(0)));
  }

  private static List<Optional<NodeId>> readSources(ByteReader in) {
    List<Optional<NodeId>> nodes = new ArrayList<>(List.of(Optional.empty()));
    for (int left = in.count(1, "nodes"); left > 0; left--) {
      nodes.add(Optional.of(NodeId.of(in.text())));
    }
    List<Optional<NodeId>> sources = new ArrayList<>();
    for (int left = in.count(1, "slots"); left > 0; left--) {
      sources.add(nodes.get(in.varint(nodes.size() - 1, "node")));
    }
    return sources;
  }
}
