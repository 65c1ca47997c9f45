package io.quorate.examples.systems;

import io.quorate.resilience.balance.HealthChecker;
import io.quorate.resilience.balance.LoadBalancer;
import io.quorate.resilience.balance.RegionRouter;
import io.quorate.resilience.balance.RegionRouter.RegionStats;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletionStage;

/** Sends clients to their own region, or to another one while that is unhealthy. */
final class NearestRegionSelector implements RegionSelector {
  private static final HealthChecker.Options PROBES =
      new HealthChecker.Options(Duration.ofMillis(500), Duration.ofMillis(400), 0.1, 2, 3);
  private static final Duration HOLD = Duration.ofSeconds(1);
  private static final RegionRouter.Options LEAVING =
      new RegionRouter.Options(0.5, 0.5, 1.4, HOLD, HOLD.multipliedBy(10), HOLD, 0.8);

  private final HttpClient http = HttpClient.newHttpClient();
  private final RegionRouter<URI> router;

  NearestRegionSelector(List<RegionService> regions) {
    RegionRouter.Builder<URI> builder = RegionRouter.builder();
    for (RegionService region : regions) {
      builder.region(region.name(), LoadBalancer.of(List.of(region.address())));
    }
    router =
        builder
            .options(LEAVING)
            .probe((name, timeoutNanos) -> probe(addressOf(regions, name), timeoutNanos), PROBES)
            .build();
  }

  private static URI addressOf(List<RegionService> regions, String name) {
    return regions.stream()
        .filter(region -> region.name().equals(name))
        .findFirst()
        .orElseThrow()
        .address();
  }

  private CompletionStage<Boolean> probe(URI region, long timeoutNanos) {
    HttpRequest question =
        HttpRequest.newBuilder(region.resolve("/health"))
            .timeout(Duration.ofNanos(timeoutNanos))
            .build();
    return http.sendAsync(question, HttpResponse.BodyHandlers.discarding())
        .thenApply(answer -> answer.statusCode() == 200);
  }

  /**
   * The router, which knows the healthy regions, for other implementations of {@link
   * RegionSelector}.
   */
  RegionRouter<URI> router() {
    return router;
  }

  @Override
  public String regionFor(String home) {
    List<RegionStats> regions = router.stats();
    return regions.stream()
        .filter(region -> region.region().equals(home) && region.capacity() > 0)
        .findFirst()
        .or(() -> regions.stream().filter(region -> region.capacity() > 0).findFirst())
        .map(RegionStats::region)
        .orElse(home);
  }

  @Override
  public boolean isSettled() {
    return router.stats().stream().allMatch(region -> region.capacity() == 1);
  }

  @Override
  public void close() {
    router.close();
  }
}
