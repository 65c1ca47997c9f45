package io.quorate.pytorch;

import ai.djl.ndarray.NDArray;
import ai.djl.ndarray.NDManager;
import ai.djl.nn.Block;
import ai.djl.nn.Parameter;
import ai.djl.nn.SymbolBlock;
import java.util.List;
import java.util.function.Function;

/**
 * A statistic of batch normalisation, computed as its mean over fixed batches. It then depends on
 * the parameters alone, and not on the batches that a certain worker has seen.
 *
 * <p>Layers only offer a moving average, {@code next = keep * previous + (1 - keep) * batch}, and
 * hide its factor. Computing a batch twice, from different previous values, reveals the factor.
 */
final class Calibration {
  /** Much larger than a statistic, which makes the factor precise. */
  private static final float LARGE = 1 << 20;

  private final NDArray array;
  private final float[] initial;
  private final double[] sum;

  /** The statistic after the present batch, if it was 0 before. */
  private float[] fromZero;

  private float previous;

  /** The number of batches that have reached the layer. */
  private int batches;

  private Calibration(NDArray array) {
    this.array = array;
    this.initial = array.toFloatArray();
    this.sum = new double[Math.toIntExact(array.size())];
  }

  /**
   * Computes all statistics of a network.
   *
   * @param forward computes a batch in training mode
   * @throws IllegalArgumentException if no batch has examples, but the network has statistics
   */
  static <B> void run(Block network, List<B> batches, Function<B, TorchLoss> forward) {
    List<Calibration> all =
        network.getParameters().values().stream()
            .filter(Calibration::isStatistic)
            .distinct()
            .map(parameter -> new Calibration(parameter.getArray()))
            .toList();
    if (all.isEmpty() || network instanceof SymbolBlock) {
      // Scripts hide their statistics, so these remain moving averages.
      batches.forEach(forward::apply);
      return;
    }
    double weight = 0;
    for (B batch : batches) {
      all.forEach(statistic -> statistic.fill(0));
      weight += forward.apply(batch).weight();
      all.forEach(Calibration::prepareSecondPass);
      forward.apply(batch);
      all.forEach(Calibration::add);
    }
    if (weight == 0 && all.stream().allMatch(statistic -> statistic.batches == 0)) {
      throw new IllegalArgumentException(
          "calibration must have at least one batch with examples, since the network has batch"
              + " normalisation");
    }
    all.forEach(Calibration::finish);
  }

  static boolean isStatistic(Parameter parameter) {
    return parameter.getType() == Parameter.Type.RUNNING_MEAN
        || parameter.getType() == Parameter.Type.RUNNING_VAR;
  }

  private void fill(float value) {
    previous = value;
    array.muli(0).addi(value);
  }

  private void prepareSecondPass() {
    fromZero = array.toFloatArray();
    for (float value : fromZero) {
      if (!Float.isFinite(value)) {
        throw new IllegalArgumentException(
            "calibration must give finite statistics, but gave "
                + value
                + "; check its batches and the parameters for NaN and infinity");
      }
    }
    fill(Math.min(LARGE * (1 + Math.abs(fromZero[0])), Float.MAX_VALUE / 2));
  }

  private void add() {
    double keep = ((double) array.toFloatArray()[0] - fromZero[0]) / previous;
    // A batch without examples, or one that takes another branch, does not reach the layer.
    if (keep != 1) {
      batches++;
      for (int i = 0; i < sum.length; i++) {
        sum[i] += fromZero[i] / (1 - keep);
      }
    }
  }

  private void finish() {
    float[] mean = new float[sum.length];
    for (int i = 0; i < mean.length; i++) {
      mean[i] = batches == 0 ? initial[i] : (float) (sum[i] / batches);
    }
    try (NDManager arrays = array.getManager().newSubManager()) {
      array.muli(0).addi(arrays.create(mean));
    }
  }
}
