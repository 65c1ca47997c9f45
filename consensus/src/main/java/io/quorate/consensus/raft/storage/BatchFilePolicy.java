package io.quorate.consensus.raft.storage;

import io.quorate.core.Clock;
import io.quorate.core.Faults;

/**
 * Decides which units of a {@link BatchFileJournal} are worth a file. The file saves a second write
 * of the bytes, but the unit waits for one more sync. A slow disk repays that only while much is
 * being written, so a caller that waits for each of its commands never pays for it there.
 */
final class BatchFilePolicy {
  /** Smaller units are not worth a sync of their own. */
  private static final int MIN_UNIT_BYTES = 64 << 10;

  /** Lets a simulation with few messages use files. */
  private static final int SMALL_UNIT_BYTES = 512;

  /** A sync of up to this time is always worth the write that it saves. */
  private static final long CHEAP_SYNC_NANOS = 2_000_000;

  /** The time in which a slow disk writes a byte: 125 MB a second. */
  private static final int BYTE_NANOS = 8;

  /** Units come in bursts, so the disk counts as busy for this time after it was. */
  private static final long BUSY_NANOS = 1_000_000_000;

  private final Clock clock;
  private final Faults faults;

  /** The usual time of a sync while the disk had the least work. */
  private long syncNanos = Long.MAX_VALUE;

  /** True while syncs are cheap. */
  private boolean isQuick;

  private long busyUntilNanos;

  BatchFilePolicy(Clock clock, Faults faults) {
    this.clock = clock;
    this.faults = faults;
    this.busyUntilNanos = clock.monotonicNanos();
  }

  /** Notes the usual time of a sync before each unit; 0 if that is unknown. */
  void observe(long usualSyncNanos) {
    if (usualSyncNanos > 0) {
      isQuick = usualSyncNanos <= CHEAP_SYNC_NANOS;
      syncNanos = Math.min(syncNanos, usualSyncNanos);
    }
  }

  /** Judges a unit of {@code bytes} that follows {@code unsyncedBytes} of earlier ones. */
  boolean isWorthAFile(long bytes, long unsyncedBytes) {
    if (bytes < MIN_UNIT_BYTES) {
      return bytes >= SMALL_UNIT_BYTES && faults.buggify("raft.small-batch-files");
    }
    long nowNanos = clock.monotonicNanos();
    if (unsyncedBytes >= Math.max(MIN_UNIT_BYTES, (syncNanos - CHEAP_SYNC_NANOS) / BYTE_NANOS)) {
      busyUntilNanos = nowNanos + BUSY_NANOS;
    }
    return isQuick || busyUntilNanos - nowNanos > 0;
  }
}
