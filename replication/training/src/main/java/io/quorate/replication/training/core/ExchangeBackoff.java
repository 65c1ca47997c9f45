package io.quorate.replication.training.core;

/**
 * Decides when the workers' exchange is abandoned, and for how many steps. An exchange fails if it
 * takes longer than a whole step through the master, or loses a member. The first failure only
 * changes the roster, unless the exchange has stalled, as it would again behind a firewall. Each
 * further one leaves twice as many steps to the master, until as many exchanges in a row succeed.
 */
final class ExchangeBackoff {
  /** Shorter stalls come from threads and garbage collection, and are not worth a repetition. */
  private static final long MIN_STALL_NANOS = 100_000_000;

  private static final int FIRST_PAUSE_STEPS = 16;
  private static final int MAX_DOUBLINGS = 4;

  /** The beginning of the present computation or exchange. */
  private long beganNanos;

  /** The duration of a step through the master; an estimate until one was {@link #measured}. */
  private long masterNanos;

  private boolean measured;

  /** The duration of the last good exchange. */
  private long exchangeNanos;

  /** The time after which the present exchange has stalled. */
  private long limitNanos;

  private int failures;
  private int pauseSteps;

  /** The good exchanges that are still needed to clear the failures. */
  private int probationSteps;

  /** Begins an attempt at a step, and returns whether the workers may add its gradients. */
  boolean begin(long nowNanos) {
    beganNanos = nowNanos;
    pauseSteps = Math.max(-1, pauseSteps - 1);
    return pauseSteps < 0;
  }

  void deliveredToMaster(long nowNanos) {
    masterNanos = nowNanos - beganNanos;
    measured = true;
  }

  /**
   * Begins an exchange. Before it, the workers may have fetched {@code moreThanParameters}.
   *
   * @return its expected time; at first, that of the download and the computation
   */
  long exchange(long nowNanos, int members, boolean moreThanParameters) {
    long computingNanos = nowNanos - beganNanos;
    if (!measured && !moreThanParameters) {
      // The upload of the gradients would take at most as long as download and computation.
      masterNanos = Math.max(masterNanos, 2 * computingNanos);
    }
    // The master's link would carry the exchange of each member, and a repetition computes again.
    long repetitionNanos = 2 * members * exchangeNanos + computingNanos / 2;
    limitNanos = exchangeNanos == 0 ? masterNanos : Math.min(masterNanos, repetitionNanos);
    beganNanos = nowNanos;
    return exchangeNanos == 0 ? computingNanos : exchangeNanos;
  }

  boolean isLate(long nowNanos) {
    return nowNanos - beganNanos > MIN_STALL_NANOS + limitNanos;
  }

  /** Ends an exchange, and returns whether it was quick enough. */
  boolean exchanged(long nowNanos) {
    if (nowNanos - beganNanos > masterNanos) {
      return false;
    }
    exchangeNanos = nowNanos - beganNanos;
    probationSteps = Math.max(0, probationSteps - 1);
    failures = probationSteps == 0 ? 0 : failures;
    return true;
  }

  long exchangeNanos() {
    return exchangeNanos;
  }

  /** Returns the steps that the master takes after a failure, which may be {@code lasting}. */
  int failed(boolean lasting) {
    failures = Math.max(failures + 1, lasting ? 2 : 1);
    pauseSteps = failures == 1 ? 0 : FIRST_PAUSE_STEPS << Math.min(failures - 2, MAX_DOUBLINGS);
    probationSteps = pauseSteps;
    return pauseSteps;
  }
}
