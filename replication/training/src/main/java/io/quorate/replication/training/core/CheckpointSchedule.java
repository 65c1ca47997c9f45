package io.quorate.replication.training.core;

import io.quorate.replication.training.TrainingOptions;

/**
 * Decides when a checkpoint is due in a job without an explicit interval. A job on arrays counts
 * steps. A job of replicas follows the time, since its steps may be much shorter than a save.
 */
public final class CheckpointSchedule {
  private static final int DEFAULT_STEPS = 100;
  private static final long MIN_PAUSE_NANOS = 30_000_000_000L;

  /** With this multiple of a save as the pause, saves run for less than 3 % of the time. */
  private static final int PAUSE_FACTOR = 33;

  private long dueNanos;
  private long pauseNanos = MIN_PAUSE_NANOS;

  /** The duration of the last successful save; 0 before the first. */
  private long lastSaveNanos;

  public CheckpointSchedule(long nowNanos) {
    this.dueNanos = nowNanos + MIN_PAUSE_NANOS;
  }

  /** The steps between two checkpoints of a job on arrays. */
  public static int steps(TrainingOptions options) {
    int every = options.limits().checkpointEvery();
    return every == 0 ? DEFAULT_STEPS : every;
  }

  /** Records a save. The shorter of the last two sets the pause, so one stall changes nothing. */
  public void saved(long beganNanos, long nowNanos) {
    long saveNanos = nowNanos - beganNanos;
    pauseNanos = Math.max(MIN_PAUSE_NANOS, PAUSE_FACTOR * Math.min(saveNanos, lastSaveNanos));
    lastSaveNanos = saveNanos;
    dueNanos = nowNanos + pauseNanos;
  }

  /** Records a failed save. Its duration may be a time-out, so the pause stays as it is. */
  public void failed(long nowNanos) {
    dueNanos = nowNanos + pauseNanos;
  }

  public boolean isDue(long nowNanos) {
    return nowNanos - dueNanos >= 0;
  }
}
