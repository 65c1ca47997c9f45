package io.quorate.replication.training.core;

import io.quorate.replication.training.TrainingOptions;
import java.util.ArrayDeque;
import java.util.Collections;
import java.util.Deque;

/**
 * Limits the time for which a step waits for copies of the state.
 *
 * <p>A state has at most three vectors, and each step moves at least one. So a worker that needs
 * the time of many steps for its copy would also slow every later step.
 */
final class CopyWaitPolicy {
  /** The steps whose time a copy may take. */
  private static final int STEPS_PER_COPY = 8;

  private static final int RECENT_STEPS = 8;

  private final long workerTimeoutNanos;
  private final long longestNanos;

  /** The durations of the last steps, without their waits. */
  private final Deque<Long> recentNanos = new ArrayDeque<>();

  private long observedNanos;

  /** The time for which the present step has waited, in all and until its last successful copy. */
  private long waitedNanos;

  private long succeededNanos;

  /** The most copies that have shared the source's link in this step. */
  private int copies;

  CopyWaitPolicy(TrainingOptions.Limits limits, long nowNanos) {
    this.workerTimeoutNanos = limits.workerTimeout().toNanos();
    this.longestNanos = limits.stepTimeout().toNanos() / 2;
    this.observedNanos = nowNanos;
  }

  /** Accounts for the time since the last call, in which {@code running} copies were under way. */
  void observe(boolean waits, int running, long nowNanos) {
    waitedNanos += waits ? nowNanos - observedNanos : 0;
    observedNanos = nowNanos;
    copies = Math.max(copies, running);
  }

  long waitedNanos() {
    return waitedNanos;
  }

  /** A copy has ended, which shows the time that the others may need. */
  void succeeded() {
    succeededNanos = waitedNanos;
  }

  /** A step has been committed after {@code durationNanos}, which include its waits. */
  void stepped(long durationNanos) {
    recentNanos.addLast(Math.max(0, durationNanos - waitedNanos));
    if (recentNanos.size() > RECENT_STEPS) {
      recentNanos.removeFirst();
    }
  }

  /** Begins another step. */
  void restart() {
    waitedNanos = 0;
    succeededNanos = 0;
    copies = 0;
  }

  /** Returns whether the step has waited as long as any step may. */
  boolean isExhausted() {
    return waitedNanos > longestNanos;
  }

  /**
   * Returns whether the step should continue without the copying workers.
   *
   * @param workNanos the time of the present step without its waits
   * @param isAlone true if no second replica has the state
   */
  boolean isOverdue(long workNanos, boolean isAlone) {
    if (recentNanos.isEmpty() && isAlone) {
      // Neither a step nor a copy has shown the speed of the links.
      return isExhausted();
    }
    double stepNanos = recentNanos.isEmpty() ? workNanos : Collections.min(recentNanos);
    return isExhausted()
        || waitedNanos - workerTimeoutNanos
            > 2.0 * succeededNanos + stepNanos * STEPS_PER_COPY * copies;
  }
}
