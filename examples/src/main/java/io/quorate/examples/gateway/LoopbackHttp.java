package io.quorate.examples.gateway;

import static java.nio.charset.StandardCharsets.UTF_8;

import com.sun.net.httpserver.HttpExchange;
import com.sun.net.httpserver.HttpServer;
import io.quorate.resilience.Bulkhead;
import io.quorate.resilience.Deadline;
import io.quorate.resilience.Guard;
import io.quorate.resilience.RealTime;
import io.quorate.resilience.RejectedException;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.time.Duration;

/** The HTTP of this example: requests and answers are short texts on the loopback address. */
final class LoopbackHttp {
  private static final HttpClient CLIENT =
      HttpClient.newBuilder().version(HttpClient.Version.HTTP_1_1).build();

  private static final String TIMEOUT = "X-Timeout-Millis";
  private static final int MAX_REQUESTS = 64;

  /** Answers a request. A refusal becomes the status 503, and any other exception 500. */
  interface TextHandler {
    String answer(String request, Deadline deadline) throws Exception;
  }

  private LoopbackHttp() {}

  /** Starts a server on a free port. It has no queue, and refuses requests beyond its limit. */
  static HttpServer serve(TextHandler handler) throws IOException {
    HttpServer server = HttpServer.create(new InetSocketAddress("127.0.0.1", 0), 0);
    Guard requests = Guard.named("requests").limit(Bulkhead.of("requests", MAX_REQUESTS)).build();
    TextHandler limited = (text, deadline) -> requests.call(() -> handler.answer(text, deadline));
    server.setExecutor(RealTime.timer().executor());
    server.createContext("/", exchange -> answer(exchange, limited));
    server.start();
    return server;
  }

  private static void answer(HttpExchange exchange, TextHandler handler) throws IOException {
    try (exchange) {
      int status = 200;
      String text;
      try {
        String request = new String(exchange.getRequestBody().readAllBytes(), UTF_8);
        text = handler.answer(request, deadlineOf(exchange));
      } catch (Exception e) {
        status = e instanceof RejectedException ? 503 : 500;
        text = e.toString();
      }
      byte[] body = text.getBytes(UTF_8);
      exchange.sendResponseHeaders(status, body.length);
      exchange.getResponseBody().write(body);
    }
  }

  /** The caller's deadline; none if the header is missing or invalid. */
  private static Deadline deadlineOf(HttpExchange exchange) {
    String millis = exchange.getRequestHeaders().getFirst(TIMEOUT);
    return millis != null && millis.matches("\\d{1,9}")
        ? Deadline.after(Duration.ofMillis(Long.parseLong(millis)))
        : Deadline.none();
  }

  static URI uriOf(HttpServer server) {
    return URI.create("http://127.0.0.1:" + server.getAddress().getPort());
  }

  /** Sends {@code text}, and returns the answer; throws unless its status is 200. */
  static String post(URI server, String text, Duration timeout)
      throws IOException, InterruptedException {
    long millis = Math.max(1, timeout.toMillis());
    HttpRequest request =
        HttpRequest.newBuilder(server)
            .timeout(Duration.ofMillis(millis))
            .header(TIMEOUT, Long.toString(millis))
            .POST(HttpRequest.BodyPublishers.ofString(text))
            .build();
    HttpResponse<String> response = CLIENT.send(request, HttpResponse.BodyHandlers.ofString());
    if (response.statusCode() == 503) {
      // A guard tries another replica after a refusal, and its breaker stays closed.
      throw RejectedException.limitExceeded(server + " answered 503: " + response.body());
    }
    if (response.statusCode() != 200) {
      throw new IOException(server + " answered " + response.statusCode() + ": " + response.body());
    }
    return response.body();
  }
}
