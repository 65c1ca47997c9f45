package io.quorate.replication.training.optimizer;

import io.quorate.replication.training.Optimizer;

/** Limits the Euclidean norm of the mean gradient, like {@code torch.nn.utils.clip_grad_norm_}. */
public record Clipped(Optimizer optimizer, double maxNorm) implements Optimizer {
  public Clipped {
    Schedules.requireRate("maxNorm", maxNorm);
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
    return new Clipped(optimizer.withRateFactor(factor), maxNorm);
  }

  @Override
  public Optimizer startingAt(long step) {
    return new Clipped(optimizer.startingAt(step), maxNorm);
  }

  @Override
  public void apply(
      float[] parameters, float[] gradientSum, double weight, float[][] state, long step) {
    Optimizer present = Scheduled.at(optimizer, step);
    if (present instanceof Grouped groups) {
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
