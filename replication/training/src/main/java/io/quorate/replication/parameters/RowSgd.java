package io.quorate.replication.parameters;

import io.quorate.replication.parameters.core.RowUpdateRule;

/** Stochastic gradient descent: p = p - rate g. */
final class RowSgd extends RowOptimizer implements RowUpdateRule {
  RowSgd(double rate) {
    super(rate);
  }

  @Override
  public int stateFloats(int width) {
    return 0;
  }

  @Override
  public void apply(
      float[] row, int at, int width, float[] sum, int sumAt, float scale, long step, long rested) {
    float by = (float) rate;
    for (int i = 0; i < width; i++) {
      row[at + i] -= by * (sum[sumAt + i] * scale);
    }
  }

  @Override
  public String toString() {
    return "sgd rate=" + rate;
  }
}
