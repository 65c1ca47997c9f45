package io.quorate.benchmarks;

import java.util.Arrays;
import java.util.Comparator;
import java.util.List;
import java.util.Locale;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/**
 * The result of one measurement. Times are in microseconds; {@code cpu}, {@code bytes}, {@code
 * switches} and {@code written} are the {@link ProductResourceUsage} per operation.
 */
record SpeedMeasurement(
    double perSecond,
    double p50,
    double p99,
    double cpu,
    double bytes,
    double switches,
    double written,
    long failed) {
  /** Reads the result of {@link #encode}. */
  static SpeedMeasurement decode(String text) {
    double[] at = Arrays.stream(text.split(" ")).mapToDouble(Double::parseDouble).toArray();
    return new SpeedMeasurement(at[0], at[1], at[2], at[3], at[4], at[5], at[6], (long) at[7]);
  }

  /** Returns the round with the median throughput, with the failures of all rounds. */
  static SpeedMeasurement median(List<SpeedMeasurement> rounds) {
    SpeedMeasurement mid =
        rounds.stream()
            .sorted(Comparator.comparingDouble(SpeedMeasurement::perSecond))
            .toList()
            .get(rounds.size() / 2);
    long failed = rounds.stream().mapToLong(SpeedMeasurement::failed).sum();
    return new SpeedMeasurement(
        mid.perSecond, mid.p50, mid.p99, mid.cpu, mid.bytes, mid.switches, mid.written, failed);
  }

  SpeedMeasurement atMost(double limit) {
    return new SpeedMeasurement(
        Math.min(perSecond, limit), p50, p99, cpu, bytes, switches, written, failed);
  }

  String encode() {
    return Stream.of(perSecond, p50, p99, cpu, bytes, switches, written, (double) failed)
        .map(String::valueOf)
        .collect(Collectors.joining(" "));
  }

  @Override
  public String toString() {
    return String.format(
        Locale.ROOT,
        "%,.0f/s%s; %.2f/%.2f ms; %.1f µs; %,.0f B; %.2f",
        perSecond,
        failed == 0 ? "" : " FAILED " + failed,
        p50 / 1e3,
        p99 / 1e3,
        cpu,
        bytes,
        switches);
  }
}
