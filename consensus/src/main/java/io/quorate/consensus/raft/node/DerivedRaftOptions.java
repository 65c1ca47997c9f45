package io.quorate.consensus.raft.node;

import io.quorate.consensus.raft.RaftOptions;
import io.quorate.consensus.raft.client.CommandSubmitter;
import io.quorate.consensus.raft.core.CoreOptions;
import io.quorate.core.wal.WalOptions;

/** Derives the options of the log and the core from those of users. */
final class DerivedRaftOptions {
  private static final int MIB = 1 << 20;
  private static final int UNIT_RESERVE_BYTES = 64 << 10;

  private DerivedRaftOptions() {}

  /** Small files for small commands, so that a log with few entries needs little room. */
  static WalOptions wal(RaftOptions options, String identity) {
    int maxUnitBytes =
        Math.max(CommandSubmitter.MAX_BATCH_BYTES, options.maxCommandBytes()) + UNIT_RESERVE_BYTES;
    int segmentBytes = (int) Math.min(16L * MIB, Math.max(options.snapshotLogBytes(), 1));
    segmentBytes = Math.max(segmentBytes, 2 * maxUnitBytes + UNIT_RESERVE_BYTES);
    // The core keeps the entries that it will soon need, so the log needs no cache.
    return WalOptions.of(identity)
        .withSegmentBytes(segmentBytes)
        .withMaxRecordBytes(maxUnitBytes)
        .withCacheBytes(0);
  }

  static CoreOptions core(RaftOptions options, int priority) {
    long timeoutNanos = options.electionTimeout().toNanos();
    return new CoreOptions(
        timeoutNanos,
        timeoutNanos / 6,
        CommandSubmitter.MAX_BATCH_BYTES / 2,
        4L * MIB,
        options.maxQueuedBytes() * 2,
        priority);
  }
}
