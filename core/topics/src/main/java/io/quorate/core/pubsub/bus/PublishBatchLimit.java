package io.quorate.core.pubsub.bus;

import io.quorate.core.pubsub.BusOptions;
import io.quorate.core.pubsub.Message;
import io.quorate.core.pubsub.broker.MessageAccessHolder;
import java.util.function.LongSupplier;

/**
 * The size of a publisher's batches. It follows the bytes that the link carries in a short time,
 * since one large batch would hold up the heartbeats on a slow link. Owned by the bus's loop.
 */
final class PublishBatchLimit {
  private static final long MIN_BYTES = 32 << 10;
  private static final long FIRST_BYTES = 64 << 10;

  /** The time for which a batch may occupy the link: less than the default election timeout. */
  private static final long BURST_NANOS = 220_000_000;

  private static final int SLOW_BATCHES = 3;

  private static final int HEADER_LENGTHS_BYTES = 4;

  /** The most bytes for the lengths and flags of a message; and with its producer and time. */
  private static final int PLAIN_BYTES = 12;

  private static final int STAMPED_BYTES = 112;

  private final long maxBytes;
  private final LongSupplier turnBytes;
  private long bytes;

  /** The consecutive batches that took a good part of {@link #BURST_NANOS}. */
  private int slowBatches;

  /** The time of a batch that waits for no other. */
  private long baseNanos = Long.MAX_VALUE;

  PublishBatchLimit(BusOptions options, LongSupplier turnBytes) {
    this.turnBytes = turnBytes;
    this.maxBytes = options.maxBatchBytes();
    this.bytes = Math.min(FIRST_BYTES, maxBytes);
  }

  /** The most bytes of a message in a batch: a character takes up to three. */
  static long bytesOf(Message message) {
    int payloadBytes = message.unwrap().length;
    boolean stamped =
        MessageAccessHolder.get().producerOf(message).isPresent()
            || message.deliverAt().isPresent();
    return payloadBytes
        + (stamped ? STAMPED_BYTES : PLAIN_BYTES)
        + 3L * (message.sizeBytes() - payloadBytes)
        + HEADER_LENGTHS_BYTES * message.headers().size();
  }

  long bytes() {
    return Math.min(bytes, Math.max(MIN_BYTES, turnBytes.getAsLong()));
  }

  /** Returns whether batches have been late repeatedly, unlike after a single outage. */
  boolean isLowered() {
    return slowBatches == SLOW_BATCHES && bytes < maxBytes / 2;
  }

  /**
   * Records the end of a batch.
   *
   * @param batchBytes its size, with the batches of its topic behind which it was sent
   * @param alone whether no other topic had a batch under way
   */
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
