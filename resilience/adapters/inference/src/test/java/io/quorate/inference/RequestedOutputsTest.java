package io.quorate.inference;

import static org.assertj.core.api.Assertions.assertThat;

import io.quorate.resilience.serving.Model;
import io.quorate.resilience.serving.ModelServer;
import io.quorate.resilience.serving.ServingOptions;
import io.quorate.resilience.serving.Tensors;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.util.List;
import java.util.concurrent.CopyOnWriteArrayList;
import org.junit.jupiter.api.Test;

class RequestedOutputsTest {
  private static final String REQUEST =
      """
      {"inputs": [{"name": "x", "shape": [1], "datatype": "INT8", "data": [5]}],
       "outputs": [{"name": "x"}]}
      """;

  @Test
  void a_model_learns_the_requested_outputs_unless_its_answers_are_converted() throws Exception {
    List<List<String>> seen = new CopyOnWriteArrayList<>();
    Model<Tensors, Tensors> echo =
        inputs -> {
          seen.add(inputs.get(0).requestedOutputs());
          return inputs;
        };
    InferenceOptions options = InferenceOptions.port(0);
    try (ModelServer<Tensors, Tensors> models =
            ModelServer.open((name, version) -> echo, ServingOptions.memory(1));
        InferenceServer plain = InferenceServer.open(models, options);
        InferenceServer converting = InferenceServer.open(models, in -> in, out -> out, options)) {
      HttpClient client = HttpClient.newHttpClient();
      for (InferenceServer server : List.of(plain, converting)) {
        HttpRequest request =
            HttpRequest.newBuilder(server.uri().resolve("/v2/models/echo/infer"))
                .POST(HttpRequest.BodyPublishers.ofString(REQUEST))
                .build();
        assertThat(client.send(request, HttpResponse.BodyHandlers.ofString()).statusCode())
            .isEqualTo(200);
      }
    }
    assertThat(seen).containsExactly(List.of("x"), List.of());
  }
}
