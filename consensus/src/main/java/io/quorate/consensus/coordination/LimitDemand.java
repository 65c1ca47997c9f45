package io.quorate.consensus.coordination;

import java.util.concurrent.atomic.AtomicLong;

/**
 * Estimates how many permits of a limit one process needs. Methods that record requests are
 * thread-safe; the others belong to the loop of the limit.
 */
final class LimitDemand {
  /** The size of a reservation, as a multiple of the demand so far. */
  private static final double MARGIN = 1.5;

  private final long periodNanos;

  /** Permits requested since the last reservation, granted or not. */
  private final AtomicLong asked = new AtomicLong();

  /** The largest request of a single call. */
  private final AtomicLong largest = new AtomicLong();

  /** The largest refused request since the last reservation; 0 if there was none. */
  private final AtomicLong refused = new AtomicLong();

  /** Permits that a refused call needs, until they are reserved or a window has passed. */
  private long missing;

  private long missingSinceNanos;

  /** An estimate of the permits requested in the last period. */
  private double estimate;

  /** The part of {@link #estimate} since the present reservation. */
  private long lately;

  /** The time of the present reservation. */
  private long countedNanos;

  LimitDemand(long periodNanos, long nowNanos) {
    this.periodNanos = periodNanos;
    this.countedNanos = nowNanos;
  }

  /** Records a request. */
  void asked(long permits) {
    asked.addAndGet(permits);
    if (permits > largest.get()) {
      largest.accumulateAndGet(permits, Math::max);
    }
  }

  /** Records a refused request; returns whether it is the first since the last reservation. */
  boolean refused(long permits) {
    return refused.getAndAccumulate(permits, Math::max) == 0;
  }

  /**
   * Counts the requests until {@code nowNanos}, when a new reservation begins, which lasts for
   * {@code windowNanos}.
   */
  void count(long nowNanos, long windowNanos) {
    lately = asked.getAndSet(0);
    estimate = estimate * Math.exp(-(double) (nowNanos - countedNanos) / periodNanos) + lately;
    countedNanos = nowNanos;
    long refusedNow = refused.getAndSet(0);
    if (refusedNow >= missing || nowNanos - missingSinceNanos > windowNanos) {
      missing = refusedNow;
      missingSinceNanos = nowNanos;
    }
  }

  /** Removes a request that will not be repeated from the estimate. */
  void withdraw(long permits) {
    estimate = Math.max(0, estimate - permits);
  }

  /** Returns the last count to the next one, because the reservation has failed. */
  void countAgain() {
    asked.addAndGet(lately);
    estimate -= lately;
  }

  /**
   * The permits needed in the next window.
   *
   * @param windowNanos its length
   * @param waits permits for which callers are waiting
   * @param limit the present limit
   */
  long inNextWindow(long windowNanos, long waits, long limit) {
    double soon = MARGIN * estimate * windowNanos / periodNanos;
    return (long) Math.min(limit, Math.max(missing, lately + waits + soon));
  }

  /** The permits needed in a period. */
  double inPeriod() {
    return estimate;
  }

  /**
   * Returns whether there have been hardly any requests for a period, and none since the last
   * count.
   */
  boolean isNone() {
    return asked.get() == 0 && estimate < 1;
  }

  long largest() {
    return largest.get();
  }

  long missing() {
    return missing;
  }

  /** Records that {@code permits} are available; returns whether a refused call needs more. */
  boolean isMissing(long permits) {
    if (permits >= missing) {
      missing = 0;
    }
    return missing > 0 || refused.get() > 0;
  }
}
