package io.quorate.replication.parameters.node;

import io.quorate.replication.parameters.rows.SnapshotContents;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;

/**
 * The division of a whole snapshot into the parts that an archive stores. Part 0 is the {@link
 * SnapshotContents}, whose version is also that of this division. The other parts are the bytes of
 * all slots in ascending order, cut every 8 MiB. The parts thus depend neither on the nodes of a
 * cluster nor on the size of a slot. Immutable.
 */
final class SnapshotPartLayout {
  private static final int PART_BYTES = 8 << 20;

  /** The bytes of one slot that lie in one part. */
  record Segment(int slot, long offsetInSlot, int offsetInPart, int bytes) {}

  /** The position of each slot among the bytes of all slots, and then their length. Ascending. */
  private final long[] starts;

  SnapshotPartLayout(SnapshotContents contents) {
    starts = new long[contents.slots().size() + 1];
    for (int slot = 0; slot < contents.slots().size(); slot++) {
      starts[slot + 1] = starts[slot] + contents.slots().get(slot).bytes();
    }
  }

  /** The number of parts, including part 0. */
  int count() {
    return 1 + Math.toIntExact(Math.ceilDiv(starts[starts.length - 1], PART_BYTES));
  }

  /** The segments of a part from 1 on, in their order. */
  List<Segment> segmentsOf(int part) {
    long from = (part - 1L) * PART_BYTES;
    long to = Math.min(from + PART_BYTES, starts[starts.length - 1]);
    int found = Arrays.binarySearch(starts, from);
    List<Segment> segments = new ArrayList<>();
    for (int slot = found < 0 ? -found - 2 : found; starts[slot] < to; slot++) {
      long first = Math.max(from, starts[slot]);
      int bytes = (int) (Math.min(to, starts[slot + 1]) - first);
      segments.add(new Segment(slot, first - starts[slot], (int) (first - from), bytes));
    }
    return segments;
  }
}
