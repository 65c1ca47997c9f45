package io.quorate.replication.training.optimizer;

import io.quorate.replication.training.Optimizer;

/** Limits the Euclidean norm of the mean gradient, like {@code torch.nn.utils.clip_grad_norm_}. */
public record NormClippingOptimizer(Optimizer optimizer, double maxNorm) implements Optimizer {
  public NormClippingOptimizer {
    BuiltInRateSchedules.requireRate("maxNorm", maxNorm);
  }

  @Override
  public String description() {
    return "clipped norm=" + maxNorm + ": " + optimizer.description();
  }

  @Override
  public int slots() {
    return optimizer.slots();
  }

  @Override
  public Optimizer withRateFactor(double factor) {
    return new NormClippingOptimizer(optimizer.withRateFactor(factor), maxNorm);
  }

  @Override
  public Optimizer startingAt(long step) {
    return new NormClippingOptimizer(optimizer.startingAt(step), maxNorm);
  }

  @Override
  public void apply(
      float[] parameters, float[] gradientSum, double weight, float[][] state, long step) {
    Optimizer present = ScheduledRateOptimizer.at(optimizer, step);
    if (present instanceof ParameterGroupOptimizer groups) {
      groups.clearFrozen(gradientSum);
    }
    double squares = 0;
    for (float value : gradientSum) {
      squares += (double) value * value;
    }
    float factor = (float) (maxNorm / (Math.sqrt(squares) / weight + 1e-6));
    if (factor < 1) {
      for (int i = 0; i < gradientSum.length; i++) {
        gradientSum[i] *= factor;
      }
    }
    present.apply(parameters, gradientSum, weight, state, step);
  }
}
