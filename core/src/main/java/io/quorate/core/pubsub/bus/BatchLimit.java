package io.quorate.core.pubsub.bus;

import io.quorate.core.pubsub.BusOptions;

/**
 * The size of a publisher's batches. It shrinks while batches take much longer than usual, since
 * one large batch would hold up the heartbeats on a slow link. Owned by the bus's loop.
 */
final class BatchLimit {
  private static final long MIN_BYTES = 32 << 10;
  private static final int PARTS_OF_TIMEOUT = 32;

  private final long maxBytes;
  private final long queueNanos;
  private long bytes;

  /** Batches from before this time cause no further decrease. */
  private long loweredNanos;

  /** The time of a batch that waits for no other. */
  private long baseNanos = Long.MAX_VALUE;

  BatchLimit(BusOptions options) {
    this.maxBytes = options.maxBatchBytes();
    this.queueNanos = options.timeout().toNanos() / PARTS_OF_TIMEOUT;
    this.bytes = maxBytes;
  }

  long bytes() {
    return bytes;
  }

  /** Returns whether batches have been late repeatedly, unlike after a single outage. */
  boolean isLowered() {
    return bytes < maxBytes / 2;
  }

  /** Records the end of a batch; {@code alone} if no other topic had one under way. */
  void ended(long sentNanos, long nowNanos, boolean alone) {
    long tookNanos = nowNanos - sentNanos;
    baseNanos = alone && bytes <= MIN_BYTES ? tookNanos : Math.min(baseNanos, tookNanos);
    if (tookNanos - baseNanos > 2 * queueNanos) {
      if (bytes == maxBytes || sentNanos - loweredNanos >= 0) {
        bytes = Math.min(bytes, Math.max(MIN_BYTES, bytes / 2));
        loweredNanos = nowNanos;
      }
    } else if (tookNanos - baseNanos < queueNanos) {
      bytes = Math.min(maxBytes, bytes + bytes / 2);
    }
  }
}
