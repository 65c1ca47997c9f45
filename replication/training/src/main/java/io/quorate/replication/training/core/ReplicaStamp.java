package io.quorate.replication.training.core;

/**
 * The identity of a replica's state. Replicas with equal stamps have equal states, even if two
 * masters have committed the same step with different bits.
 *
 * @param attempt the attempt of the job to which the state belongs
 * @param step the completed steps
 * @param round the number of the round that has led to the state, or a random number if a master
 *     has loaded the state
 * @param tuning with which the last step was taken
 */
public record ReplicaStamp(long attempt, long step, long round, OptimizerTuning tuning) {
  /** The stamp of a replica whose state belongs to no job. */
  public static final ReplicaStamp NONE = new ReplicaStamp(0, 0, 0, OptimizerTuning.NONE);

  /** Returns whether a master may continue from this state instead of {@code other}. */
  public boolean mayReplace(ReplicaStamp other) {
    return attempt == other.attempt && step >= other.step && tuning.equals(other.tuning);
  }
}
