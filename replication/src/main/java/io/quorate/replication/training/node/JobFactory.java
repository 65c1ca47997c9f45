package io.quorate.replication.training.node;

import io.quorate.core.Lifecycle;
import io.quorate.core.NodeId;
import io.quorate.core.cluster.ClusterNode;
import io.quorate.replication.checkpoint.CheckpointStore;
import java.util.Optional;
import java.util.function.Supplier;

/** Opens the parts of one job as the application has configured them. The calls may block. */
public interface JobFactory {
  /** Joins the election of the master. Returns at once. */
  ClusterNode.Election election(ClusterNode cluster, String name);

  /** The store for the master of {@code term}. */
  CheckpointStore checkpoints(long term);

  MasterDriver master(long term, long steps, CheckpointStore store, JobJournal journal);

  Lifecycle worker(long run, Supplier<Optional<NodeId>> master);
}
