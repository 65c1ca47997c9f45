package io.quorate.replication.training.optimizer;

import io.quorate.replication.training.Optimizer;

/** v = momentum v + g; p = p - rate v. Without momentum it keeps no state. */
public record Momentum(double rate, double momentum) implements ElementwiseOptimizer {
  public Momentum {
    requireValid(rate, momentum);
  }

  static void requireValid(double rate, double momentum) {
    if (!(rate > 0) || Double.isInfinite(rate)) {
      throw new IllegalArgumentException("rate must be more than 0, was " + rate);
    }
    if (!(momentum >= 0 && momentum < 1)) {
      throw new IllegalArgumentException("momentum must be 0 to less than 1, was " + momentum);
    }
  }

  @Override
  public String description() {
    return momentum == 0 ? "sgd rate=" + rate : "momentum rate=" + rate + " momentum=" + momentum;
  }

  @Override
  public int slots() {
    return momentum == 0 ? 0 : 1;
  }

  @Override
  public Optimizer withRateFactor(double factor) {
    return new Momentum(rate * factor, momentum);
  }

  @Override
  public void apply(Update update, int from, int to) {
    SubnormalFlush.apply(update, from, to);
    float[] parameters = update.parameters();
    float[] gradientSum = update.gradientSum();
    float scale = (float) (1 / update.weight());
    float by = (float) rate;
    if (momentum == 0) {
      for (int i = from; i < to; i++) {
        parameters[i] -= by * (gradientSum[i] * scale);
      }
      return;
    }
    float keep = (float) momentum;
    float[] velocity = update.state()[0];
    for (int i = from; i < to; i++) {
      velocity[i] = keep * velocity[i] + gradientSum[i] * scale;
      parameters[i] -= by * velocity[i];
    }
  }
}
