package io.quorate.replication.training.node;

import io.quorate.core.cluster.ClusterNode;
import io.quorate.replication.checkpoint.CheckpointStore;
import io.quorate.replication.training.core.JobState;
import java.util.Optional;

/** Opens the parts of one job as the application has configured them. The calls may block. */
public interface JobFactory {
  /** Joins the election of the master. Returns at once. */
  ClusterNode.Election election(ClusterNode cluster, String name);

  /** The store for the master of {@code term}. */
  CheckpointStore checkpoints(long term);

  MasterDriver master(
      long term,
      JobState.Plan plan,
      CheckpointStore store,
      JobJournal journal,
      Optional<ReplicaSession> session);

  /** Begins to use this node's replica; empty in a job on arrays. Returns at once. */
  Optional<ReplicaSession> session(long attempt);

  RunArguments arguments();

  /** Returns whether the application lets a run continue with other settings. */
  boolean acceptsOtherSettings();

  RunData<?> data();
}
