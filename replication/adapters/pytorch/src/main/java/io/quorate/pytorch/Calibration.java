package io.quorate.pytorch;

import ai.djl.ndarray.NDArray;
import ai.djl.ndarray.NDManager;
import ai.djl.nn.Block;
import ai.djl.nn.Parameter;
import ai.djl.nn.SymbolBlock;
import java.util.List;
import java.util.function.Consumer;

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
  private float fromZero;
  private float previous;

  private Calibration(NDArray array) {
    this.array = array;
    this.initial = array.toFloatArray();
    this.sum = new double[Math.toIntExact(array.size())];
  }

  /**
   * Computes all statistics of a network.
   *
   * @param forward computes a batch in training mode
   * @throws IllegalArgumentException if there are no batches, but the network has statistics
   */
  static <B> void run(Block network, List<B> batches, Consumer<B> forward) {
    List<Calibration> all =
        network.getParameters().values().stream()
            .filter(Calibration::isStatistic)
            .map(parameter -> new Calibration(parameter.getArray()))
            .toList();
    if (all.isEmpty() || network instanceof SymbolBlock) {
      // Scripts hide their statistics, so these remain moving averages.
      batches.forEach(forward);
      return;
    }
    if (batches.isEmpty()) {
      throw new IllegalArgumentException(
          "calibration must have at least one batch, since the network has batch normalisation");
    }
    for (B batch : batches) {
      all.forEach(statistic -> statistic.fill(0));
      forward.accept(batch);
      all.forEach(Calibration::add);
    }
    all.forEach(statistic -> statistic.fill(LARGE * (1 + Math.abs(statistic.fromZero))));
    forward.accept(batches.get(batches.size() - 1));
    all.forEach(statistic -> statistic.finish(batches.size()));
  }

  static boolean isStatistic(Parameter parameter) {
    return parameter.getType() == Parameter.Type.RUNNING_MEAN
        || parameter.getType() == Parameter.Type.RUNNING_VAR;
  }

  private void fill(float value) {
    previous = value;
    array.muli(0).addi(value);
  }

  private void add() {
    float[] values = array.toFloatArray();
    fromZero = values[0];
    for (int i = 0; i < values.length; i++) {
      if (!Float.isFinite(values[i])) {
        throw new IllegalArgumentException(
            "calibration must give finite statistics, but gave "
                + values[i]
                + "; check its batches and the parameters for NaN and infinity");
      }
      sum[i] += values[i];
    }
  }

  private void finish(int batches) {
    double keep = ((double) array.getFloat(0) - fromZero) / previous;
    float[] mean = new float[sum.length];
    for (int i = 0; i < mean.length; i++) {
      // A layer that the batches have not reached keeps its statistics.
      mean[i] = keep == 1 ? initial[i] : (float) (sum[i] / (1 - keep) / batches);
    }
    try (NDManager arrays = array.getManager().newSubManager()) {
      array.muli(0).addi(arrays.create(mean));
    }
  }
}
