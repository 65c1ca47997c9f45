package io.quorate.clients;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.sun.net.httpserver.HttpServer;
import io.quorate.resilience.Guard;
import io.quorate.resilience.Retry;
import io.quorate.resilience.balance.LoadBalancer;
import io.quorate.resilience.balance.Policy;
import io.quorate.resilience.balance.Replica;
import java.io.Closeable;
import java.io.IOException;
import java.lang.reflect.Proxy;
import java.net.InetSocketAddress;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.springframework.http.client.ClientHttpResponse;
import org.springframework.web.client.HttpServerErrorException;
import org.springframework.web.client.RestClient;

/** Calls servers on the loopback address with the JDK's client and with Spring's. */
class HttpClientsTest {
  private final List<HttpServer> servers = new ArrayList<>();
  private final AtomicInteger failed = new AtomicInteger();
  private final AtomicInteger open = new AtomicInteger();
  private final Guard guard = Guard.named("ranker").retry(Retry.idempotent(3)).build();
  private final HttpRequest request =
      HttpRequest.newBuilder(URI.create("http://ranker/items/a%20b?top=3")).build();

  /** Replicas that answer with a status, and with the URI that they were asked for. */
  private LoadBalancer<URI> replicas(int... statuses) throws IOException {
    List<Replica<URI>> replicas = new ArrayList<>();
    for (int status : statuses) {
      HttpServer server = HttpServer.create(new InetSocketAddress("127.0.0.1", 0), 0);
      server.createContext(
          "/",
          exchange -> {
            failed.addAndGet(status >= 500 ? 1 : 0);
            byte[] body = exchange.getRequestURI().toString().getBytes(StandardCharsets.UTF_8);
            exchange.sendResponseHeaders(status, body.length);
            exchange.getResponseBody().write(body);
            exchange.close();
          });
      server.start();
      servers.add(server);
      replicas.add(Replica.of(URI.create("http://127.0.0.1:" + server.getAddress().getPort())));
    }
    return LoadBalancer.<URI>builder().policy(Policy.roundRobin()).build(replicas);
  }

  @AfterEach
  void stop() {
    servers.forEach(server -> server.stop(0));
  }

  private HttpResponse.BodySubscriber<Closeable> counted(HttpResponse.ResponseInfo head) {
    open.incrementAndGet();
    return HttpResponse.BodySubscribers.replacing(open::decrementAndGet);
  }

  @Test
  void the_jdk_client_avoids_a_failing_replica_and_keeps_path_and_query() throws Exception {
    LoadBalancer<URI> replicas = replicas(503, 200);
    HttpClient client = BalancedHttpClient.of(HttpClient.newHttpClient(), replicas, guard);
    for (int i = 0; i < 4; i++) {
      HttpResponse<String> response = client.send(request, HttpResponse.BodyHandlers.ofString());
      assertThat(response.statusCode()).isEqualTo(200);
      assertThat(response.body()).isEqualTo("/items/a%20b?top=3");
    }
    assertThat(replicas.stats().replicas().get(0).failures()).isPositive().isEqualTo(failed.get());
  }

  @Test
  void the_jdk_client_returns_the_last_failed_response_and_closes_the_others() throws Exception {
    HttpClient client =
        BalancedHttpClient.of(HttpClient.newHttpClient(), replicas(500, 503), guard);
    assertThat(client.send(request, this::counted).statusCode()).isIn(500, 503);
    assertThat(failed).hasValue(3);
    assertThat(open).hasValue(1);
  }

  @Test
  void a_status_below_500_is_an_answer() throws Exception {
    HttpClient client = BalancedHttpClient.of(HttpClient.newHttpClient(), replicas(404), guard);
    assertThat(client.send(request, this::counted).statusCode()).isEqualTo(404);
    assertThat(guard.stats().retries()).isZero();
  }

  @Test
  void a_rest_client_avoids_a_failing_replica() throws Exception {
    LoadBalancer<URI> replicas = replicas(503, 200);
    RestClient client =
        RestClient.builder().requestInterceptor(BalancingInterceptor.of(replicas, guard)).build();
    for (int i = 0; i < 4; i++) {
      assertThat(client.get().uri("http://ranker/items?top=3").retrieve().body(String.class))
          .isEqualTo("/items?top=3");
    }
    assertThat(failed.get()).isPositive();
  }

  @Test
  void a_rest_client_gets_the_last_failed_response_and_leaves_none_open() throws Exception {
    BalancingInterceptor balancing = BalancingInterceptor.of(replicas(503, 503), guard);
    RestClient client =
        RestClient.builder()
            .requestInterceptor((head, body, next) ->
                balancing.intercept(
                    head,
                    body,
                    (moved, bytes) -> {
                      assertThat(open.getAndIncrement()).isZero();
                      ClientHttpResponse response = next.execute(moved, bytes);
                      return (ClientHttpResponse)
                          Proxy.newProxyInstance(
                              getClass().getClassLoader(),
                              new Class<?>[] {ClientHttpResponse.class},
                              (proxy, method, arguments) -> {
                                open.addAndGet(method.getName().equals("close") ? -1 : 0);
                                return method.getName().equals("equals")
                                    ? proxy == arguments[0]
                                    : method.invoke(response, arguments);
                              });
                    }))
            .build();

    assertThatThrownBy(() -> client.get().uri("http://ranker/items").retrieve().body(String.class))
        .isInstanceOf(HttpServerErrorException.ServiceUnavailable.class)
        .hasMessageContaining("/items");
    assertThat(failed).hasValue(3);
    assertThat(open).hasValue(0);
  }
}
