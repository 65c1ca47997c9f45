package io.quorate.consensus.raft.storage;

import io.quorate.consensus.memory.LongRowQueue;
import io.quorate.consensus.raft.core.Effect;
import io.quorate.consensus.raft.core.RaftEntry;

/**
 * Finds the unit of a journal that holds an entry. A later unit may replace the entries of earlier
 * units, which then contribute fewer entries to the log, or none.
 */
final class JournalUnitIndex {
  /** The last entry that this unit and the earlier ones contribute; never falls from row to row. */
  private static final int LAST_INDEX = 0;

  /** The bytes of the entries of this unit and the earlier ones. */
  private static final int END_BYTES = 1;

  /** One row for each unit from {@link #firstUnit} on. */
  private final LongRowQueue rows = new LongRowQueue(2);

  private long firstUnit;

  JournalUnitIndex(long firstUnit) {
    this.firstUnit = firstUnit;
  }

  long firstUnit() {
    return firstUnit;
  }

  long nextUnit() {
    return firstUnit + rows.size();
  }

  long memoryBytes() {
    return rows.allocatedBytes();
  }

  /** Adds the next unit. */
  void add(Effect.Persist unit) {
    if (unit.reset().isPresent()) {
      limit(0);
    }
    long lastIndex = last(LAST_INDEX);
    if (unit.fromIndex() > 0) {
      limit(unit.fromIndex() - 1);
      lastIndex = unit.fromIndex() + unit.entries().size() - 1;
    }
    rows.add(lastIndex, last(END_BYTES) + RaftEntry.bytes(unit.entries()));
  }

  /** The unit that holds the entry at {@code index}. */
  long unitOf(long index) {
    return firstUnit + firstRow(LAST_INDEX, index);
  }

  /** The last entry of {@code unit} that is still in the log; 0 if the unit was dropped. */
  long lastIndex(long unit) {
    return unit < firstUnit ? 0 : rows.get((int) (unit - firstUnit), LAST_INDEX);
  }

  /** The last index that can be dropped, so that about {@code bytes} stay up to {@code index}. */
  long indexBehind(long index, long bytes) {
    int row = firstRow(LAST_INDEX, index);
    if (bytes == 0 || row == rows.size()) {
      return index;
    }
    int kept = firstRow(END_BYTES, rows.get(row, END_BYTES) - bytes + 1);
    return kept == 0 ? 0 : rows.get(kept - 1, LAST_INDEX);
  }

  /**
   * Drops the units without entries after {@code index}, and returns whether there were any. The
   * last unit stays, since it holds the term and the vote.
   */
  boolean drop(long index) {
    int count = Math.min(firstRow(LAST_INDEX, index + 1), rows.size() - 1);
    if (count > 0) {
      rows.removeFirst(count);
      rows.trim();
      firstUnit += count;
    }
    return count > 0;
  }

  private void limit(long index) {
    for (int row = rows.size() - 1; row >= 0 && rows.get(row, LAST_INDEX) > index; row--) {
      rows.set(row, LAST_INDEX, index);
    }
  }

  private long last(int column) {
    return rows.isEmpty() ? 0 : rows.get(rows.size() - 1, column);
  }

  /** The first row with at least {@code value} in {@code column}, or the number of rows. */
  private int firstRow(int column, long value) {
    int low = 0;
    int high = rows.size();
    while (low < high) {
      int middle = (low + high) >>> 1;
      if (rows.get(middle, column) < value) {
        low = middle + 1;
      } else {
        high = middle;
      }
    }
    return low;
  }
}
