package io.quorate.benchmarks.features;

import java.util.Arrays;
import java.util.Locale;
import java.util.stream.IntStream;

/**
 * A line of the table: one figure of a feature and of its reference, for each round.
 *
 * @param reference empty for a count, which needs no reference
 */
record FeatureFigure(
    String feature, String unit, double[] ours, String reference, double[] theirs) {
  static FeatureFigure count(String feature, String unit, double[] ours) {
    return new FeatureFigure(feature, unit, ours, "", new double[0]);
  }

  @Override
  public String toString() {
    if (reference.isEmpty()) {
      return "| " + feature + " | " + median(ours) + " | | | | | |";
    }
    double[] ratios =
        IntStream.range(0, ours.length).mapToDouble(i -> ours[i] / theirs[i]).sorted().toArray();
    return String.format(
        Locale.ROOT,
        "| %s | %s | %s | %s | %.2f | %.2f | %.2f |",
        feature,
        median(ours),
        reference,
        median(theirs),
        ratios[ratios.length / 2],
        ratios[0],
        ratios[ratios.length - 1]);
  }

  private String median(double[] rounds) {
    double median = Arrays.stream(rounds).sorted().toArray()[rounds.length / 2];
    return String.format(Locale.ROOT, median < 100 ? "%.2f %s" : "%,.0f %s", median, unit);
  }
}
