package io.quorate.replication.training.core;

import io.quorate.replication.training.optimizer.ParameterGroupOptimizer;
import java.util.Arrays;
import java.util.List;

/**
 * Adapts a checkpoint that was saved with other settings to a job. A pure function: every successor
 * with the same settings computes the same state from the same checkpoint.
 */
public final class StateAdapter {
  /**
   * The state in a checkpoint.
   *
   * @param step completed steps
   * @param clocks the clocks of its shards; empty in lock step
   */
  public record Saved(
      long step,
      String optimizer,
      float[] parameters,
      List<float[]> slots,
      List<float[]> residuals,
      long[] clocks,
      OptimizerTuning tuning) {}

  private StateAdapter() {}

  /**
   * Returns the state for a job whose initial state is {@code like}.
   *
   * <ul>
   *   <li>An optimizer of the same kind keeps its state vectors, one of another kind begins with
   *       zeros, and counts its steps from there. Another optimizer discards the rate factor.
   *   <li>Residuals of the codec stay with their shard, or move to shard 0 if the number of shards
   *       changes.
   *   <li>Shards without lock step continue from the checkpoint's step.
   * </ul>
   */
  public static TrainingState adapt(Saved saved, String optimizer, TrainingState like) {
    boolean keeps =
        isSameKind(saved.optimizer(), optimizer) && saved.slots().size() == like.slots().length;
    float[][] slots = keeps ? saved.slots().toArray(float[][]::new) : like.slots();
    long[] clocks = like.clocks().clone();
    if (clocks.length > 0 && clocks.length == saved.clocks().length) {
      clocks = saved.clocks();
    } else {
      Arrays.fill(clocks, saved.step());
    }
    long step = clocks.length == 0 ? saved.step() : Arrays.stream(clocks).sum();
    double factor = saved.optimizer().equals(optimizer) ? saved.tuning().rateFactor() : 1;
    OptimizerTuning tuning =
        new OptimizerTuning(factor, keeps ? saved.tuning().optimizerStart() : step);
    float[][] residuals = residuals(saved.residuals(), like);
    return new TrainingState(step, saved.parameters(), slots, residuals, clocks, tuning).filled();
  }

  /** Returns whether the optimizers with these descriptions can use each other's state. */
  public static boolean isSameKind(String one, String other) {
    return ParameterGroupOptimizer.kind(one).equals(ParameterGroupOptimizer.kind(other));
  }

  private static float[][] residuals(List<float[]> saved, TrainingState like) {
    if (saved.size() == like.residuals().length) {
      return saved.toArray(float[][]::new);
    }
    float[][] residuals = like.residuals().clone();
    if (residuals.length > 0) {
      residuals[0] = new float[like.parameters().length];
      for (float[] one : saved) {
        for (int i = 0; i < one.length; i++) {
          residuals[0][i] += one[i];
        }
      }
    }
    return residuals;
  }
}
