package io.quorate.replication.parameters.rows;

import io.quorate.replication.parameters.core.ParameterJobSettings;
import io.quorate.replication.parameters.core.ParameterRequest;
import io.quorate.replication.parameters.core.ParameterResponse;
import java.util.Arrays;

/** Reads all rows of slots as of a snapshot, page by page. For use by one thread. */
final class SlotRowScanner {
  private static final int PAGE_BYTES = 256 << 10;

  private final ParameterJobSettings job;
  private final RowSlot[] slots;

  /** The keys of the last slot, since the next page is probably from the same one. */
  private long[] keys = {};

  private ParameterRequest.Scan last;

  SlotRowScanner(ParameterJobSettings job, RowSlot[] slots) {
    this.job = job;
    this.slots = slots;
  }

  ParameterResponse answer(ParameterRequest.Scan scan) {
    RowSlot slot = slots[scan.slot()];
    if (slot == null || !slot.isComplete() || !slot.tables[scan.table()].has(scan.snapshot())) {
      return new ParameterResponse.Later("rows of " + scan.snapshot() + " are not here");
    }
    VersionedSlotTable rows = slot.tables[scan.table()];
    if (!isOfLast(scan)) {
      keys = rows.keysAt(scan.snapshot());
    }
    last = scan;
    int found = Arrays.binarySearch(keys, scan.from());
    int from = found < 0 ? -found - 1 : found;
    int width = job.table(scan.table()).width;
    int end = Math.min(keys.length, from + Math.max(1, PAGE_BYTES / (Float.BYTES * width)));
    long[] page = new long[end - from];
    float[] values = new float[page.length * width];
    int count = 0;
    for (int i = from; i < end; i++) {
      int record = rows.find(keys[i], scan.snapshot());
      if (record >= 0 && !rows.isExpired(record, scan.snapshot().step())) {
        rows.read(keys[i], record, values, count * width, scan.snapshot().step());
        page[count++] = keys[i];
      }
    }
    boolean isEnd = end == keys.length;
    long next = isEnd ? 0 : keys[end];
    if (isEnd) {
      keys = new long[0];
      last = null;
    }
    return new ParameterResponse.Scanned(
        Arrays.copyOf(page, count), Arrays.copyOf(values, count * width), isEnd, next);
  }

  private boolean isOfLast(ParameterRequest.Scan scan) {
    return last != null
        && last.snapshot().equals(scan.snapshot())
        && last.table() == scan.table()
        && last.slot() == scan.slot()
        && scan.from() > last.from();
  }
}
