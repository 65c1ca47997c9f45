package io.quorate.replication.training.core;

/**
 * Compares the two places of a reduction by the duration of their steps. Among the workers, one
 * slow link or blocked pair delays every step, whereas the master gives that worker's shards to
 * others. When steps are slow, the master therefore reduces one step itself, as a trial.
 */
final class StepTimes {
  private static final int SLOW_FACTOR = 2;
  private static final int SLOW_STEPS = 2;

  /** The master must be this much faster, so that noise does not decide. */
  private static final double GAIN = 1.25;

  /** The shortest step among the workers since the last trial that the master has lost. */
  private long usualNanos = Long.MAX_VALUE;

  /** The duration of the last trial; 0 if there was none. */
  private long trialNanos;

  /** The number of consecutive slow steps, and their total duration. */
  private int slowSteps;

  private long slowNanos;

  /**
   * Records a step that was reduced among the workers, and returns whether it was slow.
   *
   * @param slowLink true if the transfers of this step point to a slow link
   */
  boolean amongWorkers(long nanos, boolean slowLink) {
    usualNanos = Math.min(usualNanos, nanos);
    // A large job loses much time in a trial, so its last result is trusted.
    boolean slow = (slowLink || nanos / SLOW_FACTOR > usualNanos) && nanos > GAIN * trialNanos;
    slowSteps = slow ? slowSteps + 1 : 0;
    slowNanos = slow ? slowNanos + nanos : 0;
    return slow;
  }

  boolean isTrialDue() {
    return slowSteps >= SLOW_STEPS;
  }

  /** Records the trial, and returns whether the master was faster. */
  boolean tried(long nanos) {
    long meanNanos = slowNanos / slowSteps;
    boolean faster = meanNanos > GAIN * nanos;
    trialNanos = nanos;
    usualNanos = faster ? usualNanos : meanNanos;
    slowSteps = 0;
    slowNanos = 0;
    return faster;
  }
}
