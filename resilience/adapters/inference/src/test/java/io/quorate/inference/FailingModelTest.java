package io.quorate.inference;

import static org.assertj.core.api.Assertions.assertThat;

import io.quorate.resilience.serving.BrokenDeviceException;
import io.quorate.resilience.serving.Model;
import io.quorate.resilience.serving.ModelServer;
import io.quorate.resilience.serving.ServingOptions;
import io.quorate.resilience.serving.Tensors;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.stream.IntStream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;

/** Checks the statuses for failures that only the computation finds. */
class FailingModelTest {
  private volatile RuntimeException failure;

  private final class Echo implements Model<Tensors, Tensors> {
    @Override
    public List<Tensors> predict(List<Tensors> inputs) {
      if (failure != null) {
        throw failure;
      }
      return inputs;
    }

    @Override
    public void checkAnswer(Tensors answer) {
      if (answer.get("x").floats()[0] == 7) {
        throw new IllegalArgumentException("index 7 is outside its table");
      }
    }
  }

  private final ModelServer<Tensors, Tensors> models =
      ModelServer.open((_, _) -> new Echo(), ServingOptions.memory(1));
  private final InferenceServer server = InferenceServer.open(models, InferenceOptions.port(0));
  private final HttpClient client = HttpClient.newHttpClient();

  @AfterEach
  void close() {
    client.close();
    server.close();
    models.close();
  }

  private CompletableFuture<String> send(HttpRequest.Builder request) {
    return client
        .sendAsync(request.build(), HttpResponse.BodyHandlers.ofString())
        .thenApply(response -> response.statusCode() + " " + response.body());
  }

  private CompletableFuture<String> infer(int value) {
    String body =
        "{\"inputs\":[{\"name\":\"x\",\"datatype\":\"FP32\",\"shape\":[1],\"data\":[%d]}]}";
    return send(
        HttpRequest.newBuilder(server.uri().resolve("/v2/models/m/infer"))
            .POST(HttpRequest.BodyPublishers.ofString(body.formatted(value))));
  }

  private String probe(String name) {
    return send(HttpRequest.newBuilder(server.uri().resolve("/v2/health/" + name))).join();
  }

  @Test
  void a_rejected_answer_gives_status_400_to_its_caller_alone() {
    List<CompletableFuture<String>> answers = IntStream.range(0, 20).mapToObj(this::infer).toList();

    for (int i = 0; i < 20; i++) {
      assertThat(answers.get(i).join())
          .startsWith(i == 7 ? "400" : "200")
          .contains(i == 7 ? "index 7 is outside" : "[" + i + ".0]");
    }
  }

  @Test
  void only_a_broken_device_gives_status_503_and_fails_both_probes() {
    failure = new IllegalStateException("another failure");
    assertThat(infer(1).join()).startsWith("500");
    assertThat(probe("live")).isEqualTo("200 {\"live\":true}");
    assertThat(models.isServing().join()).isTrue();

    failure = new BrokenDeviceException("assert in /secret/kernel.cu", null);
    assertThat(infer(1).join()).startsWith("503").contains("broken").doesNotContain("secret");
    models.deviceFailure().join();
    assertThat(probe("live")).isEqualTo("503 {\"live\":false}");
    assertThat(probe("ready")).isEqualTo("503 {\"ready\":false}");
  }
}
