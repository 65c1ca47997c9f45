package io.quorate.replication.training.optimizer;

import io.quorate.replication.training.Optimizer;

/** v = momentum v + g; p = p - rate (g + momentum v). */
public record Nesterov(double rate, double momentum) implements ElementwiseOptimizer {
  public Nesterov {
    Momentum.requireValid(rate, momentum);
  }

  @Override
  public String description() {
    return "nesterov rate=" + rate + " momentum=" + momentum;
  }

  @Override
  public int slots() {
    return 1;
  }

  @Override
  public Optimizer withRateFactor(double factor) {
    return new Nesterov(rate * factor, momentum);
  }

  @Override
  public void apply(Update update, int from, int to) {
    SubnormalFlush.apply(update, from, to);
    float[] parameters = update.parameters();
    float[] gradientSum = update.gradientSum();
    float scale = (float) (1 / update.weight());
    float by = (float) rate;
    float keep = (float) momentum;
    float[] velocity = update.state()[0];
    for (int i = from; i < to; i++) {
      float g = gradientSum[i] * scale;
      velocity[i] = keep * velocity[i] + g;
      parameters[i] -= by * (g + keep * velocity[i]);
    }
  }
}
