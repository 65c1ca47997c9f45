package io.quorate.replication.training.node;

import io.quorate.replication.checkpoint.CheckpointStore;

/**
 * A store that takes checkpoints only every {@code checkpointEvery} steps and at the end of a job.
 */
public interface ScheduledCheckpointStore extends CheckpointStore {
  /** The store that holds the dense state. Reading it does not affect the tables. */
  CheckpointStore dense();
}
