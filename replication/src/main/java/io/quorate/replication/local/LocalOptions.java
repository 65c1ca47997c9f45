package io.quorate.replication.local;

import io.quorate.core.storage.Storage;
import io.quorate.replication.local.store.LocalStore;

/**
 * Options of the files of a store.
 *
 * @param directory where, below the node's data directory
 * @param durability what durable means
 * @param sorted whether keys are kept in order, for {@link LocalStore#scan}
 * @param segmentBytes how long a log file grows; 4 KiB to 1 GiB. On a small disk, files end at a
 *     sixteenth of the space that the store can use, but not below 1 MiB
 * @param cacheBytes how many bytes of values stay in memory; less if all caches and queues of the
 *     process together want more than a quarter of its heap
 * @param snapshotEveryBytes how much log may grow until the index is written out again, which bounds
 *     the time to reopen after a crash
 * @param mergeBytesPerSecond how fast garbage is collected at most
 * @param onDisk whether the index of all keys is on disk too, and only recent changes are in the
 *     heap. Such a store can have many more keys than fit in memory. Reads and writes take longer.
 *     Can be changed at any restart; the first start with another setting takes longer
 */
public record LocalOptions(
    String directory,
    Durability durability,
    boolean sorted,
    int segmentBytes,
    long cacheBytes,
    long snapshotEveryBytes,
    long mergeBytesPerSecond,
    boolean onDisk) {
  /** The failures that an acknowledged write survives. */
  public enum Durability {
    /** Power failure: forced to the device before it is acknowledged. */
    FORCED,
    /** The end of the process: handed to the operating system. */
    WRITTEN
  }

  private static final int MIN_SEGMENT_BYTES = 4 << 10;
  private static final int MAX_SEGMENT_BYTES = 1 << 30;

  public LocalOptions {
    Storage.checkPath(directory);
    if (segmentBytes < MIN_SEGMENT_BYTES || segmentBytes > MAX_SEGMENT_BYTES) {
      throw new IllegalArgumentException(
          "segmentBytes must be 4 KiB to 1 GiB, was " + segmentBytes);
    }
    if (sorted && onDisk) {
      throw new IllegalArgumentException(
          "a store whose keys are on disk cannot be sorted: set sorted or onDisk to false");
    }
    if (cacheBytes < 0 || snapshotEveryBytes < 1 || mergeBytesPerSecond < 1) {
      throw new IllegalArgumentException(
          "cacheBytes must be at least 0, snapshotEveryBytes and mergeBytesPerSecond at least 1, were "
              + cacheBytes + ", " + snapshotEveryBytes + " and " + mergeBytesPerSecond);
    }
  }

  /** Forced, unsorted, segments of 64 MiB, 64 MiB of cache, merging at 16 MiB/s. */
  public static LocalOptions in(String directory) {
    return new LocalOptions(
        directory, Durability.FORCED, false, 64 << 20, 64 << 20, 256 << 20, 16 << 20, false);
  }

  /**
   * These options with another directory.
   *
   * @since 0.4.0
   */
  public LocalOptions withDirectory(String directory) {
    return new LocalOptions(
        directory, durability, sorted, segmentBytes, cacheBytes, snapshotEveryBytes,
        mergeBytesPerSecond, onDisk);
  }

  public LocalOptions withDurability(Durability durability) {
    return new LocalOptions(
        directory, durability, sorted, segmentBytes, cacheBytes, snapshotEveryBytes,
        mergeBytesPerSecond, onDisk);
  }

  public LocalOptions withSorted(boolean sorted) {
    return new LocalOptions(
        directory, durability, sorted, segmentBytes, cacheBytes, snapshotEveryBytes,
        mergeBytesPerSecond, onDisk);
  }

  public LocalOptions withSegmentBytes(int segmentBytes) {
    return new LocalOptions(
        directory, durability, sorted, segmentBytes, cacheBytes, snapshotEveryBytes,
        mergeBytesPerSecond, onDisk);
  }

  public LocalOptions withCacheBytes(long cacheBytes) {
    return new LocalOptions(
        directory, durability, sorted, segmentBytes, cacheBytes, snapshotEveryBytes,
        mergeBytesPerSecond, onDisk);
  }

  public LocalOptions withSnapshotEveryBytes(long snapshotEveryBytes) {
    return new LocalOptions(
        directory, durability, sorted, segmentBytes, cacheBytes, snapshotEveryBytes,
        mergeBytesPerSecond, onDisk);
  }

  public LocalOptions withOnDisk(boolean onDisk) {
    return new LocalOptions(
        directory, durability, sorted, segmentBytes, cacheBytes, snapshotEveryBytes,
        mergeBytesPerSecond, onDisk);
  }
}
