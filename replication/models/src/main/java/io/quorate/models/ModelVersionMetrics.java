package io.quorate.models;

import io.quorate.core.Metrics;
import io.quorate.resilience.Verdict;
import java.util.List;

/** The metrics of one loaded version. Thread-safe. */
final class ModelVersionMetrics {
  private static final String CALLS = "model_calls_total";
  private static final String FAILURES = "model_failures_total";
  private static final String LATENCY = "model_latency_nanos";

  private final Metrics metrics;
  private final String[] labels;
  private final Metrics.Counter calls;
  private final Metrics.Counter failures;
  private final Metrics.Histogram latency;

  ModelVersionMetrics(Metrics metrics, String name, String version) {
    this.metrics = metrics;
    this.labels = new String[] {"model", name, "version", version};
    metrics.describe(CALLS, "Calls to a version of the registry.");
    metrics.describe(FAILURES, "Calls that a version has failed, refused or answered wrongly.");
    metrics.describe(LATENCY, "Time until a version has answered.");
    this.calls = metrics.counter(CALLS, labels);
    this.failures = metrics.counter(FAILURES, labels);
    this.latency = metrics.histogram(LATENCY, labels);
  }

  void record(Verdict verdict, long tookNanos) {
    calls.increment();
    if (verdict == Verdict.ANSWERED) {
      latency.record(tookNanos);
    } else if (verdict.isAgainstTarget()) {
      failures.increment();
    }
  }

  void close() {
    List.of(CALLS, FAILURES, LATENCY).forEach(name -> metrics.remove(name, labels));
  }
}
