package io.quorate.replication.training.core;

import java.util.OptionalLong;

/**
 * Decides whether workers hold their results for an all-reduce. Holding saves transfers through the
 * master, but a held result must be computed again if its worker is lost. Holding is chosen only
 * while those transfers are a large part of a step, so a fault costs little more than holding
 * saves, or while the master has no room for the results of all lanes. Each step renews the
 * measurements.
 *
 * <p>The master adds the gradients if computing takes over four times as long as the transfers that
 * holding saves. It also does so for some steps after a worker has left, lacked memory, paused, or
 * had a slow or blocked link to the others.
 */
final class ReductionChoice {
  /** Holding pays while computing takes at most this many times as long as the saved transfers. */
  private static final int MAX_COMPUTING = 4;

  /** Shorter stalls come from threads and garbage collection, and say nothing about the links. */
  private static final long MIN_INTERVAL_NANOS = 50_000_000;

  /** Saving so few transfers of a model, on a fast link, is not worth the additional messages. */
  private static final int FEW_MODELS = 4;

  /** After a failure, the master reduces for this many times as long as the attempt has taken. */
  private static final int PAUSE_FACTOR = 16;

  private static final int MAX_FIRST_PAUSE_STEPS = 16;
  private static final int MAX_DOUBLINGS = 3;

  private final int shards;
  private final long modelBytes;

  /** The measurements of the step that has begun last. */
  private StepTimeProfile times = new StepTimeProfile();

  /** The time in which the master moves one model, from the last step that has shown it. */
  private OptionalLong modelNanos = OptionalLong.empty();

  private long shardNanos;

  /** The estimated duration of a step on the master. */
  private long masterStepNanos;

  /** Failed reductions since the last good one, and the steps until the next attempt. */
  private int failures;

  private int pauseSteps;

  /** The beginning of the present interval of a gathering, and the bytes that have come in it. */
  private long intervalNanos;

  private long intervalBytes;
  private long missingBytes;

  ReductionChoice(int shards, int parameters) {
    this.shards = shards;
    this.modelBytes = (long) Float.BYTES * parameters;
  }

  StepTimeProfile times() {
    return times;
  }

  /** Begins the measurements of a step, and returns whether its results should be held. */
  boolean begin(int workers, int lanes, boolean isMasterFull) {
    boolean pays = pays(workers, lanes) || isMasterFull;
    times = new StepTimeProfile();
    boolean paused = pauseSteps > 0;
    pauseSteps -= paused ? 1 : 0;
    return pays && !paused;
  }

  /** Returns whether holding pays, by the newest measurements; true if there are none. */
  boolean pays(int workers, int lanes) {
    times.linkNanos(modelBytes).ifPresent(nanos -> modelNanos = OptionalLong.of(nanos));
    shardNanos = times.shardNanos().orElse(shardNanos);
    long computingNanos = shardNanos * ((shards - 1) / Math.max(1, lanes) + 1);
    masterStepNanos = computingNanos + (workers + shards) * modelNanos.orElse(0);
    if (modelNanos.isEmpty()) {
      return true;
    }
    long nanos = modelNanos.getAsLong();
    int savedModels = workers + shards - 2;
    return (savedModels > FEW_MODELS || savedModels * nanos > MIN_INTERVAL_NANOS)
        && computingNanos <= MAX_COMPUTING * 2L * workers * nanos;
  }

  void beginGathering(long nowNanos) {
    intervalNanos = nowNanos;
    intervalBytes = 0;
    missingBytes = modelBytes;
  }

  void gathered(int bytes) {
    intervalBytes += bytes;
    missingBytes -= bytes;
  }

  /**
   * Returns whether all results would reach the master sooner than the rest of their sum, at the
   * speed that the sum has had in the last interval.
   *
   * @param unknownNanos replaces the time for all results if no step has shown it
   */
  boolean isGatheringLate(long nowNanos, long unknownNanos) {
    long resultsNanos = modelNanos.isEmpty() ? unknownNanos : shards * modelNanos.getAsLong();
    long nanos = nowNanos - intervalNanos;
    if (nanos < Math.max(MIN_INTERVAL_NANOS, resultsNanos / 2)) {
      return false;
    }
    boolean late = (double) missingBytes * nanos > (double) intervalBytes * resultsNanos;
    intervalNanos = nowNanos;
    intervalBytes = 0;
    return late;
  }

  void succeeded() {
    failures = 0;
  }

  /** Records an attempt that has failed after {@code nanos}; returns the steps until the next. */
  int failed(long nanos) {
    long steps = 1 + PAUSE_FACTOR * nanos / Math.max(1, masterStepNanos);
    pauseSteps =
        (int) Math.min(steps, MAX_FIRST_PAUSE_STEPS) << Math.min(failures++, MAX_DOUBLINGS);
    return pauseSteps;
  }
}
