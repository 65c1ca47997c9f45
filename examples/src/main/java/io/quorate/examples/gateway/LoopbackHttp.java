package io.quorate.examples.gateway;

import static java.nio.charset.StandardCharsets.UTF_8;

import com.sun.net.httpserver.HttpExchange;
import com.sun.net.httpserver.HttpServer;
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

  /** Answers a request. An exception becomes the status 503. */
  interface TextHandler {
    String answer(String request) throws Exception;
  }

  private LoopbackHttp() {}

  /** Starts a server on a free port, which answers one request at a time. */
  static HttpServer serve(TextHandler handler) throws IOException {
    HttpServer server = HttpServer.create(new InetSocketAddress("127.0.0.1", 0), 0);
    server.createContext("/", exchange -> answer(exchange, handler));
    server.start();
    return server;
  }

  private static void answer(HttpExchange exchange, TextHandler handler) throws IOException {
    try (exchange) {
      int status = 200;
      String text;
      try {
        text = handler.answer(new String(exchange.getRequestBody().readAllBytes(), UTF_8));
      } catch (Exception e) {
        status = 503;
        text = e.toString();
      }
      byte[] body = text.getBytes(UTF_8);
      exchange.sendResponseHeaders(status, body.length);
      exchange.getResponseBody().write(body);
    }
  }

  static URI uriOf(HttpServer server) {
    return URI.create("http://127.0.0.1:" + server.getAddress().getPort());
  }

  /** Sends {@code text}, and returns the answer; throws unless its status is 200. */
  static String post(URI server, String text) throws IOException, InterruptedException {
    HttpRequest request =
        HttpRequest.newBuilder(server)
            .timeout(Duration.ofSeconds(30))
            .POST(HttpRequest.BodyPublishers.ofString(text))
            .build();
    HttpResponse<String> response = CLIENT.send(request, HttpResponse.BodyHandlers.ofString());
    if (response.statusCode() != 200) {
      throw new IOException(server + " answered " + response.statusCode() + ": " + response.body());
    }
    return response.body();
  }
}
