package io.quorate.replication.checkpoint;

import io.quorate.core.lifecycle.Scope;

/** Detects that the transfer of a checkpoint makes no progress. Owned by the event loop. */
final class TransferStallDetector {
  /** A slow disk syncs and verifies the transferred bytes at 10 MB/s, and moves none meanwhile. */
  private static final long VERIFIED_NANOS_PER_BYTE = 100;

  /** A longer gap between two polls is taken for a pause of this process. */
  private static final long MAX_POLL_GAP_NANOS = 5_000_000_000L;

  private final Scope scope;
  private final long stallNanos;
  private long lastBytes;
  private long lastNanos;
  private long polledNanos;

  TransferStallDetector(Scope scope, long stallNanos) {
    this.scope = scope;
    this.stallNanos = stallNanos;
    this.lastNanos = scope.nowNanos();
    this.polledNanos = lastNanos;
  }

  /** As {@link #hasStalled}, for a caller that polls often. A pause of this process is no stall. */
  boolean poll(long bytes) {
    long nowNanos = scope.nowNanos();
    lastNanos += Math.max(0, nowNanos - polledNanos - MAX_POLL_GAP_NANOS);
    polledNanos = nowNanos;
    return hasStalled(bytes);
  }

  /** Returns whether the count of transferred {@code bytes} has been the same for too long. */
  boolean hasStalled(long bytes) {
    if (bytes != lastBytes) {
      lastBytes = bytes;
      lastNanos = scope.nowNanos();
    }
    return scope.nowNanos() - lastNanos > stallNanos + bytes * VERIFIED_NANOS_PER_BYTE;
  }
}
