package io.quorate.consensus.store.access;

import io.quorate.consensus.replica.FinalRefusalException;
import io.quorate.consensus.store.state.StoreRecord;
import io.quorate.core.Environment;
import io.quorate.core.MemoryBudget;

/** Limits the heap that the result of one scan takes. Belongs to one thread at a time. */
final class ScanSizeLimit {
  /** A result exists twice while it is decoded, and other data needs the rest of the budget. */
  private static final int PART_OF_BUDGET = 4;

  /** The heap that an item takes besides its key and its value. */
  private static final int ITEM_BYTES = 96;

  /** Several pages of {@code ConsistentStore.scanAfter} fit even into a small budget. */
  private static final long MIN_LIMIT_BYTES = 12L << 20;

  private final long limitBytes;
  private long bytes;

  ScanSizeLimit(Environment environment) {
    this.limitBytes =
        Math.max(MIN_LIMIT_BYTES, MemoryBudget.of(environment).limitBytes() / PART_OF_BUDGET);
  }

  /**
   * Counts an item.
   *
   * @throws FinalRefusalException if the result has become too large
   */
  void add(byte[] key, StoreRecord record) {
    bytes += key.length + record.value().length + ITEM_BYTES;
    if (bytes > limitBytes) {
      throw new FinalRefusalException(
          "the result of the scan exceeds "
              + (limitBytes >> 20)
              + " MiB, its share of the memory for data: lower its limit, or read it in pages");
    }
  }
}
