package io.quorate.micrometer;

import static org.assertj.core.api.Assertions.assertThat;

import io.micrometer.core.instrument.Tags;
import io.micrometer.core.instrument.config.MeterFilter;
import io.micrometer.prometheusmetrics.PrometheusConfig;
import io.micrometer.prometheusmetrics.PrometheusMeterRegistry;
import io.quorate.core.Environment;
import io.quorate.core.EnvironmentOptions;
import io.quorate.core.Metrics;
import io.quorate.core.MetricsRegistry;
import io.quorate.core.NodeId;
import java.io.IOException;
import java.util.List;
import java.util.Set;
import java.util.TreeSet;
import org.junit.jupiter.api.Test;

class MicrometerMetricsTest {
  private final PrometheusMeterRegistry registry =
      new PrometheusMeterRegistry(PrometheusConfig.DEFAULT);
  private final MicrometerMetrics metrics = new MicrometerMetrics(registry);

  @Test
  void a_counter_has_the_name_of_the_librarys_own_text() {
    Metrics.Counter frames = metrics.counter("transport_frames_received_total", "peer", "n2");
    frames.add(3);
    frames.increment();
    assertThat(registry.scrape())
        .contains("transport_frames_received_total{peer=\"n2\"} 4.0")
        .doesNotContain("total_total");
  }

  @Test
  void the_last_gauge_of_a_name_counts() {
    metrics.gauge("raft_commit_index", () -> 1, "group", "a");
    metrics.gauge("raft_commit_index", () -> 7, "group", "a");
    metrics.gauge("raft_commit_index", () -> 5, "group", "b");
    assertThat(registry.scrape())
        .contains("raft_commit_index{group=\"a\"} 7.0", "raft_commit_index{group=\"b\"} 5.0");
  }

  @Test
  void a_histogram_has_fixed_bounds() {
    Metrics.Histogram syncs = metrics.histogram("wal_sync_nanos");
    syncs.record(3_000);
    syncs.record(-1);
    assertThat(registry.scrape())
        .contains("wal_sync_nanos_bucket{le=\"1023.0\"} 1")
        .contains("wal_sync_nanos_bucket{le=\"4095.0\"} 2")
        .contains("wal_sync_nanos_count 2")
        .contains("wal_sync_nanos_sum 3000.0");
  }

  @Test
  void a_meter_has_its_help_and_goes_when_its_subject_does() {
    metrics.describe("raft_commit_index", "The last entry that is committed.");
    metrics.gauge("raft_commit_index", () -> 1, "group", "a");
    assertThat(registry.scrape())
        .contains("# HELP raft_commit_index The last entry that is committed.");
    metrics.remove("raft_commit_index", "group", "a");
    assertThat(registry.getMeters()).isEmpty();
  }

  @Test
  void nothing_stays_after_closing() {
    metrics.counter("a_total");
    metrics.gauge("b", () -> 1);
    metrics.histogram("c");
    metrics.close();
    assertThat(registry.getMeters()).isEmpty();
  }

  @Test
  void a_closed_node_leaves_the_meters_of_others() {
    MicrometerMetrics other = new MicrometerMetrics(registry);
    for (MicrometerMetrics node : List.of(metrics, other)) {
      node.counter("a_total").add(2);
      node.gauge("b", () -> node == other ? 7 : 1);
      node.histogram("c").record(3);
    }
    assertThat(registry.scrape()).contains("a_total 4.0", "b 7.0", "c_count 2");

    other.close();
    assertThat(registry.scrape()).contains("a_total 4.0", "b 1.0", "c_count 2");
    metrics.remove("b");
    metrics.remove("b");
    assertThat(registry.scrape()).contains("a_total 4.0").doesNotContain("b 1.0");
    metrics.close();
    assertThat(registry.getMeters()).isEmpty();
  }

  @Test
  void a_node_that_opens_after_the_registry_was_cleared_is_shown() {
    metrics.gauge("b", () -> 1);
    registry.clear();
    new MicrometerMetrics(registry).gauge("b", () -> 7);
    assertThat(registry.scrape()).contains("b 7.0");
  }

  @Test
  void nodes_with_tags_of_their_own_have_meters_of_their_own() {
    MicrometerMetrics first = new MicrometerMetrics(registry, Tags.of("node", "n1"));
    MicrometerMetrics second = new MicrometerMetrics(registry, Tags.of("node", "n2"));
    first.gauge("raft_commit_index", () -> 1, "group", "a");
    second.gauge("raft_commit_index", () -> 2, "group", "a");
    second.counter("a_total").add(5);

    assertThat(registry.scrape())
        .contains("raft_commit_index{group=\"a\",node=\"n1\"} 1.0")
        .contains("raft_commit_index{group=\"a\",node=\"n2\"} 2.0")
        .contains("a_total{node=\"n2\"} 5.0");
    first.remove("raft_commit_index", "group", "a");
    assertThat(registry.scrape()).doesNotContain("n1").contains("n2");
  }

  @Test
  void a_node_shows_the_same_names_as_in_its_own_text() throws IOException {
    MetricsRegistry own = new MetricsRegistry();
    try (Environment first = open(own);
        Environment second = open(metrics)) {
      assertThat(first.self()).isEqualTo(second.self());
      StringBuilder text = new StringBuilder();
      own.writePrometheus(text);
      assertThat(names(registry.scrape())).isEqualTo(names(text.toString())).isNotEmpty();
    }
  }

  private static Environment open(Metrics metrics) {
    return Environment.real(
        EnvironmentOptions.of(NodeId.of("n1"), "names").insecure().withMetrics(metrics));
  }

  private static Set<String> names(String prometheus) {
    Set<String> names = new TreeSet<>();
    prometheus
        .lines()
        .filter(line -> !line.startsWith("#"))
        .map(line -> line.replaceAll("[{ ].*", ""))
        // Micrometer stores the highest value in a separate gauge.
        .filter(name -> !name.endsWith("_max"))
        .forEach(names::add);
    return names;
  }

  @Test
  void a_meter_that_a_filter_merges_stays_until_its_last_source_is_removed() {
    registry.config().meterFilter(MeterFilter.ignoreTags("peer"));
    metrics.counter("frames_total", "peer", "n2").add(1);
    Metrics.Counter staying = metrics.counter("frames_total", "peer", "n3");
    metrics.remove("frames_total", "peer", "n2");
    staying.add(2);
    assertThat(registry.scrape()).contains("frames_total 3.0");
    metrics.close();
    assertThat(registry.getMeters()).isEmpty();
  }

  @Test
  void a_name_that_the_application_uses_does_not_stop_the_node() {
    registry.timer("frames");
    metrics.counter("frames_total").increment();
    metrics.close();
    assertThat(registry.find("frames").timer()).isNotNull();
  }

  @Test
  void closing_leaves_a_meter_that_the_application_registered() {
    registry.counter("jobs.runs").increment();
    metrics.counter("jobs_runs_total");
    metrics.close();
    assertThat(registry.scrape()).contains("jobs_runs_total 1.0");
  }
}
