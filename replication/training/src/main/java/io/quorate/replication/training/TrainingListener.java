package io.quorate.replication.training;

import io.quorate.core.NodeId;
import java.time.Duration;

/**
 * Is told how training goes, in the order of events and one call at a time, on a thread that is the
 * none of training's. What it throws is logged and changes nothing. One that takes long does not
 * delay the job; if it falls more than a thousand calls behind, it goes on with the newest.
 */
public interface TrainingListener {
  /** Hears nothing. */
  TrainingListener NONE = new TrainingListener() {};

  /**
   * The master leads from now on and goes on from {@code step}; comes first. To end the job once it
   * is good enough, keep the master and call {@link TrainingMaster#finish}.
   */
  default void onStart(TrainingMaster master, long step) {}

  /** A step is over. After a rollback, steps come that have come before. */
  default void onStep(StepStats stats) {}

  /**
   * The model as it is after some step, to validate it or to keep the best: each {@link
   * MasterBuilder#modelEvery} steps. At most 64 MiB of models, or one model, wait for this call.
   * Beyond that, the oldest are skipped; the last model of a job never is.
   */
  default void onModel(TrainingModel model) {}

  /**
   * There has been no worker for {@code duration}; training goes on as soon as one joins. Comes
   * again each {@link TrainingOptions.Limits#stepTimeout}, or 30 s if that is less.
   */
  default void onWaiting(Duration duration) {}

  /**
   * No step has ended for {@code duration}, which is a minute more than three times the last step.
   * Repeated each minute; {@code reason} names the late shards and workers.
   */
  default void onStalled(Duration duration, String reason) {}

  /** A worker takes part from now on; a worker that rejoins is first reported as gone. */
  default void onJoined(NodeId worker) {}

  /**
   * A worker cannot take part, because its data differs from that of the workers that joined
   * before; {@code reason} names the difference. If the others have the wrong data, stop them and
   * start all again.
   */
  default void onRefused(NodeId worker, String reason) {}

  /**
   * The steps from now on use other data than the steps before, for example because files were
   * replaced while the job was stopped. Training continues; {@code difference} lists the settings
   * that have changed, such as {@code files=10 before, files=12 now}. To begin again instead, use
   * another directory for the checkpoints.
   */
  default void onDataReplaced(String difference) {}

  /** A worker was silent for too long, or said good-bye. */
  default void onGone(NodeId worker) {}

  /**
   * A computation failed and had no effect; it will be tried again, perhaps by the same worker,
   * unless it has failed {@link TrainingOptions.Limits#maxFailures} times.
   */
  default void onFailure(NodeId worker, long step, int shard, String reason) {}

  /** Two workers computed the same work and disagree: the gradient function is not pure. */
  default void onDisagreement(NodeId worker, long step, int shard) {}

  /** Training goes on from an earlier step, because residuals were lost with a worker. */
  default void onRollback(long fromStep, long toStep) {}

  /** The checkpoint of the state after {@code step} steps is durable. */
  default void onCheckpoint(long step) {}

  /**
   * The state after {@code step} steps could not be saved, for example because the disk is full.
   * Training continues, and the next checkpoint is tried as usual; the last one of a job is
   * repeated until it succeeds. Until then, a crash loses the steps since the last {@link
   * #onCheckpoint}.
   */
  default void onCheckpointFailed(long step, String reason) {}
}
