package io.quorate.core;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.io.IOException;
import java.util.Random;
import org.junit.jupiter.api.Test;

class MetricsRegistryTest {
  private final MetricsRegistry registry = new MetricsRegistry();

  @Test
  void the_same_name_and_labels_in_any_order_give_the_same_meter() {
    registry.counter("sent_total", "peer", "a", "kind", "ping").add(2);
    registry.counter("sent_total", "kind", "ping", "peer", "a").increment();
    registry.counter("sent_total", "kind", "pong", "peer", "a").increment();

    assertThat(registry.value("sent_total", "peer", "a", "kind", "ping")).isEqualTo(3);
    assertThat(registry.readings()).hasSize(2);
  }

  @Test
  void an_empty_label_is_the_same_as_none() throws IOException {
    registry.gauge("hints", () -> 5, "store", "");
    registry.gauge("hints", () -> 7, "store", "carts");

    assertThat(registry.value("hints")).isEqualTo(5);
    StringBuilder out = new StringBuilder();
    registry.writePrometheus(out);
    assertThat(out.toString()).contains("hints 5\n", "hints{store=\"carts\"} 7\n");
  }

  @Test
  void a_gauge_is_read_when_somebody_looks_and_the_last_one_wins() {
    long[] value = {1};
    registry.gauge("depth", () -> -1);
    registry.gauge("depth", () -> value[0]);

    value[0] = 7;

    assertThat(registry.value("depth")).isEqualTo(7);
  }

  @Test
  void a_name_keeps_its_kind() {
    registry.counter("x_total");

    assertThatThrownBy(() -> registry.histogram("x_total"))
        .isInstanceOf(IllegalArgumentException.class)
        .hasMessageContaining("x_total");
  }

  @Test
  void a_name_keeps_its_kind_under_other_labels_too() {
    registry.gauge("jobs", () -> 1, "queue", "a");

    assertThatThrownBy(() -> registry.counter("jobs", "queue", "b"))
        .isInstanceOf(IllegalArgumentException.class)
        .hasMessageContaining("jobs");
  }

  @Test
  void what_was_removed_is_gone_and_begins_anew() {
    registry.counter("x_total", "a", "1").add(5);
    registry.counter("x_total", "a", "2").add(6);

    registry.remove("x_total", "a", "1");
    registry.remove("x_total", "a", "1");

    assertThat(registry.readings()).hasSize(1);
    assertThat(registry.value("x_total", "a", "1")).isZero();
    registry.counter("x_total", "a", "1").increment();
    assertThat(registry.value("x_total", "a", "1")).isEqualTo(1);
  }

  @Test
  void a_gauge_that_throws_costs_itself_alone() throws IOException {
    registry.gauge(
        "broken",
        () -> {
          throw new IllegalStateException("by the test");
        });
    registry.gauge(
        "wrong",
        () -> {
          throw new StackOverflowError("by the test");
        });
    registry.gauge("whole", () -> 7);
    StringBuilder out = new StringBuilder();

    registry.writePrometheus(out);

    assertThat(out).contains("whole 7").doesNotContain("broken", "wrong");
  }

  @Test
  void all_histograms_have_the_same_bounds_whatever_they_have_seen() {
    Metrics.Histogram low = registry.histogram("a_nanos");
    Metrics.Histogram high = registry.histogram("b_nanos");
    low.record(3);
    high.record(1_000_000);
    high.record(Long.MAX_VALUE);

    long[] bounds = HistogramReading.bounds();
    long[] lows = ((MetricsRegistry.Distribution) registry.readings().get(0)).values().countsUpToBounds();
    long[] highs = ((MetricsRegistry.Distribution) registry.readings().get(1)).values().countsUpToBounds();

    assertThat(bounds).isSorted().hasSameSizeAs(lows).hasSameSizeAs(highs).startsWith(0, 1, 3, 7);
    assertThat(lows).startsWith(0, 0, 1, 1).endsWith(1);
    assertThat(highs[19]).isZero();
    assertThat(highs[20]).isEqualTo(1);
    assertThat(highs).as("the highest is above all bounds").endsWith(1);
  }

  @Test
  void a_counter_is_written_only_under_the_name_that_scrapers_expect() throws IOException {
    registry.describe("sent", "What was \\ sent.\nAll.");
    registry.counter("sent", "to", "a").add(1);
    registry.counter("sent", "to", "b").add(2);
    StringBuilder out = new StringBuilder();

    registry.writePrometheus(out);

    assertThat(out.toString())
        .isEqualTo(
            """
            # HELP sent_total What was \\\\ sent.\\nAll.
            # TYPE sent_total counter
            sent_total{to="a"} 1
            sent_total{to="b"} 2
            """);
  }

  @Test
  void names_and_labels_are_checked() {
    for (String bad : new String[] {"", "a b", "1a", "a\n", "a-b"}) {
      assertThatThrownBy(() -> registry.counter(bad)).isInstanceOf(IllegalArgumentException.class);
      assertThatThrownBy(() -> registry.counter("ok", bad, "v"))
          .isInstanceOf(IllegalArgumentException.class);
    }
    assertThatThrownBy(() -> registry.counter("ok", "lonely"))
        .isInstanceOf(IllegalArgumentException.class);
  }

  @Test
  void a_histogram_refuses_the_label_of_its_buckets() {
    assertThatThrownBy(() -> registry.histogram("latency_nanos", "le", "x"))
        .isInstanceOf(IllegalArgumentException.class)
        .hasMessageContaining("le");
  }

  @Test
  void too_many_label_values_of_one_metric_silence_no_other() throws IOException {
    for (int i = 0; i < 10_005; i++) {
      registry.counter("many_total", "i", "" + i).increment();
    }
    registry.gauge("late", () -> 1);
    registry.histogram("late_nanos").record(1);

    assertThat(registry.readings()).hasSize(10_002);
    assertThat(registry.refused()).isEqualTo(5);
    StringBuilder text = new StringBuilder();
    registry.writePrometheus(text);
    assertThat(text).contains("metrics_refused_total{name=\"many_total\"} 5\n", "late 1\n");
  }

  @Test
  void a_quantile_is_at_most_an_eighth_too_high_and_never_too_low() {
    Random random = new Random(7);
    long[] values = random.longs(10_000, 0, 1L << 40).map(v -> v >>> random.nextInt(40)).toArray();
    Metrics.Histogram histogram = registry.histogram("latency_nanos");
    for (long value : values) {
      histogram.record(value);
    }
    java.util.Arrays.sort(values);

    HistogramReading reading = ((MetricsRegistry.Distribution) registry.readings().get(0)).values();

    assertThat(reading.count()).isEqualTo(values.length);
    assertThat(reading.sum()).isEqualTo(java.util.Arrays.stream(values).sum());
    assertThat(reading.max()).isEqualTo(values[values.length - 1]);
    for (double q : new double[] {0, 0.01, 0.5, 0.9, 0.99, 0.999, 1}) {
      long exact = values[Math.max(0, (int) Math.ceil(q * values.length) - 1)];
      assertThat(reading.quantile(q)).isBetween(exact, exact + exact / 8 + 1);
    }
  }

  @Test
  void every_bucket_begins_where_the_one_before_ends() {
    int last = LogHistogram.bucketOf(Long.MAX_VALUE);
    for (int i = 0; i < last; i++) {
      assertThat(LogHistogram.bucketOf(LogHistogram.highestOf(i))).isEqualTo(i);
      assertThat(LogHistogram.bucketOf(LogHistogram.highestOf(i) + 1)).isEqualTo(i + 1);
    }
    assertThat(LogHistogram.highestOf(last)).isEqualTo(Long.MAX_VALUE);
  }

  @Test
  void negative_observations_count_as_zero() {
    registry.histogram("latency_nanos").record(-5);

    assertThat(((MetricsRegistry.Distribution) registry.readings().get(0)).values())
        .isEqualTo(
            new HistogramReading(java.util.List.of(new HistogramReading.Bucket(0, 1)), 0, 0));
  }

  @Test
  void the_prometheus_text_is_sorted_escaped_and_cumulative() throws IOException {
    registry.counter("b_total", "path", "a\"b\\c\nd").add(3);
    registry.gauge("a_bytes", () -> 42);
    Metrics.Histogram histogram = registry.histogram("c_nanos", "op", "x");
    histogram.record(0);
    histogram.record(3);
    histogram.record(3);
    histogram.record(5);
    StringBuilder out = new StringBuilder();

    registry.writePrometheus(out);

    String sameCounts = "c_nanos_bucket\\{op=\"x\",le=\"(15|31|63|\\d{3,})\"} 4\n";
    assertThat(out.toString().replaceAll(sameCounts, ""))
        .isEqualTo(
            """
            # HELP a_bytes a bytes.
            # TYPE a_bytes gauge
            a_bytes 42
            # HELP b_total b total.
            # TYPE b_total counter
            b_total{path="a\\"b\\\\c\\nd"} 3
            # HELP c_nanos c nanos.
            # TYPE c_nanos histogram
            c_nanos_bucket{op="x",le="0"} 1
            c_nanos_bucket{op="x",le="1"} 1
            c_nanos_bucket{op="x",le="3"} 3
            c_nanos_bucket{op="x",le="7"} 4
            c_nanos_bucket{op="x",le="+Inf"} 4
            c_nanos_sum{op="x"} 11
            c_nanos_count{op="x"} 4
            """);
  }
}
