package io.quorate.replication.training.core;

import io.quorate.replication.training.TrainingOptions;

/**
 * The settings of a {@link MasterCore}.
 *
 * @param lastStep the job ends after this many steps in all
 * @param modelEvery steps between two models for the listener
 * @param saves whether, and when, checkpoints can be saved
 * @param bufferBytes the memory for results that wait for their turn
 * @param amongWorkers true if the workers may add the gradients
 * @param order of the additions
 */
public record MasterSettings(
    long term,
    TrainingOptions options,
    long lastStep,
    long modelEvery,
    Saves saves,
    long bufferBytes,
    boolean amongWorkers,
    ShardSumTree order) {
  /** The steps at which the store takes checkpoints. */
  public enum Saves {
    NEVER,
    ANY_STEP,
    /** Only every {@code checkpointEvery} steps and at the end, as tables need it. */
    ON_SCHEDULE
  }
}
