package io.quorate.replication.training.optimizer;

import io.quorate.replication.training.Optimizer;

/**
 * The Adam optimizer. Its bits are the same on every machine: powers come from StrictMath, and
 * square roots are rounded correctly everywhere.
 */
public record Adam(double rate, double beta1, double beta2, double epsilon, long firstStep)
    implements ElementwiseOptimizer {
  public Adam {
    if (!(rate > 0) || Double.isInfinite(rate)) {
      throw new IllegalArgumentException("rate must be more than 0, was " + rate);
    }
  }

  @Override
  public String description() {
    return "adam rate=" + rate + " beta1=" + beta1 + " beta2=" + beta2 + " epsilon=" + epsilon;
  }

  @Override
  public Optimizer startingAt(long step) {
    return new Adam(rate, beta1, beta2, epsilon, step);
  }

  @Override
  public int slots() {
    return 2;
  }

  @Override
  public Optimizer withRateFactor(double factor) {
    return new Adam(rate * factor, beta1, beta2, epsilon, firstStep);
  }

  @Override
  public void apply(Update update, int from, int to) {
    SubnormalFlush.apply(update, from, to);
    float[] parameters = update.parameters();
    float[] gradientSum = update.gradientSum();
    float scale = (float) (1 / update.weight());
    float b1 = (float) beta1;
    float b2 = (float) beta2;
    double correction1 = 1 - StrictMath.pow(beta1, update.step() - firstStep + 1);
    double correction2 = 1 - StrictMath.pow(beta2, update.step() - firstStep + 1);
    float[] mean = update.state()[0];
    float[] square = update.state()[1];
    for (int i = from; i < to; i++) {
      float g = gradientSum[i] * scale;
      mean[i] = b1 * mean[i] + (1 - b1) * g;
      square[i] = b2 * square[i] + (1 - b2) * g * g;
    }
    for (int i = from; i < to; i++) {
      parameters[i] -=
          (float) (rate * (mean[i] / correction1) / (Math.sqrt(square[i] / correction2) + epsilon));
    }
  }
}
