package io.quorate.core.flow;

/**
 * The round trip of one piece of a transfer, and the limit on the bytes in flight that it suggests.
 *
 * @param bytes the size of the piece
 * @param distanceNanos the round trip without a queue
 * @param resendNanos the delay of a recent retransmission, or 0
 * @param pacingNanos the delay that TCP's pacing explains, or 0
 */
record TransferSample(
    int bytes, long tookNanos, long distanceNanos, long resendNanos, long pacingNanos) {
  /**
   * A call crosses up to four queues, which together must stay below the delay at which a {@link
   * LinkBudget} shrinks. Transfers then give way first.
   */
  private static final long QUEUE_NANOS = 20_000_000;

  /** Between regions, the queue is at most the distance divided by this number. */
  private static final int PART_BETWEEN_REGIONS = 4;

  /** The queue of a lane that outranks calls: longer than that of a full {@link LinkBudget}. */
  private static final long OUTRANKING_NANOS = 150_000_000;

  /** A long path needs a queue of its distance divided by this number to stay busy. */
  private static final int PART_OF_DISTANCE = 6;

  private static final int LARGE_BYTES = 64 << 10;

  /** Values cannot be divided. This many large ones may queue for longer, to fill a long link. */
  private static final int FEW_PIECES = 3;

  /** The longest queue of so few pieces, besides half of the round trip. */
  private static final long MAX_QUEUE_NANOS = 100_000_000;

  /** The factor by which a limit may grow in one round trip. */
  private static final int MAX_GROWTH = 4;

  long delayNanos() {
    return Math.max(1, tookNanos - distanceNanos);
  }

  /** The delay that any piece may have on this path. */
  long queueNanos() {
    return losslessQueueNanos() + resendNanos / 2;
  }

  /** On the shortest paths, threads, disks and jitter need the whole allowance. */
  private long losslessQueueNanos() {
    long partNanos = distanceNanos / PART_BETWEEN_REGIONS;
    return partNanos < QUEUE_NANOS / 2 ? QUEUE_NANOS : Math.min(QUEUE_NANOS, partNanos);
  }

  /** Returns whether the delay is too long, and a lost packet does not explain it. */
  boolean isLate(long carriedBytes) {
    return delayNanos() > Math.max(allowedNanos(carriedBytes), losslessQueueNanos() + resendNanos);
  }

  /**
   * The limit at which the queue would have the allowed length.
   *
   * @param carriedBytes the bytes that were answered while the piece was in flight, with its own
   * @param isLinkFull true if more bytes would only add to the queue
   */
  long limitBytes(long carriedBytes, boolean isLinkFull) {
    double allowedNanos = allowedNanos(carriedBytes);
    // Most bytes of a long path travel, so a small change of the limit changes the queue a lot.
    // Counting half of them frees room for calls sooner. A queue of several round trips is the
    // transfer's own, and needs no such margin.
    double travelNanos =
        isLinkFull || delayNanos() > allowedNanos
            ? Math.min(distanceNanos, Math.max(distanceNanos / 2.0, delayNanos() - distanceNanos))
            : 0;
    return scale(carriedBytes, (allowedNanos + travelNanos) / (delayNanos() + travelNanos));
  }

  /** As {@link #limitBytes}, for a transfer that outranks calls. */
  long outrankingLimitBytes(long carriedBytes) {
    return scale(carriedBytes, (OUTRANKING_NANOS + distanceNanos / 2.0) / delayNanos());
  }

  private double allowedNanos(long carriedBytes) {
    double largePart = bytes < LARGE_BYTES ? 0 : (double) bytes / carriedBytes;
    double fewNanos = FEW_PIECES * largePart * delayNanos();
    long pathNanos = Math.max(distanceNanos / PART_OF_DISTANCE, pacingNanos);
    long smallNanos = Math.max(queueNanos(), pathNanos);
    return Math.max(smallNanos, Math.min(fewNanos, MAX_QUEUE_NANOS + distanceNanos / 2.0));
  }

  private static long scale(long carriedBytes, double factor) {
    return (long) (carriedBytes * Math.min(MAX_GROWTH, factor));
  }
}
