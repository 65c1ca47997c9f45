package io.quorate.pytorch;

import ai.djl.ndarray.NDArray;
import ai.djl.ndarray.NDManager;
import ai.djl.nn.Parameter;
import java.util.List;
import java.util.function.Function;
import java.util.stream.IntStream;

/**
 * A statistic of batch normalisation, computed as its mean over fixed batches. It then depends on
 * the parameters alone, and not on the batches that a certain worker has seen.
 *
 * <p>Layers only offer a moving average, {@code next = keep * previous + (1 - keep) * batch}, and
 * hide its factor. Computing a batch twice, from different previous values, reveals the factor.
 */
final class BatchNormCalibration {
  /** Much larger than a statistic, which makes the factor precise. */
  private static final float LARGE = 1 << 20;

  /** The change, relative to a tensor's largest value, below which a moving average has settled. */
  private static final double SETTLED = 1e-3;

  private static final int MAX_PASSES = 20_000;

  private final NDArray array;
  private final float[] initial;
  private final double[] sum;

  /** The statistic after the present batch, if it was 0 before. */
  private float[] fromZero;

  private float previous;

  /** The number of batches that have reached the layer. */
  private int batches;

  private BatchNormCalibration(NDArray array) {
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
  static <B> void run(NetworkTensorIndex tensors, List<B> batches, Function<B, TorchLoss> forward) {
    List<BatchNormCalibration> all =
        tensors.statistics().stream().map(own -> new BatchNormCalibration(own.getArray())).toList();
    settleScripts(tensors, batches, forward);
    if (all.isEmpty()) {
      return;
    }
    double weight = 0;
    for (B batch : batches) {
      all.forEach(statistic -> statistic.fill(0));
      weight += forward.apply(batch).weight();
      all.forEach(BatchNormCalibration::prepareSecondPass);
      forward.apply(batch);
      all.forEach(BatchNormCalibration::add);
    }
    if (weight == 0 && all.stream().allMatch(statistic -> statistic.batches == 0)) {
      throw withoutExamples();
    }
    all.forEach(BatchNormCalibration::finish);
  }

  private static IllegalArgumentException withoutExamples() {
    return new IllegalArgumentException(
        "calibration must have at least one batch with examples, since the network has batch"
            + " normalisation");
  }

  /** DJL cannot set the statistics of scripts, so the batches are repeated until they settle. */
  private static <B> void settleScripts(
      NetworkTensorIndex tensors, List<B> batches, Function<B, TorchLoss> forward) {
    double weight = batches.stream().mapToDouble(batch -> forward.apply(batch).weight()).sum();
    List<float[]> before = statisticsOfScripts(tensors);
    if (before.isEmpty()) {
      return;
    }
    if (weight == 0) {
      throw withoutExamples();
    }
    for (long rounds = 1; rounds == 1 || rounds * batches.size() < MAX_PASSES; rounds *= 2) {
      for (long round = 0; round < rounds; round++) {
        batches.forEach(forward::apply);
      }
      List<float[]> former = before;
      List<float[]> after = statisticsOfScripts(tensors);
      if (IntStream.range(0, after.size()).allMatch(i -> isClose(former.get(i), after.get(i)))) {
        return;
      }
      before = after;
    }
    throw new IllegalArgumentException(
        "the statistics of the script still change after "
            + MAX_PASSES
            + " batches of calibration; raise the momentum of its batch normalisation");
  }

  private static List<float[]> statisticsOfScripts(NetworkTensorIndex tensors) {
    return tensors.buffers().stream()
        .filter(ScriptArchive.Buffer::statistic)
        .map(buffer -> requireFinite(buffer.values()))
        .toList();
  }

  /** Returns whether two tensors differ by no more than rounding, or a settled average does. */
  static boolean isClose(float[] one, float[] other) {
    double largest = 0;
    double change = 0;
    for (int i = 0; i < one.length; i++) {
      largest = Math.max(largest, Math.abs(other[i]));
      change = Math.max(change, Math.abs(one[i] - other[i]));
    }
    return !(change > SETTLED * largest + 1e-7);
  }

  static boolean isStatistic(Parameter parameter) {
    return parameter.getType() == Parameter.Type.RUNNING_MEAN
        || parameter.getType() == Parameter.Type.RUNNING_VAR;
  }

  private void fill(float value) {
    previous = value;
    array.muli(0).addi(value);
  }

  private static float[] requireFinite(float[] statistic) {
    for (float value : statistic) {
      if (!Float.isFinite(value)) {
        throw new IllegalArgumentException(
            "calibration must give finite statistics, but gave "
                + value
                + "; check its batches and the parameters for NaN and infinity");
      }
    }
    return statistic;
  }

  private void prepareSecondPass() {
    fromZero = requireFinite(array.toFloatArray());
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
