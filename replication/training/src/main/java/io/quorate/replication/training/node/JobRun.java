package io.quorate.replication.training.node;

import io.quorate.replication.checkpoint.CheckpointInfo;
import io.quorate.replication.checkpoint.CheckpointStore;
import io.quorate.replication.training.TrainingException;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;

/**
 * One run of a job. Its checkpoints carry its number in their metadata, unless that is 0.
 *
 * @param firstOfDay the first run of the same day; {@code number} unless runs are numbered by day
 * @param steps the step at which the run ends
 */
public record JobRun(String job, long number, long firstOfDay, long steps) {
  static final String KEY = "run";

  static long numberOf(CheckpointInfo checkpoint) {
    return Long.parseLong(checkpoint.metadata().getOrDefault(KEY, "0"));
  }

  /** Returns whether {@code checkpoint} belongs to this job, but to another run. */
  boolean isOtherRun(CheckpointInfo checkpoint) {
    return StateShardCodec.jobOf(checkpoint).equals(Optional.of(job))
        && numberOf(checkpoint) != number;
  }

  Map<String, String> mark(Map<String, String> metadata) {
    Map<String, String> marked = new TreeMap<>(metadata);
    if (number > 0) {
      marked.put(KEY, Long.toString(number));
    }
    return marked;
  }

  /** The checkpoint from which this run continues; empty if it begins at step 0. */
  CompletableFuture<Optional<CheckpointInfo>> newest(CheckpointStore store) {
    return StateShardCodec.newestOf(store, job)
        .thenApply(found ->
            found.filter(info -> continuesFrom(info, store instanceof ScheduledCheckpointStore)));
  }

  boolean continuesFrom(CheckpointInfo checkpoint, boolean tables) {
    if (!isOtherRun(checkpoint)) {
      return true;
    }
    if (numberOf(checkpoint) > number) {
      throw new TrainingException(
          "run must be at least "
              + numberOf(checkpoint)
              + " as in checkpoint "
              + checkpoint.id()
              + ", was "
              + number);
    }
    if (tables && steps <= checkpoint.step()) {
      throw new TrainingException(
          "a job with tables continues from its last run: steps must be more than "
              + checkpoint.step()
              + ", was "
              + steps);
    }
    return tables;
  }
}
