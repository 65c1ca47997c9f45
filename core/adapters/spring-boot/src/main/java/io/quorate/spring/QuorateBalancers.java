package io.quorate.spring;

import io.quorate.resilience.balance.HealthChecker;
import io.quorate.resilience.balance.LoadBalancer;
import io.quorate.resilience.balance.Replica;
import java.io.IOException;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse.BodyHandlers;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;

/** The load balancers configured in {@code quorate.balancers}. */
public final class QuorateBalancers implements AutoCloseable {
  private final Map<String, LoadBalancer<URI>> balancers = new TreeMap<>();

  QuorateBalancers(Map<String, QuorateProperties.Replicas> replicas) {
    replicas.forEach((name, is) -> balancers.put(name, open(name, is)));
  }

  /**
   * Returns the balancer over {@code quorate.balancers.NAME.urls}.
   *
   * @throws IllegalArgumentException if no balancer has that name
   */
  public LoadBalancer<URI> get(String name) {
    LoadBalancer<URI> balancer = balancers.get(name);
    if (balancer == null) {
      throw new IllegalArgumentException(
          "quorate.balancers must have " + name + ", has " + balancers.keySet());
    }
    return balancer;
  }

  Map<String, LoadBalancer<URI>> all() {
    return balancers;
  }

  @Override
  public void close() {
    balancers.values().forEach(LoadBalancer::close);
  }

  private static LoadBalancer<URI> open(String name, QuorateProperties.Replicas replicas) {
    // A trailing comma or an empty placeholder yields an empty entry.
    List<String> urls =
        replicas.urls() == null
            ? List.of()
            : replicas.urls().stream().filter(url -> !url.isBlank()).toList();
    if (urls.isEmpty()) {
      throw new IllegalArgumentException("quorate.balancers." + name + ".urls must not be empty");
    }
    List<Replica<URI>> all =
        urls.stream().map(url -> Replica.of(parse(name, url, replicas.healthPath()))).toList();
    LoadBalancer.Builder<URI> builder = LoadBalancer.builder();
    if (replicas.healthPath() != null) {
      HttpClient client = HttpClient.newHttpClient();
      builder.health(
          (url, timeoutNanos) -> isWell(client, healthUrl(url, replicas.healthPath())),
          HealthChecker.Options.defaults());
    }
    return builder.build(all);
  }

  /** Refuses a URL at which every health check would fail. */
  private static URI parse(String name, String url, String healthPath) {
    try {
      URI parsed = URI.create(url);
      if (healthPath != null) {
        HttpRequest.newBuilder(healthUrl(parsed, healthPath));
      }
      return parsed;
    } catch (IllegalArgumentException e) {
      throw new IllegalArgumentException(
          "quorate.balancers."
              + name
              + ".urls must be like http://host:8080, was "
              + url
              + ": "
              + e.getMessage());
    }
  }

  /** A path without a leading slash is appended to the path of the replica. */
  static URI healthUrl(URI replica, String healthPath) {
    String path = Objects.toString(replica.getRawPath(), "");
    boolean relative =
        !healthPath.isEmpty()
            && !healthPath.startsWith("/")
            && !URI.create(healthPath).isAbsolute();
    return replica.resolve(
        relative ? path + (path.endsWith("/") ? "" : "/") + healthPath : healthPath);
  }

  /** Blocks a virtual thread, since {@code sendAsync} would wait for the common pool. */
  private static CompletableFuture<Boolean> isWell(HttpClient client, URI url) {
    HttpRequest request = HttpRequest.newBuilder(url).build();
    CompletableFuture<Boolean> well = new CompletableFuture<>();
    Thread check =
        Thread.startVirtualThread(() -> {
          try {
            well.complete(client.send(request, BodyHandlers.discarding()).statusCode() / 100 == 2);
          } catch (IOException | InterruptedException | RuntimeException e) {
            well.completeExceptionally(e);
          }
        });
    // The checker cancels a check that takes too long.
    well.whenComplete((answer, failure) -> check.interrupt());
    return well;
  }
}
