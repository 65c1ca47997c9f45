package io.quorate.replication.training.node;

import io.quorate.replication.checkpoint.CheckpointStore;
import io.quorate.replication.training.Optimizer;
import io.quorate.replication.training.TrainingModel;
import io.quorate.replication.training.TrainingOptions;
import java.util.Optional;
import java.util.function.ToDoubleFunction;

/**
 * The configuration of a master, documented in its builder.
 *
 * @param initial the parameters at step 0; not copied, and empty in a job of replicas
 * @param modelEvery 0 for a model with each checkpoint of a job of replicas
 */
public record MasterPlan(
    TrainingOptions options,
    Optimizer optimizer,
    Optional<CheckpointStore> checkpoints,
    boolean acceptsOtherSettings,
    float[] initial,
    long term,
    int modelEvery,
    long bufferBytes,
    boolean amongWorkers,
    Optional<ToDoubleFunction<TrainingModel>> validation,
    JobRun run,
    JobJournal journal,
    Optional<ReplicaSession> session) {}
