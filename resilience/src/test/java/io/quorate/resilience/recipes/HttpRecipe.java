package io.quorate.resilience.recipes;

import io.quorate.resilience.CircuitBreakerOptions;
import io.quorate.resilience.Guard;
import io.quorate.resilience.Outcome;
import io.quorate.resilience.Retry;
import java.io.IOException;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.net.http.HttpResponse.BodyHandlers;
import java.time.Duration;
import java.time.Instant;
import java.time.ZonedDateTime;
import java.time.format.DateTimeFormatter;
import java.util.Optional;
import java.util.Set;
import java.util.TreeSet;
import java.util.concurrent.CompletableFuture;

/** Calls with the JDK's HTTP client. */
final class HttpRecipe {
  private final HttpClient client =
      HttpClient.newBuilder()
          .connectTimeout(Duration.ofSeconds(1))
          .followRedirects(HttpClient.Redirect.NEVER)
          .build();

  /** Stays closed while an overloaded server still answers a part of the calls. */
  private static final CircuitBreakerOptions OUTAGES_ONLY =
      CircuitBreakerOptions.defaults()
          .withTimeWindow(Duration.ofSeconds(10), 5)
          .withFailurePercent(95);

  private final Guard catalog =
      Guard.named("catalog")
          .deadline(Duration.ofSeconds(20))
          .timeout(Duration.ofSeconds(5))
          .retry(Retry.idempotent(3).withRetryAfterResult(HttpResponse.class, HttpRecipe::pause))
          .breaker(OUTAGES_ONLY)
          .classify(HttpRecipe::classify)
          .build();

  /** Only these status codes count as failures of the server. */
  static Outcome classify(Object result, Throwable error) {
    return result instanceof HttpResponse<?> response
            && (response.statusCode() == 429 || response.statusCode() >= 500)
        ? Outcome.FAILURE
        : Outcome.Classifier.standard().of(result, error);
  }

  /** Reads {@code Retry-After}: a number of seconds, or a date. */
  static Optional<Duration> pause(HttpResponse<?> response) {
    return response
        .headers()
        .firstValue("Retry-After")
        .map(value ->
            value.matches("\\d{1,9}")
                ? Duration.ofSeconds(Long.parseLong(value))
                : Duration.between(
                    Instant.now(),
                    ZonedDateTime.parse(value, DateTimeFormatter.RFC_1123_DATE_TIME)));
  }

  CompletableFuture<HttpResponse<String>> read(URI uri) {
    return catalog.callAsync(attempt -> {
      String millis = Long.toString(attempt.remaining().toMillis());
      HttpRequest get = HttpRequest.newBuilder(uri).header("X-Timeout-Millis", millis).build();
      return client.sendAsync(get, BodyHandlers.ofString());
    });
  }

  private final Guard orders =
      Guard.named("orders")
          .deadline(Duration.ofSeconds(20))
          .retry(Retry.ifNotSent(3))
          .breaker(OUTAGES_ONLY)
          .classify(HttpRecipe::classify)
          .build();

  private static final Set<String> SECRETS = new TreeSet<>(String.CASE_INSENSITIVE_ORDER);

  static {
    SECRETS.addAll(Set.of("Authorization", "Cookie", "Proxy-Authorization"));
  }

  /** Sends an order that must not be placed twice. Each redirect is a separate call. */
  HttpResponse<String> order(HttpRequest order) throws IOException, InterruptedException {
    HttpRequest request = order;
    for (int hop = 1; ; hop++) {
      HttpRequest sent = request;
      HttpResponse<String> answer =
          orders.callInterruptibly(() -> client.send(sent, BodyHandlers.ofString()));
      Optional<String> location = answer.headers().firstValue("Location");
      boolean isRedirect = answer.statusCode() == 307 || answer.statusCode() == 308;
      if (!isRedirect || location.isEmpty() || hop == 5) {
        return answer;
      }
      URI next = sent.uri().resolve(location.get());
      boolean isSameServer = next.resolve("/").equals(sent.uri().resolve("/"));
      request =
          HttpRequest.newBuilder(sent, (name, value) -> isSameServer || !SECRETS.contains(name))
              .uri(next)
              .build();
    }
  }

  Guard catalog() {
    return catalog;
  }
}
