package io.quorate.replication.training.core;

import io.quorate.replication.training.TrainingOptions;

/**
 * Decides when a master hands its job over because the steps wait for its own replica.
 *
 * <p>The time of those waits adds up, and all other time is subtracted. So a replica that hangs or
 * is always slow reaches the limit, and an occasional pause does not. A new master repeats the
 * round, so the limit includes the time that the round has taken.
 */
public final class ReplicaLagMonitor {
  private static final int WORKER_TIMEOUTS = 5;

  private final TrainingOptions.Limits limits;
  private long observedNanos;

  /** The waits minus the time between them; at least 0. */
  private long lagNanos;

  /** The time since the last commit, without the waits. */
  private long roundNanos;

  /** A master stays until its first commit, so that a job advances even if every master lags. */
  private boolean hasCommitted;

  public ReplicaLagMonitor(TrainingOptions.Limits limits, long nowNanos) {
    this.limits = limits;
    this.observedNanos = nowNanos;
  }

  public void committed() {
    hasCommitted = true;
    roundNanos = 0;
  }

  /** Accounts for the time since the last call, and returns whether the master should resign. */
  public boolean observe(boolean waits, long nowNanos) {
    long passedNanos = nowNanos - observedNanos;
    observedNanos = nowNanos;
    if (!waits) {
      lagNanos = Math.max(0, lagNanos - passedNanos);
      roundNanos += passedNanos;
      return false;
    }
    lagNanos += passedNanos;
    return hasCommitted && isTooLate(limits, lagNanos, roundNanos);
  }

  /** Returns whether a round of {@code roundNanos} should wait no longer for a lagging replica. */
  static boolean isTooLate(TrainingOptions.Limits limits, long lagNanos, long roundNanos) {
    double timeoutNanos = limits.workerTimeout().toNanos();
    double leftNanos = limits.stepTimeout().toNanos() - roundNanos;
    return lagNanos > timeoutNanos
        && lagNanos > Math.min(WORKER_TIMEOUTS * timeoutNanos + roundNanos, leftNanos / 2);
  }
}
