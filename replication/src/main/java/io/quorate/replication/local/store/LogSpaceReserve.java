package io.quorate.replication.local.store;

import java.util.function.Supplier;

/**
 * The disk space that a log keeps free so that it can shrink. Belongs to the loop.
 *
 * <p>A merge copies the live records of a segment before it deletes the file. A group is never
 * divided, so a burst or a large value can make a segment many times longer than usual. The reserve
 * then grows by that excess.
 */
final class LogSpaceReserve {
  /** A log of up to this many segments has no reserve. */
  private static final int SEGMENTS_WITHOUT_RESERVE = 8;

  /** The segments that values must leave free. */
  private static final int RESERVED_FROM_VALUES = 4;

  /** The segments that deletions must leave free for merging. */
  private static final int RESERVED_FROM_DELETIONS = 2;

  /** Merging gives each key a new place, so an index on disk grows by about two copies of it. */
  private static final int INDEX_BYTES_PER_KEY = 128;

  private final SegmentFiles files;
  private final Supplier<LogIndexStatistics> totals;
  private final boolean indexOnDisk;

  LogSpaceReserve(SegmentFiles files, Supplier<LogIndexStatistics> totals, boolean indexOnDisk) {
    this.files = files;
    this.totals = totals;
    this.indexOnDisk = indexOnDisk;
  }

  /** The bytes that values must leave free, if {@code unwrittenBytes} are still to be written. */
  long fromValues(long unwrittenBytes) {
    if (!isKept(unwrittenBytes)) {
      return 0;
    }
    long indexBytes = indexOnDisk ? INDEX_BYTES_PER_KEY * totals.get().keys() : 0;
    return RESERVED_FROM_VALUES * files.stepBytes() + excessBytes(unwrittenBytes) + indexBytes;
  }

  /** Returns whether a disk with {@code roomBytes} will refuse values after a few more segments. */
  boolean isNear(long roomBytes) {
    return isKept(0) && roomBytes < fromValues(0) + RESERVED_FROM_VALUES * files.stepBytes();
  }

  /** Returns whether a deletion of {@code bytes} may use the reserve. */
  boolean allowsDeletion(long bytes, long roomBytes) {
    long spareBytes = roomBytes - RESERVED_FROM_DELETIONS * files.stepBytes();
    long excessBytes = excessBytes(0);
    // If the longest segment cannot be merged anyway, only more deletions can change that.
    boolean canMerge = roomBytes >= files.stepBytes() + excessBytes;
    return isKept(0) && bytes <= spareBytes - (canMerge ? excessBytes : 0);
  }

  /** The room that merging the oldest segment needs. */
  long mergeBytes() {
    return files.stepBytes() + excessOf(liveBytesAtMost(files.oldestBytes()));
  }

  private boolean isKept(long unwrittenBytes) {
    return files.totalBytes() + unwrittenBytes
        > (long) SEGMENTS_WITHOUT_RESERVE * files.segmentBytes();
  }

  private long excessBytes(long unwrittenBytes) {
    return excessOf(Math.max(unwrittenBytes, liveBytesAtMost(files.longestBytes())));
  }

  private long excessOf(long bytes) {
    return Math.max(0, bytes - files.segmentBytes());
  }

  private long liveBytesAtMost(long bytes) {
    return Math.min(bytes, totals.get().liveBytes());
  }
}
