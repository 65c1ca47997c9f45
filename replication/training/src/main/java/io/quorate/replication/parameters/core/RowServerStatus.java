package io.quorate.replication.parameters.core;

import io.quorate.core.codec.ByteReader;
import io.quorate.core.codec.ByteWriter;
import java.util.BitSet;
import java.util.Map;
import java.util.TreeMap;

/**
 * A node's report to the leader about its rows.
 *
 * @param serves whether the node holds rows; otherwise it only asks for the plan
 * @param leaving whether the node wants to hand over its rows
 * @param term the term of the plan that it follows
 * @param ticket its ticket in that plan
 * @param epoch the epoch of the placement that it follows
 * @param complete the slots that it has
 * @param snapshots the snapshots on its disk, with their slots
 * @param placement the newest placement that it knows, encoded; empty if none
 */
public record RowServerStatus(
    boolean serves,
    boolean leaving,
    long term,
    long ticket,
    long epoch,
    BitSet complete,
    Map<SnapshotId, BitSet> snapshots,
    byte[] placement) {
  public static final RowServerStatus ASKING =
      new RowServerStatus(false, false, -1, 0, 0, new BitSet(), new TreeMap<>(), new byte[0]);

  void write(ByteWriter out) {
    out.bool(serves).bool(leaving).int64(term).int64(ticket).varint(epoch);
    out.block(complete.toByteArray());
    out.varint(snapshots.size());
    snapshots.forEach((snapshot, slots) -> {
      snapshot.write(out);
      out.block(slots.toByteArray());
    });
    out.block(placement);
  }

  static RowServerStatus read(ByteReader in) {
    final boolean serves = in.bool();
    final boolean leaving = in.bool();
    final long term = in.int64();
    final long ticket = in.int64();
    final long epoch = in.varint();
    final BitSet complete = BitSet.valueOf(in.block());
    Map<SnapshotId, BitSet> snapshots = new TreeMap<>();
    for (int left = in.count(2 * Long.BYTES + Integer.BYTES, "cuts"); left > 0; left--) {
      snapshots.put(SnapshotId.read(in), BitSet.valueOf(in.block()));
    }
    return new RowServerStatus(
        serves, leaving, term, ticket, epoch, complete, snapshots, in.block());
  }
}
