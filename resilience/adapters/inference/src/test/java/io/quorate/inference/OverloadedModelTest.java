package io.quorate.inference;

import static java.nio.charset.StandardCharsets.US_ASCII;
import static org.assertj.core.api.Assertions.assertThat;

import io.quorate.resilience.serving.ModelServer;
import io.quorate.resilience.serving.ServingOptions;
import io.quorate.resilience.serving.Tensor;
import io.quorate.resilience.serving.Tensors;
import java.io.IOException;
import java.net.Socket;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Semaphore;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Fills the queue of a model that is stuck, and calls the rest of the server. */
class OverloadedModelTest {
  private final CompletableFuture<Void> proceed = new CompletableFuture<>();
  private final Semaphore admitted = new Semaphore(0);
  private final List<Socket> sockets = new ArrayList<>();
  private final ModelServer<Tensors, Tensors> models =
      ModelServer.open(
          (name, version) ->
              inputs -> {
                if (name.equals("stuck")) {
                  proceed.join();
                }
                return Collections.nCopies(inputs.size(), Tensors.of("y", Tensor.row(1)));
              },
          ServingOptions.memory(1));
  private InferenceServer server = open(InferenceOptions.port(0).withRequestMemoryBytes(1));

  private InferenceServer open(InferenceOptions options) {
    return InferenceServer.open(
        models,
        inputs -> {
          admitted.release();
          return inputs;
        },
        outputs -> outputs,
        options
            .withMaxRequestBytes(1 << 20)
            .withTimeout(Duration.ofMinutes(10))
            .withClientTimeout(Duration.ofMinutes(10)));
  }

  @AfterEach
  void close() throws IOException {
    proceed.complete(null);
    server.close();
    models.close();
    for (Socket socket : sockets) {
      socket.close();
    }
  }

  private Socket send(String text) throws IOException {
    Socket socket = new Socket(server.address().getAddress(), server.address().getPort());
    sockets.add(socket);
    socket.setSoTimeout(60_000);
    socket.getOutputStream().write(text.getBytes(US_ASCII));
    return socket;
  }

  private static String head(String model, int length) {
    return "POST /v2/models/" + model + "/infer HTTP/1.1\r\nContent-Length: " + length + "\r\n\r\n";
  }

  private Socket infer(String model, int floats) throws IOException {
    String body =
        "{\"inputs\":[{\"name\":\"x\",\"datatype\":\"FP32\",\"shape\":[1,%s],\"data\":[%s1]}]}"
            .formatted(floats, "1,".repeat(floats - 1));
    return send(head(model, body.length()) + body);
  }

  private static String status(Socket socket) throws IOException {
    return new String(socket.getInputStream().readNBytes(12), US_ASCII).replace("HTTP/1.1 ", "");
  }

  /** Sends requests to the stuck model until one is refused; returns the waiting ones. */
  private List<Socket> fill(int floats) throws IOException, InterruptedException {
    List<Socket> waiting = new ArrayList<>();
    while (true) {
      Socket socket = infer("stuck", floats);
      for (int polls = 0; !admitted.tryAcquire(10, TimeUnit.MILLISECONDS); polls++) {
        if (socket.getInputStream().available() > 0 || polls == 6_000) {
          assertThat(status(socket)).isEqualTo("503");
          return waiting;
        }
      }
      waiting.add(socket);
    }
  }

  private void assertAllAreAnswered(List<Socket> waiting) throws IOException {
    proceed.complete(null);
    for (Socket socket : waiting) {
      assertThat(status(socket)).isEqualTo("200");
    }
  }

  @Test
  void a_queue_of_large_requests_leaves_memory_for_other_models() throws Exception {
    List<Socket> waiting = fill(25_000);

    assertThat(waiting).as("requests of 100 kB in 4 MiB").hasSizeGreaterThanOrEqualTo(36);
    assertThat(status(infer("idle", 25_000))).isEqualTo("200");
    assertThat(status(send(head("stuck", 100_000)))).as("before its upload").isEqualTo("503");
    assertAllAreAnswered(waiting);
    assertThat(status(infer("stuck", 25_000))).isEqualTo("200");
  }

  @Test
  void the_only_model_may_fill_the_memory_with_very_large_requests() throws Exception {
    assertThat(fill(100_000)).as("requests of 400 kB in 4 MiB").hasSize(9);
  }

  @Test
  @Tag("slow")
  void the_memory_for_requests_is_a_quarter_of_the_heap() throws Exception {
    server.close();
    server = open(InferenceOptions.port(0));
    long quarterBytes = Runtime.getRuntime().maxMemory() / 4;

    assertThat(400_000L * fill(100_000).size()).isBetween(quarterBytes * 8 / 10, quarterBytes);
  }

  @Test
  @Tag("slow")
  void a_full_queue_leaves_connections_for_probes_and_other_models() throws Exception {
    List<Socket> waiting = fill(1);
    assertThat(waiting).hasSize(4_096);
    for (int i = 0; i < 600; i++) {
      assertThat(status(infer("stuck", 1))).isEqualTo("503");
    }

    assertThat(status(send("GET /v2/health/live HTTP/1.1\r\n\r\n"))).isEqualTo("200");
    assertThat(status(infer("idle", 1))).isEqualTo("200");
    assertAllAreAnswered(waiting);
  }
}
