package io.quorate.inference;

import static org.assertj.core.api.Assertions.assertThat;

import com.sun.net.httpserver.HttpServer;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.net.URI;
import java.time.Duration;
import java.util.Map;
import org.junit.jupiter.api.Test;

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
}
