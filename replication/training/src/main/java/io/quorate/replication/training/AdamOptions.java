package io.quorate.replication.training;

/**
 * The settings of {@link Optimizer#adamW} and {@link Optimizer#adam(AdamOptions)}, with PyTorch's
 * meaning.
 *
 * @param rate finite, above 0
 * @param beta1 the decay of the mean gradient; 0 to less than 1
 * @param beta2 the decay of the mean squared gradient; 0 to less than 1
 * @param epsilon added to the root of the mean squared gradient; finite, above 0
 * @param weightDecay finite, at least 0
 * @param amsGrad divides by the largest mean squared gradient so far, which needs a third state
 *     vector
 */
public record AdamOptions(
    double rate, double beta1, double beta2, double epsilon, double weightDecay, boolean amsGrad) {
  public AdamOptions {
    require(rate > 0 && Double.isFinite(rate), "rate", "finite and above 0", rate);
    require(beta1 >= 0 && beta1 < 1, "beta1", "0 to less than 1", beta1);
    require(beta2 >= 0 && beta2 < 1, "beta2", "0 to less than 1", beta2);
    require(
        (float) epsilon > 0 && Double.isFinite(epsilon),
        "epsilon",
        "finite and above 0 as a float",
        epsilon);
    require(
        weightDecay >= 0 && Double.isFinite(weightDecay),
        "weightDecay",
        "finite and at least 0",
        weightDecay);
  }

  private static void require(boolean valid, String name, String range, double value) {
    if (!valid) {
      throw new IllegalArgumentException(name + " must be " + range + ", was " + value);
    }
  }

  /** The given rate and weight decay, the betas 0.9 and 0.999, and an epsilon of 1e-8. */
  public static AdamOptions of(double rate, double weightDecay) {
    return new AdamOptions(rate, 0.9, 0.999, 1e-8, weightDecay, false);
  }

  public AdamOptions withRate(double rate) {
    return new AdamOptions(rate, beta1, beta2, epsilon, weightDecay, amsGrad);
  }

  public AdamOptions withBetas(double beta1, double beta2) {
    return new AdamOptions(rate, beta1, beta2, epsilon, weightDecay, amsGrad);
  }

  public AdamOptions withEpsilon(double epsilon) {
    return new AdamOptions(rate, beta1, beta2, epsilon, weightDecay, amsGrad);
  }

  public AdamOptions withWeightDecay(double weightDecay) {
    return new AdamOptions(rate, beta1, beta2, epsilon, weightDecay, amsGrad);
  }

  public AdamOptions withAmsGrad(boolean amsGrad) {
    return new AdamOptions(rate, beta1, beta2, epsilon, weightDecay, amsGrad);
  }
}
