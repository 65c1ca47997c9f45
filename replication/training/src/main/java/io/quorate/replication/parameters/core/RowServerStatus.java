package io.quorate.replication.parameters.core;

import static io.quorate.core.codec.format.Formats.BITS;
import static io.quorate.core.codec.format.Formats.BLOCK;
import static io.quorate.core.codec.format.Formats.BOOL;
import static io.quorate.core.codec.format.Formats.INT64;
import static io.quorate.core.codec.format.Formats.VARLONG;
import static io.quorate.core.codec.format.Formats.record;
import static io.quorate.core.codec.format.Formats.sortedMap;
import static java.lang.invoke.MethodHandles.lookup;

import io.quorate.core.codec.Codec;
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

  static final Codec<RowServerStatus> FORMAT = describe();

  private static Codec<RowServerStatus> describe() {
    Codec<?> snapshots = sortedMap("snapshots", SnapshotId.BYTES, SnapshotId.FORMAT, BITS);
    return record(
        lookup(), RowServerStatus.class, BOOL, BOOL, INT64, INT64, VARLONG, BITS, snapshots, BLOCK);
  }
}
