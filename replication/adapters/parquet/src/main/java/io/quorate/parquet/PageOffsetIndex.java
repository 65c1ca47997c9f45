package io.quorate.parquet;

import java.util.Arrays;

/**
 * The pages of a column chunk that its readers have found so far, from the offset index or by
 * scanning the pages. Thread-safe.
 */
final class PageOffsetIndex {
  /** The offset of a page, and the number of rows that begin before that page. */
  record Start(long offset, long rows) {}

  /** Both ascend. Arrays, because a worker has thousands of open chunks. */
  private long[] offsets;

  private long[] rows = {0};
  private int count = 1;

  PageOffsetIndex(long firstOffset) {
    this.offsets = new long[] {firstOffset};
  }

  /** Adds a page, unless a later page is known. */
  synchronized void add(long offset, long rowsBefore) {
    if (offset <= offsets[count - 1]) {
      return;
    }
    if (count == offsets.length) {
      offsets = Arrays.copyOf(offsets, 2 * count);
      rows = Arrays.copyOf(rows, 2 * count);
    }
    offsets[count] = offset;
    rows[count++] = rowsBefore;
  }

  /** Returns whether the page in which {@code row} begins is known. */
  synchronized boolean covers(long row) {
    return row <= rows[count - 1];
  }

  /** The nearest known page from which a reader reaches the beginning of {@code row}. */
  synchronized Start before(long row) {
    int found = Arrays.binarySearch(rows, 0, count, row);
    int page = found >= 0 ? found : -found - 2;
    return new Start(offsets[page], rows[page]);
  }
}
