package io.quorate.replication.training.core;

import java.time.Duration;
import java.util.Optional;
import java.util.TreeMap;

/**
 * Tracks the master's copies of the residuals in a job with a stateful codec. An <i>anchor</i> is a
 * state with the residuals of all shards, to which the job returns if a worker is lost. Each
 * checkpoint is an anchor. Extra anchors serve requested checkpoints, and limit the loss while
 * workers fail often.
 */
final class ResidualAnchorTracker {
  private static final long NONE = -1;

  /** A residual that a leaving worker has handed over. */
  private record Residual(long step, float[] values) {}

  private final TreeMap<Integer, Residual> handed = new TreeMap<>();
  private TrainingState anchor;

  /** The step of the next extra anchor, or {@link #NONE}. */
  private long extraStep = NONE;

  /** Steps between extra anchors; it doubles with each anchor. 0 if none is needed. */
  private long interval;

  /** The rollbacks to the present anchor, and the time of the first. */
  private int rollbacks;

  private long firstRollbackNanos;

  ResidualAnchorTracker(TrainingState anchor) {
    this.anchor = anchor;
  }

  TrainingState anchor() {
    return anchor;
  }

  boolean isExtra(long step) {
    return step == extraStep;
  }

  /** Plans an anchor as soon as possible, while the work of {@code step} may be under way. */
  void request(long step) {
    if (extraStep == NONE || extraStep > step + 2) {
      extraStep = step + 2;
    }
  }

  /** Makes {@code state} the anchor; {@code extras} is false if no extra anchor is possible. */
  void reach(TrainingState state, boolean extras, int checkpointEvery) {
    anchor = state;
    handed.clear();
    rollbacks = 0;
    interval = 2 * interval < checkpointEvery ? 2 * interval : 0;
    plan(extras);
  }

  /** Replaces the anchor by a state of the same step. */
  void replace(TrainingState state) {
    anchor = state;
  }

  /** Returns to the anchor from {@code step}. The next anchor comes after half as many steps. */
  void rollBack(long step, boolean extras, long nowNanos) {
    handed.clear();
    if (step > anchor.step()) {
      interval = Math.max(1, (step - anchor.step()) / 2);
      firstRollbackNanos = rollbacks++ == 0 ? nowNanos : firstRollbackNanos;
    }
    plan(extras);
  }

  private void plan(boolean extras) {
    extraStep = extras && interval > 0 ? anchor.step() + interval : NONE;
  }

  /** Returns whether the job has kept returning to the same anchor for {@code limit}. */
  boolean isStuck(Duration limit, long nowNanos) {
    return rollbacks > 3 && nowNanos - firstRollbackNanos > limit.toNanos();
  }

  int rollbacks() {
    return rollbacks;
  }

  void handOver(int shard, long step, float[] values) {
    handed.put(shard, new Residual(step, values));
  }

  /** The residual of {@code shard} before {@code step}, if the master has it. */
  Optional<float[]> residual(int shard, long step) {
    if (step == anchor.step()) {
      return Optional.of(anchor.residuals()[shard]);
    }
    return Optional.ofNullable(handed.get(shard))
        .filter(residual -> residual.step() == step)
        .map(Residual::values);
  }
}
