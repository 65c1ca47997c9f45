package io.quorate.replication.training.node;

import io.quorate.core.Lifecycle;
import io.quorate.core.NodeId;
import io.quorate.replication.checkpoint.CheckpointStore;
import java.util.Optional;
import java.util.function.Supplier;

/** Opens the parts of one job as the application has configured them. The calls may block. */
public interface JobFactory {
  /** The store for the master of {@code term}. */
  CheckpointStore checkpoints(long term);

  MasterDriver master(long term, long steps, CheckpointStore store, JobJournal journal);

  Lifecycle worker(long run, Supplier<Optional<NodeId>> master);
}
