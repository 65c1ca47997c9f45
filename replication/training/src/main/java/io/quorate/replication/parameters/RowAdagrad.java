package io.quorate.replication.parameters;

import io.quorate.replication.parameters.core.RowUpdateRule;

/** Adagrad: s = s + mean of g squared; p = p - rate g / root of s. */
final class RowAdagrad extends RowOptimizer implements RowUpdateRule {
  private static final float EPSILON = 1e-10f;

  RowAdagrad(double rate) {
    super(rate);
  }

  @Override
  public int stateFloats(int width) {
    return 1;
  }

  @Override
  public void apply(
      float[] row, int at, int width, float[] sum, int sumAt, float scale, long step, long rested) {
    row[at + width] += squares(sum, sumAt, width, scale) / width;
    float by = (float) (rate / (StrictMath.sqrt(row[at + width]) + EPSILON));
    for (int i = 0; i < width; i++) {
      row[at + i] -= by * (sum[sumAt + i] * scale);
    }
  }

  /** Sums up in four accumulators, since each addition to one waits for the previous one. */
  private static float squares(float[] sum, int at, int width, float scale) {
    float sum0 = 0;
    float sum1 = 0;
    float sum2 = 0;
    float sum3 = 0;
    int i = at;
    int end = at + width;
    for (; i < end - 3; i += 4) {
      float g0 = sum[i] * scale;
      float g1 = sum[i + 1] * scale;
      float g2 = sum[i + 2] * scale;
      float g3 = sum[i + 3] * scale;
      sum0 += g0 * g0;
      sum1 += g1 * g1;
      sum2 += g2 * g2;
      sum3 += g3 * g3;
    }
    for (; i < end; i++) {
      float g = sum[i] * scale;
      sum0 += g * g;
    }
    return sum0 + sum1 + (sum2 + sum3);
  }

  @Override
  public String toString() {
    return "adagrad rate=" + rate;
  }
}
