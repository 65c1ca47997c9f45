package io.quorate.replication.training;

import java.io.IOException;
import java.util.Map;
import java.util.Objects;

/**
 * The training data, by index: which examples belong to a shard in a step depends on nothing else,
 * so that any worker can compute any shard, and a restarted job reads the same data again.
 *
 * <p>Called by a worker's lanes, several threads at once, just before each gradient: what takes
 * long is best cached here. What is thrown fails the work as if the gradient function had.
 *
 * <p>The worker of a {@link Replica} reads the next batch during a gradient, and may read one
 * beyond the job's last step. So batches must share no buffer that a later call overwrites. Only a
 * source that always returns the same object is never read ahead.
 *
 * @param <B> a batch: what the {@link GradientFunction} takes
 */
public interface BatchSource<B> {
  /**
   * The examples of one shard in one step; may be empty, and may differ in number: a step divides
   * by the weight of all.
   *
   * @param epoch from 0 on
   * @param step within the epoch, from 0 on, less than {@link #stepsPerEpoch}
   * @param shard from 0 on, less than {@code shards}
   * @param shards how many shards there are
   */
  B batch(long epoch, long step, int shard, int shards);

  /** Steps until the data begins again; at least 1, else all work fails. Always the same. */
  long stepsPerEpoch();

  /**
   * Everything that decides which examples a shard contains, as settings like {@code files=10
   * examples=1000}, separated by blanks. The master compares its workers by the settings that both
   * name, and refuses a worker with other data. Called before the worker joins a master.
   *
   * @return at most 1,000 characters; empty if the data is not compared
   */
  default String description() {
    return "";
  }

  /**
   * This data with the settings that a job keeps from its first step to its last, such as the
   * version of a table. They are the settings of the {@link #description} whose names begin with
   * {@code pinned.}. A worker that has such settings makes this call before it joins a master, and
   * then reads from the result. May block. A source that wraps another should forward the call.
   *
   * @param settings the job's values by their full names. A setting is missing if the job began
   *     without it; in comparisons, it then counts as {@code 0}
   * @throws IOException if that data cannot be read. The call is repeated, and the worker ends
   *     after {@link TrainingOptions.Limits#maxFailures} attempts
   * @since 0.2.0
   */
  default BatchSource<B> pinnedTo(Map<String, String> settings) throws IOException {
    return this;
  }

  /**
   * Pinned settings that are too long for the {@link #description}, such as a list of files. A
   * {@link TrainingJob} records them with its run, and adds them to the argument of {@link
   * #pinnedTo}. A source that wraps another should forward the call.
   *
   * @return at most 131,072 characters in all keys and values
   * @since 0.2.0
   */
  default Map<String, String> listing() {
    return Map.of();
  }

  /**
   * These batches after {@code preprocessing}. Pass the result itself to the builder of a worker,
   * and that builder to a {@link TrainingJob}.
   *
   * @since 0.2.0
   */
  default <C> BatchSource<C> preprocessed(Preprocessing<B, C> preprocessing) {
    return PreprocessedBatches.of(this, Objects.requireNonNull(preprocessing, "preprocessing"));
  }
}
