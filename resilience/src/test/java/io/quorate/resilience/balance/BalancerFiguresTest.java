package io.quorate.resilience.balance;

import static org.assertj.core.api.Assertions.assertThat;

import io.quorate.resilience.Figure;
import io.quorate.resilience.Measured;
import io.quorate.resilience.Outcome;
import io.quorate.resilience.Tried;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.Test;

/** Tests the metrics of balancers, region routers and health checkers. */
class BalancerFiguresTest {
  private static final long SECOND = 1_000_000_000;

  private final VirtualTime time = new VirtualTime();

  private static Map<String, Double> read(Measured measured) {
    Map<String, Double> values = new TreeMap<>();
    for (Figure figure : measured.figures()) {
      Map<String, String> tags = new TreeMap<>(figure.tags());
      assertThat(tags.remove("name")).isEqualTo("ranker");
      values.put(figure.name() + String.join(" ", tags.values()), figure.read());
    }
    return values;
  }

  private LoadBalancer<String> balancer(String... targets) {
    return LoadBalancer.<String>builder()
        .time(time, time)
        .policy(Policy.roundRobin())
        .build(List.of(targets).stream().map(Replica::of).toList());
  }

  @Test
  void a_balancer_tells_of_itself_and_of_each_replica() {
    LoadBalancer<String> balancer = balancer("a", "b", "c", "d");
    Measured measured = balancer.measuredAs("ranker");
    List<Figure> before = measured.figures();
    for (int i = 0; i < 8; i++) {
      long token = balancer.pick(0, Tried.none(), time.getAsLong());
      boolean failed = balancer.target(token).equals("a");
      balancer.done(token, failed ? Outcome.FAILURE : Outcome.SUCCESS, time.getAsLong());
    }
    balancer.pick(0, Tried.none(), time.getAsLong());
    balancer.setHealthy("b", false);

    assertThat(read(measured))
        .containsEntry("resilience.balancer.replicas", 4.0)
        .containsEntry("resilience.balancer.availability", 0.75)
        .containsEntry("resilience.balancer.panicking", 0.0)
        .containsEntry("resilience.balancer.replica.failuresa", 2.0)
        .containsEntry(
            "resilience.balancer.replica.stateb", (double) LoadBalancer.State.UNHEALTHY.ordinal());
    assertThat(
            before.stream()
                .filter(figure -> figure.name().endsWith("replica.calls"))
                .mapToDouble(Figure::read)
                .sum())
        .as("figures stay readable")
        .isEqualTo(9);
  }

  @Test
  void a_router_tells_each_regions_share() {
    LoadBalancer<String> eu = balancer("a", "b");
    RegionRouter<String> router =
        RegionRouter.<String>builder()
            .region("eu", eu)
            .region("us", balancer("c"))
            .time(time, time)
            .build();
    eu.setHealthy("a", false);
    eu.setHealthy("b", false);
    router.stats();

    assertThat(read(router.measuredAs("ranker")))
        .containsEntry("resilience.region.shareeu", 0.0)
        .containsEntry("resilience.region.shareus", 1.0)
        .containsEntry("resilience.region.lefteu", 1.0)
        .containsEntry("resilience.region.availabilityeu", 0.0);
  }

  @Test
  void what_a_checker_has_counted_does_not_go_back_when_a_target_is_gone() {
    HealthChecker<String> checker =
        HealthChecker.<String>builder(
                (target, timeoutNanos) -> CompletableFuture.completedFuture(target.equals("a")))
            .options(
                new HealthChecker.Options(Duration.ofSeconds(1), Duration.ofMillis(500), 0, 1, 1))
            .time(time, time)
            .build();
    checker.watchOnly(List.of("a", "b"));
    time.runFor(10 * SECOND);
    Map<String, Double> before = read(checker.measuredAs("ranker"));

    checker.watchOnly(List.of("a"));

    assertThat(before).containsEntry("resilience.health.probes", 20.0);
    assertThat(read(checker.measuredAs("ranker")))
        .containsEntry("resilience.health.targets", 1.0)
        .containsEntry("resilience.health.healthy", 1.0)
        .containsEntry("resilience.health.probes", 20.0)
        .containsEntry("resilience.health.failed", 10.0);
    checker.close();
  }

  @Test
  void the_password_of_a_url_is_in_no_tag() {
    try (LoadBalancer<String> urls = LoadBalancer.of(List.of("http://ann:secret@m1/v@1"))) {
      assertThat(urls.measuredAs("models").figures())
          .extracting(figure -> figure.tags().get("replica"))
          .containsOnly(null, "http://m1/v@1");
    }
  }
}
