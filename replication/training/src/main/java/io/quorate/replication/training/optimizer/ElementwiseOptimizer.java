package io.quorate.replication.training.optimizer;

import io.quorate.replication.training.Optimizer;

/** An optimizer that treats each parameter by itself, and can therefore update a range in place. */
public interface ElementwiseOptimizer extends Optimizer {
  /** Updates the parameters from {@code from} to just before {@code to}. */
  void apply(Update update, int from, int to);

  @Override
  default void apply(
      float[] parameters, float[] gradientSum, double weight, float[][] state, long step) {
    apply(new Update(parameters, gradientSum, weight, state, step), 0, parameters.length);
  }

  /** The arguments of {@link Optimizer#apply}. */
  record Update(
      float[] parameters, float[] gradientSum, double weight, float[][] state, long step) {}
}
