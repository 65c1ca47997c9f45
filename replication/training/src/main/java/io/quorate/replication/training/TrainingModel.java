package io.quorate.replication.training;

import io.quorate.replication.checkpoint.CheckpointInfo;
import io.quorate.replication.checkpoint.CheckpointStore;
import io.quorate.replication.training.node.StateShardCodec;
import java.util.Collections;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;

/**
 * The parameters of a job after some step: from a {@link TrainingListener} while the job trains, or
 * from a checkpoint later or on another node. Immutable and thread-safe.
 */
public final class TrainingModel {
  private final String name;
  private final long step;
  private final float[] parameters;
  private final Map<String, String> lineage;

  /** {@code parameters} are not copied; the caller must not change them afterwards. */
  TrainingModel(String name, long step, float[] parameters, Map<String, String> lineage) {
    this.lineage = lineage;
    this.name = name;
    this.step = step;
    this.parameters = parameters;
  }

  /**
   * The newest model in {@code checkpoints}; empty if there is no checkpoint. Only reads the store.
   *
   * <p>The call is refused while too few nodes have opened the store to rule out a newer
   * checkpoint. Repeat it then.
   *
   * @return fails as {@link CheckpointStore#latest} does, or with {@link TrainingException} if the
   *     newest checkpoint was not written by a {@link TrainingMaster}
   */
  public static CompletableFuture<Optional<TrainingModel>> newest(CheckpointStore checkpoints) {
    return checkpoints.latest().thenCompose(found -> read(checkpoints, found));
  }

  /**
   * The newest model of {@code job}, for a store that several jobs share; empty if there is none of
   * this job.
   *
   * @param job {@link TrainingOptions#job}
   * @return fails as {@link CheckpointStore#latest} does
   */
  public static CompletableFuture<Optional<TrainingModel>> newest(
      CheckpointStore checkpoints, String job) {
    Objects.requireNonNull(job, "job");
    return StateShardCodec.newestOf(checkpoints, job)
        .thenApply(found ->
            found.filter(info -> StateShardCodec.jobOf(info).filter(job::equals).isPresent()))
        .thenCompose(found -> read(checkpoints, found));
  }

  private static CompletableFuture<Optional<TrainingModel>> read(
      CheckpointStore checkpoints, Optional<CheckpointInfo> found) {
    return found.isEmpty()
        ? CompletableFuture.completedFuture(Optional.empty())
        : read(checkpoints, found.get()).thenApply(Optional::of);
  }

  /**
   * Reads the model from {@code checkpoint}.
   *
   * @return fails with {@link TrainingException} if the checkpoint was not written by a {@link
   *     TrainingMaster}
   */
  public static CompletableFuture<TrainingModel> read(
      CheckpointStore checkpoints, CheckpointInfo checkpoint) {
    Optional<String> name = StateShardCodec.modelOf(checkpoint);
    if (name.isEmpty()) {
      return CompletableFuture.failedFuture(
          new TrainingException(
              "checkpoint "
                  + checkpoint.id()
                  + " does not belong to a training job: "
                  + checkpoint.metadata()));
    }
    return StateShardCodec.vector(checkpoints, checkpoint, StateShardCodec.PARAMETERS)
        .thenCombine(
            StateShardCodec.lineageOf(checkpoints, checkpoint),
            (values, lineage) ->
                new TrainingModel(name.get(), checkpoint.step(), values, lineage.entries()));
  }

  /** {@link TrainingOptions#model} of its job. */
  public String name() {
    return name;
  }

  /** The number of completed steps. */
  public long step() {
    return step;
  }

  /** A copy of the parameters. */
  public float[] parameters() {
    return parameters.clone();
  }

  /**
   * The entries that {@link #weights} stores beside the tensors: {@code model} and {@code step},
   * and for a {@link TrainingJob} its {@linkplain Weights#lineage lineage} and {@linkplain
   * Weights#preprocessing preprocessing}.
   *
   * @since 0.2.0
   */
  public Map<String, String> metadata() {
    Map<String, String> metadata = new TreeMap<>(lineage);
    metadata.put("model", name);
    metadata.put("step", Long.toString(step));
    return Collections.unmodifiableMap(metadata);
  }

  /**
   * The parameters by name, with the {@link #metadata}.
   *
   * @throws IllegalArgumentException if {@code layout} has another size than the model
   */
  public Weights weights(ParameterLayout layout) {
    return new Weights(layout, parameters, metadata());
  }

  @Override
  public String toString() {
    return name + " after step " + step + ", " + parameters.length + " parameters";
  }
}
