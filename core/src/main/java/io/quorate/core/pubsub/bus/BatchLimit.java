package io.quorate.core.pubsub.bus;

import io.quorate.core.flow.LinkBudget;
import io.quorate.core.pubsub.BusOptions;

/**
 * The size of a publisher's batches. It follows the bytes that the link carries in a short time,
 * since one large batch would hold up the heartbeats on a slow link. Owned by the bus's loop.
 */
final class BatchLimit {
  private static final long MIN_BYTES = 32 << 10;
  private static final long FIRST_BYTES = 64 << 10;

  /** The time for which a batch may occupy the link: less than the default election timeout. */
  private static final long BURST_NANOS = 220_000_000;

  private static final int SLOW_BATCHES = 3;

  private final long maxBytes;
  private final LinkBudget link;
  private long bytes;

  /** The consecutive batches that took a good part of {@link #BURST_NANOS}. */
  private int slowBatches;

  /** The time of a batch that waits for no other. */
  private long baseNanos = Long.MAX_VALUE;

  BatchLimit(BusOptions options, LinkBudget link) {
    this.link = link;
    this.maxBytes = options.maxBatchBytes();
    this.bytes = Math.min(FIRST_BYTES, maxBytes);
  }

  long bytes() {
    return Math.min(bytes, Math.max(MIN_BYTES, link.turnBytes()));
  }

  /** Returns whether batches have been late repeatedly, unlike after a single outage. */
  boolean isLowered() {
    return slowBatches == SLOW_BATCHES && bytes < maxBytes / 2;
  }

  /** Records the end of a batch; {@code alone} if no other topic had one under way. */
  void ended(long batchBytes, long tookNanos, boolean alone) {
    baseNanos = Math.min(baseNanos, tookNanos);
    // The link is idle for a round trip after each batch, so distant brokers get longer batches.
    long burstNanos = Math.min(BURST_NANOS, BURST_NANOS / 2 + baseNanos);
    if (alone && bytes <= MIN_BYTES) {
      // The path has become longer. A part of the delay may be the queue of other publishers.
      baseNanos = Math.max(baseNanos, tookNanos - burstNanos * 3 / 4);
    }
    long extraNanos = Math.max(burstNanos / 2, tookNanos - baseNanos);
    long fitting = batchBytes * burstNanos / extraNanos;
    long next =
        extraNanos > burstNanos
            ? Math.min(bytes, Math.max(bytes / 2, fitting))
            : Math.max(bytes, fitting);
    bytes = Math.min(maxBytes, Math.max(MIN_BYTES, next));
    slowBatches = extraNanos > burstNanos / 2 ? Math.min(SLOW_BATCHES, slowBatches + 1) : 0;
  }
}
