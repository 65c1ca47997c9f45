package io.quorate.core.flow;

/**
 * Decides whether the next batch of a topic or a Raft group lingers for new messages from the
 * callers that were just answered. Not thread-safe.
 *
 * <p>Callers that call again after each answer would otherwise split into two groups that take
 * turns, and each batch would have half the size for the same cost. So a batch waits for as many
 * new messages as were just answered, for up to half of the last round trip. It waits only if the
 * messages arrived in that time after the last few batches. A steady stream needs a whole round
 * trip to replace all messages in flight, so it is rarely delayed.
 */
public final class BatchLingerPolicy {
  /** Consecutive batches whose callers must have returned in time. */
  private static final int EVIDENCE = 3;

  /** Shorter round trips are not worth the risk of a timer, which may be a millisecond late. */
  private static final long MIN_TRIP_NANOS = 200_000;

  private static final long MAX_WAIT_NANOS = 2_000_000;

  /** The messages of the last batch for which no new one has arrived in time. */
  private int missing;

  private long endNanos;
  private int promptBatches;

  /** Creates an instance that lets the first batches leave at once. */
  public BatchLingerPolicy() {}

  /** Records the answers for a batch of {@code count} messages. */
  public void answered(int count, long sentNanos, long nowNanos) {
    if (missing > 0 && endNanos - nowNanos > 0) {
      // Batches that overlap share one wait.
      missing += count;
      return;
    }
    long tripNanos = nowNanos - sentNanos;
    if (missing > 0 || tripNanos < MIN_TRIP_NANOS) {
      promptBatches = 0;
    }
    missing = count;
    endNanos = nowNanos + Math.min(MAX_WAIT_NANOS, tripNanos / 2);
  }

  /** Records a new message. */
  public void arrived(long nowNanos) {
    if (missing > 0 && endNanos - nowNanos > 0 && --missing == 0) {
      promptBatches = Math.min(EVIDENCE, promptBatches + 1);
    }
  }

  /** The time for which the next batch should still wait; 0 to send it now. */
  public long waitNanos(long nowNanos) {
    return promptBatches == EVIDENCE && missing > 0 ? Math.max(0, endNanos - nowNanos) : 0;
  }
}
