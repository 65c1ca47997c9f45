package io.quorate.examples.systems;

import io.quorate.resilience.Backoff;
import io.quorate.resilience.Guard;
import io.quorate.resilience.Retry;
import java.io.IOException;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.time.Duration;
import java.util.List;

/**
 * A client of the service: asks the {@link RegionSelector} for a region, and retries if the region
 * does not answer.
 */
final class RecommendationClient {
  private static final Duration MAX_WAIT = Duration.ofSeconds(15);
  private static final Duration TIMEOUT = Duration.ofSeconds(4);

  private final HttpClient http = HttpClient.newBuilder().connectTimeout(TIMEOUT).build();
  private final Guard asking =
      Guard.named("client")
          .deadline(MAX_WAIT)
          .retry(
              Retry.idempotent(50)
                  .withBackoff(Backoff.fullJitter(Duration.ofMillis(200), Duration.ofSeconds(1))))
          .build();
  private final List<RegionService> regions;
  private final RegionSelector selector;

  RecommendationClient(List<RegionService> regions, RegionSelector selector) {
    this.regions = regions;
    this.selector = selector;
  }

  /** Returns the region's answer; fails after 15 s. */
  String recommend(int user) throws Exception {
    return asking.call(() -> get(user, "/recommend?" + user));
  }

  /** Sends one visit, without retries; true if it is stored. */
  boolean visit(int user, int page) throws Exception {
    try {
      return get(user, "/visit?" + user + "," + page).equals("stored");
    } catch (IOException e) {
      // The visit may be stored or not; the caller may send it again.
      return false;
    }
  }

  private String get(int user, String question) throws Exception {
    String home = regions.get(user % regions.size()).name();
    String found = selector.regionFor(home);
    URI address =
        regions.stream()
            .filter(region -> region.name().equals(found))
            .findFirst()
            .orElseThrow()
            .address();
    HttpResponse<String> answer =
        http.send(
            HttpRequest.newBuilder(address.resolve(question)).timeout(TIMEOUT).build(),
            HttpResponse.BodyHandlers.ofString());
    if (answer.statusCode() != 200) {
      throw new IOException(found + ": " + answer.body());
    }
    return answer.body();
  }
}
