package io.quorate.core;

import java.util.List;
import java.util.Map;
import java.util.function.LongSupplier;
import java.util.function.Supplier;

/**
 * Where components report what they count and measure.
 *
 * <p>Names are {@code snake_case} in the field's terms with the unit last ({@code
 * raft_commit_latency_nanos}), those of counters end in {@code _total}; a name has one kind of meter,
 * whatever the labels. Labels are alternating names and values. Asking twice for the same
 * name and labels gives the same meter. Reporting never blocks, never throws and is safe for use by
 * many threads; ask for a meter once and keep it.
 */
public interface Metrics {
  /** Forgets all that is reported. */
  Metrics NONE = new NoMetrics();

  /** A count that only grows. */
  Counter counter(String name, String... labels);

  /**
   * A value that is read each time the metrics are collected; replaces the one of the same name and
   * labels.
   */
  void gauge(String name, LongSupplier value, String... labels);

  /** A distribution of non-negative values. */
  Histogram histogram(String name, String... labels);

  /**
   * Says what the meters called {@code name} tell, in one sentence for people. To be called before
   * they are asked for; the first text counts.
   */
  default void describe(String name, String help) {}

  /**
   * Forgets the meter of that name and labels, since what it was about has ended; does nothing if
   * there is none. What is reported to it afterwards is lost. A later request creates a new meter.
   */
  default void remove(String name, String... labels) {}

  /**
   * Adds the values of a guard, balancer or model server to the text that a {@link MetricsRegistry}
   * writes, as in {@code metrics.include(guard::samples)}, until the registration is closed. Other
   * implementations ignore them; Micrometer has {@code ResilienceMeters} instead.
   *
   * @param samples read for each text. A key is a name, followed by names and values of labels. The
   *     names of counters end in {@code _total}. Of equal keys, the one included last counts
   */
  default Registration include(Supplier<Map<List<String>, Double>> samples) {
    return () -> {};
  }

  /** A count that only grows. */
  interface Counter {
    /** Adds {@code amount}, which must not be negative. */
    void add(long amount);

    default void increment() {
      add(1);
    }
  }

  /** A distribution of non-negative values. */
  interface Histogram {
    /** Adds one observation; negative values count as 0. */
    void record(long value);
  }
}
