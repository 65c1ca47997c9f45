package io.quorate.micrometer;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.micrometer.core.instrument.MockClock;
import io.micrometer.core.instrument.config.MeterFilter;
import io.micrometer.core.instrument.simple.SimpleConfig;
import io.micrometer.core.instrument.simple.SimpleMeterRegistry;
import io.micrometer.prometheusmetrics.PrometheusConfig;
import io.micrometer.prometheusmetrics.PrometheusMeterRegistry;
import io.quorate.resilience.BreakerRegistry;
import io.quorate.resilience.CircuitBreaker;
import io.quorate.resilience.CircuitBreakerOptions;
import io.quorate.resilience.Figure;
import io.quorate.resilience.Measured;
import io.quorate.resilience.RejectedException;
import java.util.List;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.Test;

class ResilienceMetersTest {
  private final PrometheusMeterRegistry registry =
      new PrometheusMeterRegistry(PrometheusConfig.DEFAULT);
  private final List<Figure> figures = new CopyOnWriteArrayList<>();
  private final Measured part = () -> List.copyOf(figures);

  @Test
  void figures_are_read_when_somebody_looks() {
    AtomicInteger calls = new AtomicInteger(2);
    figures.add(Figure.counter("breaker.calls", calls::get, "name", "models"));
    figures.add(Figure.gauge("breaker.open", () -> 1, "name", "models"));
    ResilienceMeters.of(part).bindTo(registry);
    calls.set(3);
    System.gc();
    assertThat(registry.scrape())
        .contains("breaker_calls_total{name=\"models\"} 3.0")
        .contains("breaker_open{name=\"models\"} 1.0");
  }

  @Test
  void parts_with_the_same_name_are_added_up() {
    figures.add(Figure.counter("guard.failures", () -> 10, "name", "writes"));
    figures.add(Figure.gauge("breaker.state", () -> 2, "name", "writes"));
    Measured other =
        () ->
            List.of(
                Figure.counter("guard.failures", () -> 3, "name", "writes"),
                Figure.gauge("breaker.state", () -> 0, "name", "writes"));
    ResilienceMeters.of(part, other).bindTo(registry);
    assertThat(registry.scrape())
        .contains("guard_failures_total{name=\"writes\"} 13.0")
        .contains("breaker_state{name=\"writes\"} 2.0");
  }

  @Test
  void members_that_come_and_go_are_followed() {
    figures.add(Figure.gauge("balancer.load", () -> 1, "replica", "a"));
    ResilienceMeters.of(part).bindTo(registry);
    figures.set(0, Figure.gauge("balancer.load", () -> 2, "replica", "b"));
    registry.scrape();
    assertThat(registry.scrape())
        .contains("balancer_load{replica=\"b\"} 2.0")
        .doesNotContain("replica=\"a\"");
  }

  @Test
  void who_takes_over_a_name_is_shown_under_it() {
    figures.add(Figure.gauge("balancer.load", () -> 1, "replica", "a"));
    ResilienceMeters.of(part).bindTo(registry);
    figures.set(0, Figure.gauge("balancer.load", () -> 2, "replica", "a"));
    registry.scrape();
    assertThat(registry.scrape()).contains("balancer_load{replica=\"a\"} 2.0");
  }

  @Test
  void parts_that_are_bound_separately_follow_their_members_until_each_is_closed() {
    figures.add(Figure.counter("guard.calls", () -> 1, "name", "a"));
    List<Figure> others =
        new CopyOnWriteArrayList<>(List.of(Figure.counter("guard.calls", () -> 2, "name", "a")));
    ResilienceMeters first = ResilienceMeters.of(part);
    ResilienceMeters second = ResilienceMeters.of(() -> List.copyOf(others));
    first.bindTo(registry);
    second.bindTo(registry);
    others.add(Figure.gauge("balancer.load", () -> 3, "replica", "b"));
    registry.scrape();
    assertThat(registry.scrape())
        .contains("guard_calls_total{name=\"a\"} 3.0")
        .contains("balancer_load{replica=\"b\"} 3.0")
        .contains("resilience_figures 3.0");

    first.close();
    assertThat(registry.scrape())
        .contains("guard_calls_total{name=\"a\"} 3.0")
        .contains("resilience_figures 2.0");
    second.close();
    assertThat(registry.getMeters()).isEmpty();
  }

  @Test
  void nothing_stays_after_closing() {
    figures.add(Figure.gauge("balancer.load", () -> 1, "replica", "a"));
    ResilienceMeters meters = ResilienceMeters.of(part);
    meters.bindTo(registry);
    meters.close();
    assertThat(registry.getMeters()).isEmpty();
  }

  @Test
  void a_shared_breaker_counts_once() {
    BreakerRegistry breakers = BreakerRegistry.create(CircuitBreakerOptions.defaults());
    CircuitBreaker breaker = breakers.breaker("models");
    breaker.forceOpen();
    assertThatThrownBy(breaker::acquire).isInstanceOf(RejectedException.class);
    ResilienceMeters.of(breakers, breaker).bindTo(registry);
    ResilienceMeters.of(breaker).bindTo(registry);
    assertThat(registry.scrape()).contains("breaker_rejected_total{name=\"models\"} 1.0");
  }

  @Test
  void binding_twice_changes_nothing() {
    ResilienceMeters meters = ResilienceMeters.of(part);
    figures.add(Figure.counter("guard.calls", () -> 2));
    meters.bindTo(registry);
    meters.bindTo(registry);
    assertThat(registry.scrape()).contains("guard_calls_total 2.0", "resilience_figures 1.0");

    registry.clear();
    meters.bindTo(registry);
    assertThat(registry.scrape()).contains("guard_calls_total 2.0");
  }

  @Test
  void counters_that_a_filter_merges_are_added_up_and_never_decrease() {
    registry.config().meterFilter(MeterFilter.ignoreTags("replica"));
    figures.add(Figure.counter("balancer.calls", () -> 2, "replica", "a"));
    figures.add(Figure.counter("balancer.calls", () -> 3, "replica", "b"));
    ResilienceMeters.of(part).bindTo(registry);
    assertThat(registry.scrape()).contains("balancer_calls_total 5.0");
    figures.remove(0);
    registry.scrape();
    assertThat(registry.scrape()).contains("balancer_calls_total 5.0");
  }

  @Test
  void members_are_followed_if_a_filter_allows_only_their_meters() {
    MockClock clock = new MockClock();
    SimpleMeterRegistry filtered = new SimpleMeterRegistry(SimpleConfig.DEFAULT, clock);
    filtered.config().meterFilter(MeterFilter.denyNameStartsWith("resilience"));
    figures.add(Figure.gauge("balancer.load", () -> 1, "replica", "a"));
    ResilienceMeters.of(part).bindTo(filtered);
    figures.add(Figure.gauge("balancer.load", () -> 2, "replica", "b"));
    clock.addSeconds(1);
    System.gc();
    assertThat(filtered.get("balancer.load").gauge().value()).isEqualTo(1);
    assertThat(filtered.get("balancer.load").gauges()).hasSize(2);
  }

  @Test
  void a_part_that_fails_does_not_hide_the_others() {
    figures.add(Figure.gauge("balancer.load", () -> 1));
    Measured failing =
        () -> {
          throw new IllegalStateException("closed");
        };
    ResilienceMeters.of(failing, part).bindTo(registry);
    assertThat(registry.scrape()).contains("balancer_load 1.0");
  }
}
