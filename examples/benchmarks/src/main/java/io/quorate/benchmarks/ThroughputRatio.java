package io.quorate.benchmarks;

import java.util.List;
import java.util.Locale;
import java.util.stream.IntStream;

/** The median and the range of the ratios of two products' throughput, round by round. */
record ThroughputRatio(double median, double low, double high) {
  static ThroughputRatio of(List<SpeedMeasurement> ours, List<SpeedMeasurement> theirs) {
    return ofRates(
        ours.stream().map(SpeedMeasurement::perSecond).toList(),
        theirs.stream().map(SpeedMeasurement::perSecond).toList());
  }

  static ThroughputRatio ofRates(List<Double> ours, List<Double> theirs) {
    double[] ratios =
        IntStream.range(0, ours.size())
            .mapToDouble(round -> ours.get(round) / theirs.get(round))
            .sorted()
            .toArray();
    return new ThroughputRatio(ratios[ratios.length / 2], ratios[0], ratios[ratios.length - 1]);
  }

  @Override
  public String toString() {
    return String.format(Locale.ROOT, "%.2f (%.2f–%.2f)", median, low, high);
  }
}
