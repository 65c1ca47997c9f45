package io.quorate.replication.parameters.rows;

import io.quorate.replication.parameters.core.ParameterJobSettings;
import io.quorate.replication.parameters.core.ParameterRequest;
import io.quorate.replication.parameters.core.ParameterResponse;
import io.quorate.replication.parameters.core.SnapshotId;
import java.util.Arrays;
import java.util.BitSet;
import java.util.Optional;
import java.util.function.Function;

/** Reads rows of all slots: the current ones, or those of a snapshot. For use by one thread. */
final class SlotRowReader {
  /** Finds the record of a key. */
  private interface Finder {
    int find(VersionedSlotTable rows, long key);
  }

  private final ParameterJobSettings job;
  private final RowSlot[] slots;

  /**
   * Creates a reader.
   *
   * @param slots the owner's array of slots by number; null where there is none
   */
  SlotRowReader(ParameterJobSettings job, RowSlot[] slots) {
    this.job = job;
    this.slots = slots;
  }

  /**
   * Reads the current rows.
   *
   * @param obstacle returns the reason why an existing slot cannot be read yet
   * @param between called from time to time, since each row may have to come from the disk
   */
  ParameterResponse fetch(
      ParameterRequest.Fetch fetch,
      Function<RowSlot, Optional<ParameterResponse>> obstacle,
      Runnable between) {
    return read(
        fetch.table(),
        fetch.keys(),
        fetch.step(),
        slot ->
            slot == null || !slot.isComplete()
                ? Optional.of(new ParameterResponse.Later("a slot is not here"))
                : obstacle.apply(slot),
        VersionedSlotTable::find,
        between);
  }

  /** Reads the rows as of a snapshot. */
  ParameterResponse look(ParameterRequest.Look look) {
    SnapshotId snapshot = look.snapshot();
    return read(
        look.table(),
        look.keys(),
        snapshot.step(),
        slot ->
            hasSnapshot(slot, look.table(), snapshot)
                ? Optional.empty()
                : Optional.of(notHere(snapshot)),
        (rows, key) -> rows.find(key, snapshot),
        () -> {});
  }

  private ParameterResponse read(
      int table,
      long[] keys,
      long step,
      Function<RowSlot, Optional<ParameterResponse>> obstacle,
      Finder finder,
      Runnable between) {
    int width = job.table(table).width;
    ParameterResponse.Values values = ParameterResponse.Values.of(keys.length * width);
    float[] row = new float[width];
    // Not reused for the next call: a lookup may run in between.
    VersionedSlotTable[] rows = new VersionedSlotTable[VersionedSlotTable.RUN];
    int[] records = new int[VersionedSlotTable.RUN];
    for (int from = 0; from < keys.length; from += VersionedSlotTable.RUN) {
      int run = Math.min(VersionedSlotTable.RUN, keys.length - from);
      for (int i = 0; i < run; i++) {
        RowSlot slot = slots[job.slotOf(keys[from + i])];
        Optional<ParameterResponse> why = obstacle.apply(slot);
        if (why.isPresent()) {
          return why.get();
        }
        rows[i] = slot.tables[table];
        records[i] = finder.find(rows[i], keys[from + i]);
      }
      for (int i = 0; i < run; i++) {
        rows[i].prefetch(records[i]);
      }
      for (int i = 0; i < run; i++) {
        rows[i].read(keys[from + i], records[i], row, 0, step);
        values.floats().put((from + i) * width, row, 0, width);
      }
      between.run();
    }
    return values;
  }

  private static boolean hasSnapshot(RowSlot slot, int table, SnapshotId snapshot) {
    return slot != null && slot.isComplete() && slot.tables[table].has(snapshot);
  }

  private static ParameterResponse notHere(SnapshotId snapshot) {
    return new ParameterResponse.Later("snapshot " + snapshot + " of a slot is not here");
  }

  /** Reads the rows that differ between two snapshots. */
  ParameterResponse renew(ParameterRequest.Renew renew) {
    int width = job.table(renew.table()).width;
    long[] keys = renew.keys();
    float[] before = new float[width];
    BitSet changed = new BitSet();
    float[] floats = new float[keys.length * width];
    int end = 0;
    for (int i = 0; i < keys.length; i++) {
      RowSlot slot = slots[job.slotOf(keys[i])];
      if (!hasSnapshot(slot, renew.table(), renew.to())) {
        return notHere(renew.to());
      }
      VersionedSlotTable rows = slot.tables[renew.table()];
      boolean known = rows.has(renew.from());
      if (known && rows.isUnchanged(keys[i], renew.from(), renew.to())) {
        continue;
      }
      read(rows, keys[i], floats, end, renew.to());
      boolean same = false;
      if (known) {
        read(rows, keys[i], before, 0, renew.from());
        same = Arrays.equals(before, 0, width, floats, end, end + width);
      }
      if (!same) {
        changed.set(i);
        end += width;
      }
    }
    return new ParameterResponse.Renewed(changed, Arrays.copyOf(floats, end));
  }

  private static void read(
      VersionedSlotTable rows, long key, float[] out, int at, SnapshotId snapshot) {
    rows.read(key, rows.find(key, snapshot), out, at, snapshot.step());
  }
}
