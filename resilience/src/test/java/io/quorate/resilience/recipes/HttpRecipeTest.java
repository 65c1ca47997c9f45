package io.quorate.resilience.recipes;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.sun.net.httpserver.HttpExchange;
import com.sun.net.httpserver.HttpServer;
import java.io.IOException;
import java.net.ConnectException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.ServerSocket;
import java.net.URI;
import java.net.http.HttpRequest;
import java.net.http.HttpRequest.BodyPublishers;
import java.time.ZoneOffset;
import java.time.ZonedDateTime;
import java.time.format.DateTimeFormatter;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CopyOnWriteArrayList;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

class HttpRecipeTest {
  private final HttpRecipe recipe = new HttpRecipe();
  private final List<String> seen = new CopyOnWriteArrayList<>();
  private HttpServer server;

  @BeforeEach
  void start() throws IOException {
    server = HttpServer.create(new InetSocketAddress(InetAddress.getLoopbackAddress(), 0), 50);
    server.start();
  }

  @AfterEach
  void stop() {
    server.stop(0);
  }

  private URI uri(String path) {
    return URI.create("http://127.0.0.1:" + server.getAddress().getPort() + path);
  }

  private void answer(HttpExchange exchange, int status, Map<String, String> headers)
      throws IOException {
    seen.add(
        exchange.getRequestMethod()
            + " "
            + exchange.getRequestURI()
            + " "
            + exchange.getRequestHeaders().getFirst("Authorization"));
    headers.forEach(exchange.getResponseHeaders()::set);
    exchange.sendResponseHeaders(status, -1);
    exchange.close();
  }

  @Test
  void a_server_in_trouble_is_asked_again_when_it_says_so() {
    String past = DateTimeFormatter.RFC_1123_DATE_TIME.format(ZonedDateTime.now(ZoneOffset.UTC));
    server.createContext(
        "/items",
        exchange ->
            answer(
                exchange,
                seen.size() < 2 ? 503 : 200,
                Map.of("Retry-After", seen.isEmpty() ? "0" : past)));

    assertThat(recipe.read(uri("/items")).join().statusCode()).isEqualTo(200);
    assertThat(seen).hasSize(3);
  }

  @Test
  void what_the_server_says_of_the_request_is_an_answer() {
    server.createContext("/items", exchange -> answer(exchange, 404, Map.of()));

    assertThat(recipe.read(uri("/items")).join().statusCode()).isEqualTo(404);
    assertThat(seen).hasSize(1);
    assertThat(recipe.catalog().stats().failures()).isZero();
  }

  @Test
  void a_server_that_stays_in_trouble_is_the_answer() {
    server.createContext("/items", exchange -> answer(exchange, 500, Map.of()));

    assertThat(recipe.read(uri("/items")).join().statusCode()).isEqualTo(500);
    assertThat(seen).hasSize(3);
  }

  @Test
  void a_server_that_sheds_four_calls_in_five_is_still_called() throws Exception {
    server.createContext(
        "/orders", exchange -> answer(exchange, seen.size() % 5 == 0 ? 201 : 503, Map.of()));
    HttpRequest order =
        HttpRequest.newBuilder(uri("/orders")).POST(BodyPublishers.noBody()).build();

    for (int i = 0; i < 40; i++) {
      assertThat(recipe.order(order).statusCode()).isEqualTo(i % 5 == 0 ? 201 : 503);
    }
  }

  @Test
  void the_server_learns_how_long_the_caller_waits() {
    server.createContext(
        "/items",
        exchange -> {
          String millis = exchange.getRequestHeaders().getFirst("X-Timeout-Millis");
          answer(exchange, 200, Map.of("Echo", millis));
        });

    assertThat(recipe.read(uri("/items")).join().headers().firstValueAsLong("Echo").orElseThrow())
        .isBetween(0L, 5_000L);
  }

  @Test
  void an_order_is_sent_once_whatever_the_answer() throws Exception {
    server.createContext("/orders", exchange -> answer(exchange, 503, Map.of()));

    HttpRequest order =
        HttpRequest.newBuilder(uri("/orders")).POST(BodyPublishers.noBody()).build();

    assertThat(recipe.order(order).statusCode()).isEqualTo(503);
    assertThat(seen).hasSize(1);
  }

  @Test
  void an_order_follows_a_redirect_and_keeps_its_secrets_with_the_server_they_are_for()
      throws Exception {
    String elsewhere = uri("/new").toString().replace("127.0.0.1", "localhost");
    server.createContext(
        "/orders", exchange -> answer(exchange, 307, Map.of("Location", "/moved")));
    server.createContext(
        "/moved", exchange -> answer(exchange, 308, Map.of("Location", elsewhere)));
    server.createContext("/new", exchange -> answer(exchange, 201, Map.of()));

    HttpRequest order =
        HttpRequest.newBuilder(uri("/orders"))
            .header("authorization", "secret")
            .POST(BodyPublishers.noBody())
            .build();

    assertThat(recipe.order(order).statusCode()).isEqualTo(201);
    assertThat(seen).containsExactly("POST /orders secret", "POST /moved secret", "POST /new null");
  }

  @Test
  void a_server_behind_a_redirect_that_is_down_gets_no_second_order_to_the_first()
      throws Exception {
    int free;
    try (ServerSocket socket = new ServerSocket(0, 1, InetAddress.getLoopbackAddress())) {
      free = socket.getLocalPort();
    }
    server.createContext(
        "/orders",
        exchange -> answer(exchange, 307, Map.of("Location", "http://127.0.0.1:" + free + "/")));
    HttpRequest order =
        HttpRequest.newBuilder(uri("/orders")).POST(BodyPublishers.noBody()).build();

    assertThatThrownBy(() -> recipe.order(order)).isInstanceOf(ConnectException.class);
    assertThat(seen).hasSize(1);
  }
}
