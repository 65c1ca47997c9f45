package io.quorate.consensus.store;

import io.quorate.consensus.raft.RaftOptions;

/**
 * Settings of a {@link ConsistentStore} on one node.
 *
 * <p>With either setting, deleted, expired and overwritten values free their space within minutes,
 * even without further writes. The files of a node then take at most twice its live data plus 64
 * MiB.
 *
 * <p>Each node keeps a reserve for freeing space: room for its next snapshots, half the size of its
 * largest data file, and a margin of up to 16 MiB. A disk with less free space counts as full. A
 * full store still serves reads, deletions, renewals of locks and transactions with {@code
 * evenIfFull()}, and nodes can be added. Writes resume at the latest once half of the data is
 * deleted.
 *
 * @param onDisk whether the data is on disk, and only recent changes and an index are in the heap.
 *     Such a store can be much larger than the heap, and restarts faster. Reads and writes take
 *     longer. The setting can be changed at any restart, and has no effect if {@link RaftOptions}
 *     keep everything in memory. All members must have a release that knows it
 */
public record StoreOptions(boolean onDisk) {
  private static final StoreOptions DEFAULTS = new StoreOptions(false);

  /** All data is in the heap. */
  public static StoreOptions defaults() {
    return DEFAULTS;
  }

  /** These options with another place for the data. */
  public StoreOptions withOnDisk(boolean onDisk) {
    return new StoreOptions(onDisk);
  }
}
