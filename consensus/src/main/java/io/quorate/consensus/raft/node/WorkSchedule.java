package io.quorate.consensus.raft.node;

import io.quorate.consensus.raft.RaftOptions;

/**
 * Decides at which ticks a group does its periodic work: timers, snapshots and counting memory. A
 * node with many groups would spend much of its time loading their data into the processor's
 * caches, so entries and heartbeats postpone the work, for up to an election time-out. Owned by the
 * group's loop.
 */
final class WorkSchedule {
  /** The work is not postponed once the log has grown this much. */
  private static final long MAX_GROWN_BYTES = 4 << 10;

  private final long maxPauseNanos;
  private final long maxGrownBytes;
  private long dueNanos;
  private long latestNanos;

  /** Bytes that were committed since the last work. */
  private long grownBytes;

  WorkSchedule(RaftOptions options) {
    this.maxPauseNanos = options.electionTimeout().toNanos();
    this.maxGrownBytes = Math.min(MAX_GROWN_BYTES, options.snapshotLogBytes());
  }

  boolean isDue(long nowNanos) {
    return nowNanos - dueNanos >= 0 || grownBytes >= maxGrownBytes;
  }

  /** Makes the work due at {@code nanos} at the latest, however busy the group is. */
  void dueAt(long nanos) {
    dueNanos = nanos;
    latestNanos = nanos;
  }

  /** Records the work, after which the core needs no tick for {@code calmNanos}. */
  void worked(long nowNanos, long calmNanos) {
    grownBytes = 0;
    postpone(nowNanos, calmNanos, true);
  }

  /**
   * Records a step after which the core needs no tick for {@code calmNanos}.
   *
   * @param nothingOverdue true if the group has just done its work, or has rested until now
   */
  void postpone(long nowNanos, long calmNanos, boolean nothingOverdue) {
    if (nothingOverdue) {
      latestNanos = nowNanos + maxPauseNanos;
    }
    dueNanos = nowNanos + Math.min(calmNanos, latestNanos - nowNanos);
  }

  void committed(long bytes) {
    grownBytes += bytes;
  }
}
