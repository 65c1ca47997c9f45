package io.quorate.resilience;

import static io.quorate.resilience.Breakers.SECOND;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.io.IOException;
import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.Test;

/** Tests the metrics that a metrics library reads. */
class FiguresTest {
  private final VirtualTime time = new VirtualTime();

  /** Reads like an adapter: metrics with the same name and tags are one. */
  private static Map<String, Double> read(Measured... parts) {
    Map<String, Double> values = new HashMap<>();
    for (Measured part : parts) {
      for (Figure figure : part.figures()) {
        String tags = String.join(",", figure.tags().values());
        values.putIfAbsent(figure.name().replace("resilience.", "") + " " + tags, figure.read());
      }
    }
    return values;
  }

  @Test
  void a_guard_reports_itself_its_parts_and_the_guards_inside_it() {
    Bulkhead db = Bulkhead.of("db", 5);
    Guard inner = Guard.named("inner").time(time, time).limit(db).build();
    Guard outer =
        Guard.named("outer")
            .time(time, time)
            .retry(Retry.idempotent(3).withBackoff(Backoff.none()))
            .breaker(Breakers.SMALL)
            .build()
            .around(inner);
    CompletableFuture<String> work = new CompletableFuture<>();

    outer.callAsync(attempt -> work);
    assertThat(read(outer))
        .containsEntry("guard.calls outer", 1.0)
        .containsEntry("guard.calls inner", 1.0)
        .containsEntry("limit.in.use db", 1.0)
        .containsEntry("limit.permits db", 5.0)
        .containsEntry("breaker.state outer", 0.0);
    work.complete("answer");
    for (int i = 0; i < 10; i++) {
      assertThatThrownBy(() ->
              outer.run(() -> {
                throw new IOException("down");
              }))
          .isInstanceOfAny(IOException.class, RejectedException.class);
    }

    assertThat(read(outer, db))
        .containsEntry("limit.in.use db", 0.0)
        .containsEntry("breaker.state outer", 1.0)
        .containsEntry("breaker.openings outer", 1.0)
        .containsEntry("guard.rejections outer", (double) outer.stats().rejections())
        .containsEntry("guard.retries outer", (double) outer.stats().retries());
    assertThat(outer.stats().rejections()).isPositive();
  }

  @Test
  void a_registry_reports_the_breakers_that_it_has_now() {
    BreakerRegistry hosts =
        BreakerRegistry.with(Breakers.SMALL).name("hosts").time(time, time).build();
    hosts.breaker("b");
    hosts.breaker("a").forceOpen();

    assertThat(hosts.breakers()).extracting(CircuitBreaker::name).containsExactly("a", "b");
    assertThat(read(hosts))
        .containsEntry("registry.breakers hosts", 2.0)
        .containsEntry("breaker.state a", (double) CircuitBreaker.State.FORCED_OPEN.ordinal())
        .containsEntry("breaker.state b", 0.0);
  }

  @Test
  void limits_and_caches_report_what_they_do() {
    RateLimiter rate = RateLimiter.of("partner", 10, Duration.ofSeconds(1), 2, time);
    Throttle throttle = Throttle.of("spare", Throttle.Options.defaults(), time, 1);
    AdaptiveLimit adaptive = AdaptiveLimit.of("own", AdaptiveLimit.Options.defaults(), 0);
    StaleCache<String, String> cache =
        StaleCache.create(
            StaleCache.Options.of(Duration.ofSeconds(1), Duration.ofSeconds(9)),
            CompletableFuture::completedFuture,
            time,
            time);
    for (int i = 0; i < 3; i++) {
      rate.tryAcquire(0);
      cache.value("k");
    }
    time.advance(SECOND + 1);
    cache.value("k");

    assertThat(read(rate, throttle, adaptive, cache.measuredAs("users")))
        .containsEntry("limit.per.second partner", 10.0)
        .containsEntry("limit.admitted partner", 2.0)
        .containsEntry("limit.refused partner", 1.0)
        .containsEntry("limit.refused spare", 0.0)
        .containsEntry("limit.permits own", 20.0)
        .containsEntry("cache.entries users", 1.0)
        .containsEntry("cache.hits users", 2.0)
        .containsEntry("cache.hits.stale users", 1.0)
        .containsEntry("cache.loads users", 2.0);
  }

  @Test
  void a_figure_without_a_value_for_each_tag_is_refused() {
    assertThatThrownBy(() -> Figure.gauge("g", () -> 0, "name"))
        .isInstanceOf(IllegalArgumentException.class)
        .hasMessageContaining("tags");
    assertThat(List.of(Figure.gauge("g", () -> 0, "b", "1", "a", "2").tags().keySet()))
        .hasToString("[[a, b]]");
  }
}
