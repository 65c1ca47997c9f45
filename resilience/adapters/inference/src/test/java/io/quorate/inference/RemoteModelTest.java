package io.quorate.inference;

import static org.assertj.core.api.Assertions.assertThat;

import com.sun.net.httpserver.HttpExchange;
import com.sun.net.httpserver.HttpServer;
import io.quorate.resilience.Deadline;
import io.quorate.resilience.RejectedException;
import io.quorate.resilience.serving.Tensor;
import io.quorate.resilience.serving.Tensors;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.net.URI;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.Map;
import java.util.function.Supplier;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class RemoteModelTest {
  private static final Duration MINUTE = Duration.ofMinutes(1);

  @Test
  void the_question_for_a_model_carries_the_headers_of_the_options() throws IOException {
    HttpServer server = HttpServer.create(new InetSocketAddress("127.0.0.1", 0), 0);
    server.createContext(
        "/v2/models/ranker/ready",
        exchange -> {
          String token = exchange.getRequestHeaders().getFirst("Authorization");
          exchange.sendResponseHeaders("Bearer secret".equals(token) ? 200 : 401, -1);
          exchange.close();
        });
    server.start();
    try {
      URI uri = URI.create("http://127.0.0.1:" + server.getAddress().getPort());
      RemoteModel.Options options =
          RemoteModel.Options.defaults().withHeaders(Map.of("Authorization", "Bearer secret"));

      assertThat(RemoteModel.of(uri, "ranker", options).isModelReady(MINUTE).join()).isTrue();
      assertThat(RemoteModel.of(uri, "other", options).isModelReady(MINUTE).join()).isFalse();
      assertThat(RemoteModel.of(uri, "ranker").isModelReady(MINUTE).join()).isFalse();
      assertThat(options.toString()).doesNotContain("secret");
    } finally {
      server.stop(0);
    }
  }

  /** MLServer answers 400 both for an invalid request and while it loads the model. */
  @ParameterizedTest
  @CsvSource({"400, '', true", "200, '', false", "404, '', false", "400, no token, false"})
  void status_400_is_a_refusal_only_if_the_model_is_not_ready(
      int readyStatus, String readyBody, boolean isRefusal) throws IOException {
    HttpServer server = HttpServer.create(new InetSocketAddress("127.0.0.1", 0), 0);
    server.createContext("/v2/models/ranker/infer", exchange -> answer(exchange, 400, "no"));
    server.createContext(
        "/v2/models/ranker/ready", exchange -> answer(exchange, readyStatus, readyBody));
    server.start();
    try {
      URI uri = URI.create("http://127.0.0.1:" + server.getAddress().getPort());
      Tensors input = Tensors.of("x", Tensor.row(new float[1]));
      RemoteModel model = RemoteModel.of(uri, "ranker");
      Supplier<Throwable> call =
          () -> model.infer(input, Deadline.none()).handle((answer, failure) -> failure).join();

      // On a busy machine, a question for the readiness can time out.
      Deadline timeout = Deadline.after(MINUTE);
      Throwable failure = call.get();
      while (isRefusal && !(failure instanceof RejectedException) && !timeout.isPassed()) {
        failure = call.get();
      }
      assertThat(failure)
          .isInstanceOf(isRefusal ? RejectedException.class : IllegalArgumentException.class)
          .hasMessageContaining("answered 400 no");
    } finally {
      server.stop(0);
    }
  }

  private static void answer(HttpExchange exchange, int status, String body) throws IOException {
    byte[] bytes = body.getBytes(StandardCharsets.UTF_8);
    exchange.getRequestBody().readAllBytes();
    exchange.sendResponseHeaders(status, bytes.length == 0 ? -1 : bytes.length);
    if (bytes.length > 0) {
      exchange.getResponseBody().write(bytes);
    }
    exchange.close();
  }
}
