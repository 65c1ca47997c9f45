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

  /** Records the end of a batch; {@code alone} if no other topic had one under way. */
  void ended(long tookNanos, boolean alone) {
    baseNanos = alone && bytes <= MIN_BYTES ? tookNanos : Math.min(baseNanos, tookNanos);
    if (tookNanos - baseNanos > 2 * queueNanos) {
      bytes = Math.min(bytes, Math.max(MIN_BYTES, bytes / 2));
    } else if (tookNanos - baseNanos < queueNanos) {
      bytes = Math.min(maxBytes, bytes + bytes / 2);
    }
  }
}
