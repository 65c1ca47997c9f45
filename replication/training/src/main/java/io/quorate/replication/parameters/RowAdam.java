package io.quorate.replication.parameters;

import io.quorate.replication.parameters.core.RowUpdateRule;

/**
 * Adam for rows with gradients in few steps. Without a gradient, the moments decay in each step,
 * and all values of a row continue to move by the same multiple of their last change. So the missed
 * steps are computed at once, exactly except for the epsilon beside the root.
 */
final class RowAdam extends RowOptimizer implements RowUpdateRule {
  private static final double BETA1 = 0.9;
  private static final double BETA2 = 0.999;
  private static final double EPSILON = 1e-8;

  /** After this many steps, the rest of the mean has no effect. */
  private static final int LONGEST_WAY = 200;

  RowAdam(double rate) {
    super(rate);
  }

  @Override
  public int stateFloats(int width) {
    return 2 * width;
  }

  @Override
  public void apply(
      float[] row, int at, int width, float[] sum, int sumAt, float scale, long step, long rested) {
    int mean = at + width;
    int square = mean + width;
    if (rested > 0) {
      look(row, at, width, row, at, step, rested);
      float fall1 = (float) StrictMath.pow(BETA1, rested);
      float fall2 = (float) StrictMath.pow(BETA2, rested);
      for (int i = 0; i < width; i++) {
        row[mean + i] *= fall1;
        row[square + i] *= fall2;
      }
    }
    float b1 = (float) BETA1;
    float b2 = (float) BETA2;
    double correction1 = 1 - StrictMath.pow(BETA1, step + 1);
    double correction2 = 1 - StrictMath.pow(BETA2, step + 1);
    for (int i = 0; i < width; i++) {
      float g = sum[sumAt + i] * scale;
      row[mean + i] = b1 * row[mean + i] + (1 - b1) * g;
      row[square + i] = b2 * row[square + i] + (1 - b2) * g * g;
      double root = StrictMath.sqrt(row[square + i] / correction2);
      row[at + i] -= (float) (rate * (row[mean + i] / correction1) / (root + EPSILON));
    }
  }

  @Override
  public boolean movesOn() {
    return true;
  }

  @Override
  public void look(float[] row, int at, int width, float[] out, int outAt, long step, long rested) {
    double way = rested > 0 ? rate * way(step - rested, rested) : 0;
    for (int i = 0; i < width; i++) {
      double root = StrictMath.sqrt(row[at + 2 * width + i]);
      out[outAt + i] = row[at + i] - (float) (way * row[at + width + i] / (root + EPSILON));
    }
  }

  /**
   * The total movement in {@code steps} steps from {@code first} on, for a mean of 1 and a square
   * of 1.
   */
  private static double way(long first, long steps) {
    double power1 = StrictMath.pow(BETA1, first);
    double power2 = StrictMath.pow(BETA2, first);
    double fall1 = 1;
    double fall2 = 1;
    double way = 0;
    for (int i = 0; i < Math.min(steps, LONGEST_WAY); i++) {
      power1 *= BETA1;
      power2 *= BETA2;
      fall1 *= BETA1;
      fall2 *= BETA2;
      way += fall1 / (1 - power1) / StrictMath.sqrt(fall2 / (1 - power2));
    }
    return way;
  }

  @Override
  public String toString() {
    return "adam rate=" + rate;
  }
}
