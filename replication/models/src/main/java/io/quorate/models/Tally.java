package io.quorate.models;

import io.quorate.core.admin.Report;

/**
 * The calls of one version during a release. Tallies of several replicas add up.
 *
 * @param logLatency the sum of {@code 1000 ln(latency + 5 ms)} over the answers, in nanoseconds. A
 *     few pauses hardly move the mean of logarithms, and the 5 ms hide the noise of fast models
 */
record Tally(long answers, long failures, long logLatency) {
  static final Tally NONE = new Tally(0, 0, 0);
  static final Tally FAILURE = new Tally(0, 1, 0);
  private static final double FLOOR_NANOS = 5e6;

  static Tally answer(long nanos) {
    return new Tally(1, 0, Math.round(1_000 * Math.log(nanos + FLOOR_NANOS)));
  }

  static Tally of(Report report) {
    return new Tally(
        report.number("answers"), report.number("failures"), report.number("logLatency"));
  }

  Tally plus(Tally other) {
    return new Tally(
        answers + other.answers, failures + other.failures, logLatency + other.logLatency);
  }

  long calls() {
    return answers + failures;
  }

  boolean failsMostly() {
    return failures > answers;
  }

  /** The geometric mean of the latencies plus 5 ms. */
  double paddedNanos() {
    return Math.exp(logLatency / 1_000.0 / answers);
  }

  long typicalMillis() {
    return Math.round((paddedNanos() - FLOOR_NANOS) / 1e6);
  }

  Report report() {
    return Report.of("answers", answers).with("failures", failures).with("logLatency", logLatency);
  }
}
