package io.quorate.replication.training.node;

import io.quorate.replication.checkpoint.CheckpointInfo;
import io.quorate.replication.checkpoint.CheckpointStore;
import io.quorate.replication.training.core.RunProvenance;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;

/** The journal in which a master records its checkpoints, so that its successors find them. */
public interface JobJournal {
  /** For a master without a cluster: the store alone determines the newest checkpoint. */
  JobJournal NONE = new JobJournal() {};

  /** Finds the checkpoint to resume from. */
  default CompletableFuture<Optional<CheckpointInfo>> resume(CheckpointStore store, JobRun run) {
    return run.newest(store);
  }

  /** Completes once {@code checkpoint} is recorded; fails if this master was deposed. */
  default CompletableFuture<Void> saved(CheckpointInfo checkpoint) {
    return CompletableFuture.completedFuture(null);
  }

  /** The description of the data that the run has recorded. */
  default Optional<String> data() {
    return Optional.empty();
  }

  /** The lineage of a model trained on {@code data} after a checkpoint with {@code resumed}. */
  default RunProvenance lineage(String data, RunProvenance resumed) {
    return RunProvenance.NONE;
  }
}
