package io.quorate.replication.parameters.core;

import io.quorate.core.NodeId;
import io.quorate.core.codec.ByteReader;
import io.quorate.core.codec.ByteWriter;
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

  void write(ByteWriter out) {
    out.int64(term).int64(ticket).bool(running).bool(settled);
    base.write(out);
    published.write(out);
    previous.write(out);
    out.varint(kept.size());
    kept.forEach(snapshot -> snapshot.write(out));
    out.varint(snapshotEvery).text(problem).block(placement);
    out.varint(since).block(gained.toByteArray());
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

  static SlotAssignmentPlan read(ByteReader in) {
    final long term = in.int64();
    final long ticket = in.int64();
    final boolean running = in.bool();
    final boolean settled = in.bool();
    final SnapshotId base = SnapshotId.read(in);
    final SnapshotId published = SnapshotId.read(in);
    final SnapshotId previous = SnapshotId.read(in);
    List<SnapshotId> kept = new ArrayList<>();
    for (int left = in.count(2 * Long.BYTES + Integer.BYTES, "cuts"); left > 0; left--) {
      kept.add(SnapshotId.read(in));
    }
    final int snapshotEvery = in.varint(Integer.MAX_VALUE, "cutEvery");
    final String problem = in.text();
    final byte[] placement = in.block();
    final long since = in.varint();
    final BitSet gained = BitSet.valueOf(in.block());
    List<Optional<NodeId>> nodes = new ArrayList<>(List.of(Optional.empty()));
    for (int left = in.count(1, "nodes"); left > 0; left--) {
      nodes.add(Optional.of(NodeId.of(in.text())));
    }
    List<Optional<NodeId>> sources = new ArrayList<>();
    for (int left = in.count(1, "slots"); left > 0; left--) {
      sources.add(nodes.get(in.varint(nodes.size() - 1, "node")));
    }
    return new SlotAssignmentPlan(
        term,
        ticket,
        running,
        settled,
        base,
        published,
        previous,
        kept,
        snapshotEvery,
        problem,
        placement,
        since,
        gained,
        sources);
  }
}
