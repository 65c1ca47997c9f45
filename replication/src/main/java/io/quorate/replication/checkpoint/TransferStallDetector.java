package io.quorate.replication.checkpoint;

import io.quorate.core.lifecycle.Scope;

/** Detects that the transfer of a checkpoint makes no progress. Owned by the event loop. */
final class TransferStallDetector {
  /** A slow disk syncs and verifies the transferred bytes at 10 MB/s, and moves none meanwhile. */
  private static final long VERIFIED_NANOS_PER_BYTE = 100;

  private final Scope scope;
  private final long stallNanos;
  private long lastBytes;
  private long lastNanos;

  TransferStallDetector(Scope scope, long stallNanos) {
    this.scope = scope;
    this.stallNanos = stallNanos;
    this.lastNanos = scope.nowNanos();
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
