package io.quorate.resilience.serving;

/**
 * Detects a lasting backlog of a {@link BatchQueue} whose callers do not leave. Not thread-safe.
 *
 * <p>In the order of arrival, such a backlog delays every answer. If new requests pass it, the
 * model computes as many answers, and most of them are prompt. A request is passed only for a
 * limited time, so that it gets its answer too.
 */
final class QueueBacklogDetector {
  /** Shorter queues keep their order: workers that each wait for an answer form them. */
  private static final int LONG_QUEUE = 3_000;

  /** A longer wait leaves no time for an answer within 100 ms. */
  private static final long PROMPT_NANOS = 75_000_000;

  /** A queue that shrinks within this time was a burst. */
  private static final long LASTING_NANOS = 250_000_000;

  private static final long MAX_PASSED_NANOS = 5_000_000_000L;

  private boolean isLong;
  private long longSinceNanos;
  private boolean isLasting;

  /** The longest time for which a request is passed; lower once a caller has left. */
  private long passedNanos = MAX_PASSED_NANOS;

  /** Records the length of the queue and the wait of its oldest request before a batch. */
  void beginBatch(int length, long waitedNanos, long nowNanos) {
    if (length < (isLasting ? LONG_QUEUE / 2 : LONG_QUEUE)) {
      isLong = false;
      isLasting = false;
      passedNanos = MAX_PASSED_NANOS;
    } else if (!isLong) {
      isLong = true;
      longSinceNanos = nowNanos;
    } else {
      isLasting |= nowNanos - longSinceNanos >= LASTING_NANOS && waitedNanos > PROMPT_NANOS;
    }
  }

  /** Records that the caller of the oldest request has left. */
  void lost(long waitedNanos) {
    passedNanos = Math.min(passedNanos, waitedNanos / 2);
  }

  boolean isLasting() {
    return isLasting;
  }

  /** Returns whether the newest request of a lasting backlog goes before the oldest. */
  boolean mayPass(BatchQueue.Item newest, BatchQueue.Item oldest, long nowNanos) {
    return nowNanos - newest.arrivedNanos <= PROMPT_NANOS
        && nowNanos - oldest.arrivedNanos < Math.min(passedNanos, oldest.timeoutNanos / 2);
  }
}
