package io.quorate.examples.inference;

import io.quorate.onnx.Layer;
import io.quorate.onnx.OnnxExport;
import java.util.Arrays;
import java.util.List;
import java.util.Random;
import java.util.stream.IntStream;

/** Noisy readings of seven-segment displays, and a classifier that is trained on them. */
final class SevenSegmentData {
  private static final List<String> SEGMENTS =
      List.of(
          "abcdef", "bc", "abged", "abgcd", "fgbc", "afgcd", "afgedc", "abc", "abcdefg", "abcdfg");
  private static final int INPUTS = 7;
  private static final int DIGITS = 10;

  private SevenSegmentData() {}

  /** The brightness of each segment of a digit. */
  static float[] reading(int digit, Random random) {
    float[] reading = new float[INPUTS];
    for (int i = 0; i < INPUTS; i++) {
      reading[i] =
          (SEGMENTS.get(digit).indexOf('a' + i) < 0 ? 0 : 1) + 0.3f * (random.nextFloat() - 0.5f);
    }
    return reading;
  }

  static int digit(float[] scores) {
    return IntStream.range(0, DIGITS)
        .reduce((a, b) -> scores[a] >= scores[b] ? a : b)
        .orElseThrow();
  }

  /** Trains a softmax regression by stochastic gradient descent, and exports it as ONNX. */
  static byte[] trainedModel(Random random) {
    float[] parameters = new float[(INPUTS + 1) * DIGITS];
    for (int step = 0; step < 20_000; step++) {
      int digit = random.nextInt(DIGITS);
      float[] x = Arrays.copyOf(reading(digit, random), INPUTS + 1);
      x[INPUTS] = 1;
      double[] odds =
          IntStream.range(0, DIGITS)
              .mapToDouble(d ->
                  Math.exp(
                      IntStream.rangeClosed(0, INPUTS)
                          .mapToDouble(i -> x[i] * parameters[i * DIGITS + d])
                          .sum()))
              .toArray();
      double sum = Arrays.stream(odds).sum();
      for (int at = 0; at < parameters.length; at++) {
        parameters[at] -=
            (float)
                (0.1 * x[at / DIGITS] * (odds[at % DIGITS] / sum - (at % DIGITS == digit ? 1 : 0)));
      }
    }
    return OnnxExport.dense(
        parameters, List.of(new Layer(INPUTS, DIGITS, Layer.Activation.SOFTMAX)));
  }
}
