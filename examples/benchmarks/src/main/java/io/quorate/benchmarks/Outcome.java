package io.quorate.benchmarks;

import java.util.Arrays;
import java.util.Comparator;
import java.util.List;
import java.util.Locale;

/**
 * The result of one measurement. Times are in microseconds.
 *
 * @param cpu the CPU time of the process per operation
 * @param bytes the allocation of the process per operation
 */
record Outcome(double perSecond, double p50, double p99, double cpu, double bytes, long failed) {
  /** Reads the result of {@link #encode}. */
  static Outcome decode(String text) {
    double[] fields = Arrays.stream(text.split(" ")).mapToDouble(Double::parseDouble).toArray();
    return new Outcome(fields[0], fields[1], fields[2], fields[3], fields[4], (long) fields[5]);
  }

  /** Returns the round with the median throughput, with the failures of all rounds. */
  static Outcome median(List<Outcome> rounds) {
    Outcome middle =
        rounds.stream()
            .sorted(Comparator.comparingDouble(Outcome::perSecond))
            .toList()
            .get(rounds.size() / 2);
    long failed = rounds.stream().mapToLong(Outcome::failed).sum();
    return new Outcome(middle.perSecond, middle.p50, middle.p99, middle.cpu, middle.bytes, failed);
  }

  Outcome withPerSecond(double other) {
    return new Outcome(other, p50, p99, cpu, bytes, failed);
  }

  String encode() {
    return perSecond + " " + p50 + " " + p99 + " " + cpu + " " + bytes + " " + failed;
  }

  @Override
  public String toString() {
    return String.format(
        Locale.ROOT,
        "%,.0f; %.2f ms; %.1f ms; %.1f us; %,.0f B%s",
        perSecond,
        p50 / 1e3,
        p99 / 1e3,
        cpu,
        bytes,
        failed == 0 ? "" : "; FAILED " + failed);
  }
}
