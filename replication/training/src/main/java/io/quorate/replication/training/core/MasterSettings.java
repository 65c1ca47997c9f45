package io.quorate.replication.training.core;

import io.quorate.core.NodeId;
import io.quorate.replication.training.TrainingOptions;
import java.util.Optional;

/**
 * The settings of a {@link MasterCore}.
 *
 * @param lastStep the job ends after this many steps in all
 * @param modelEvery steps between two models for the listener
 * @param saves whether, and when, checkpoints can be saved
 * @param bufferBytes the memory for results that wait for their turn
 * @param amongWorkers true if the workers may add the gradients
 * @param order of the additions
 * @param replicas present in a job of replicas
 */
public record MasterSettings(
    long term,
    TrainingOptions options,
    long lastStep,
    long modelEvery,
    Saves saves,
    long bufferBytes,
    boolean amongWorkers,
    ShardSumTree order,
    Optional<Replicas> replicas) {
  /**
   * The state with which the replica of the master's {@code own} node begins.
   *
   * @param isSaved false if no checkpoint has this state, and it is not the initial one
   * @param firstRound a random number above 0
   */
  public record Replicas(
      NodeId own, int parameters, ReplicaStamp stamp, boolean isSaved, long firstRound) {}

  /** The steps at which the store takes checkpoints. */
  public enum Saves {
    NEVER,
    ANY_STEP,
    /** Only every {@code checkpointEvery} steps and at the end, as tables need it. */
    ON_SCHEDULE
  }
}
