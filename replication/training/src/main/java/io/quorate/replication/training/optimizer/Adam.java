package io.quorate.replication.training.optimizer;

import io.quorate.replication.training.Optimizer;

/**
 * The Adam optimizer. Its bits are the same on every machine: powers come from StrictMath, and
 * square roots are rounded correctly everywhere.
 */
public record Adam(double rate, double beta1, double beta2, double epsilon, long firstStep)
    implements ElementwiseOptimizer {
  /** The parameters whose intermediate values fit into the first cache. */
  private static final int BLOCK = 512;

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
    // Java 17 vectorises no loop that converts between floats and doubles.
    double[] steps = new double[Math.min(BLOCK, to - from)];
    double[] squares = new double[steps.length];
    for (int first = from; first < to; first += BLOCK) {
      int count = Math.min(BLOCK, to - first);
      for (int i = 0; i < count; i++) {
        steps[i] = mean[first + i];
        squares[i] = square[first + i];
      }
      for (int i = 0; i < count; i++) {
        steps[i] =
            rate * (steps[i] / correction1) / (Math.sqrt(squares[i] / correction2) + epsilon);
      }
      for (int i = 0; i < count; i++) {
        parameters[first + i] -= (float) steps[i];
      }
    }
  }
}
