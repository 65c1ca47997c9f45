package io.quorate.onnx;

import io.quorate.resilience.Timer;
import java.util.function.LongPredicate;
import java.util.function.LongSupplier;

/**
 * Decides when a session returns its working memory. The runtime does not report that memory, so
 * the size of an input stands for it. Steady traffic keeps the memory. An unusually large run
 * returns it at once, and so does a period without a run of half the largest size. Thread-safe.
 *
 * <p>New batches may wait for up to 1 s while the memory is returned.
 */
final class ArenaShrinkScheduler {
  static final long KEEP_NANOS = 5_000_000_000L;

  /** A run is unusually large if it exceeds all recent ones by this factor. */
  private static final int UNUSUAL = 4;

  /** The memory of more rows is never kept. */
  private static final int MAX_KEPT_ROWS = 4_096;

  private static final long MIN_WAIT_NANOS = 10_000_000L;
  private static final long MAX_WAIT_NANOS = 1_000_000_000L;

  private final LongSupplier clock;
  private final Timer timer;
  private final LongPredicate shrink;

  /** The elements of the largest recent input. A check is scheduled unless this is 0. */
  private long largest;

  /** The end of the last run with at least half of {@link #largest}. */
  private long neededNanos;

  private long lastRunNanos;

  /**
   * Creates a scheduler.
   *
   * @param shrink waits for running computations for up to the given nanoseconds, and frees the
   *     unused memory. Returns false if a computation was still running
   */
  ArenaShrinkScheduler(LongSupplier clock, Timer timer, LongPredicate shrink) {
    this.clock = clock;
    this.timer = timer;
    this.shrink = shrink;
  }

  /** Records a run that has freed its outputs. */
  void afterRun(long elements, int rows, long beganNanos) {
    boolean isUnusual;
    synchronized (this) {
      lastRunNanos = clock.getAsLong() - beganNanos;
      isUnusual = elements > UNUSUAL * largest || rows > MAX_KEPT_ROWS;
      keep(Math.max(1, elements));
    }
    if (isUnusual) {
      shrink.test(0);
    }
  }

  private synchronized void keep(long elements) {
    if (largest == 0) {
      checkAfter(KEEP_NANOS);
    }
    if (2 * elements >= largest) {
      neededNanos = clock.getAsLong();
      largest = Math.max(largest, elements);
    }
  }

  private void checkAfter(long nanos) {
    timer.schedule(nanos, () -> timer.executor().execute(this::check));
  }

  private void check() {
    long kept;
    long waitNanos;
    synchronized (this) {
      long leftNanos = KEEP_NANOS - (clock.getAsLong() - neededNanos);
      if (leftNanos > 0) {
        checkAfter(leftNanos);
        return;
      }
      kept = largest;
      largest = 0;
      waitNanos = Math.min(MAX_WAIT_NANOS, MIN_WAIT_NANOS + 2 * lastRunNanos);
    }
    if (!shrink.test(waitNanos)) {
      keep(kept);
    }
  }
}
