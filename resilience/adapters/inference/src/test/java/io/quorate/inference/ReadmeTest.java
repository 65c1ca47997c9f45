package io.quorate.inference;

import static org.assertj.core.api.Assertions.assertThat;

import io.quorate.onnx.CastModels;
import io.quorate.onnx.OnnxFolder;
import io.quorate.resilience.Guard;
import io.quorate.resilience.Retry;
import io.quorate.resilience.balance.LoadBalancer;
import io.quorate.resilience.serving.ModelServer;
import io.quorate.resilience.serving.ServingOptions;
import io.quorate.resilience.serving.Split;
import io.quorate.resilience.serving.SplitRouter;
import io.quorate.resilience.serving.Tensor;
import io.quorate.resilience.serving.Tensors;
import java.net.URI;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Runs the examples of this module's page. */
class ReadmeTest {
  @Test
  void a_folder_is_served_and_called_through_balancer_guard_and_canary(@TempDir Path folder)
      throws Exception {
    Path first = Files.createDirectories(folder.resolve("ranker/1"));
    Files.write(first.resolve("model.onnx"), CastModels.cast(Tensor.Type.FP32, Tensor.Type.FP32));
    Files.write(
        Files.createDirectories(folder.resolve("ranker/2")).resolve("model.onnx"), new byte[10]);
    int port = 0;

    OnnxFolder loader = OnnxFolder.of(folder);
    ModelServer<Tensors, Tensors> models =
        ModelServer.open(loader, ServingOptions.memory(4L << 30));
    InferenceServer server = InferenceServer.open(models, InferenceOptions.port(port));

    try (models;
        server;
        InferenceServer second = InferenceServer.open(models, InferenceOptions.port(0));
        InferenceServer third = InferenceServer.open(models, InferenceOptions.port(0))) {
      URI a = server.uri();
      URI b = second.uri();
      URI c = third.uri();
      Tensors inputs = Tensors.of("x", Tensor.row(1, 2, 3));
      Split split = Split.all("1").with("2", 5);
      String user =
          IntStream.range(0, 10_000)
              .mapToObj(i -> "user" + i)
              .filter(name -> split.versionOf(name).equals("2"))
              .findFirst()
              .orElseThrow();
      models.load("ranker", "1").join();

      LoadBalancer<RemoteModel> replicas = RemoteModel.balancer("ranker", List.of(a, b, c));
      Guard guard =
          Guard.named("ranker").deadline(Duration.ofSeconds(30)).retry(Retry.idempotent(3)).build();
      SplitRouter router = SplitRouter.of(Split.all("1").with("2", 5));
      CompletableFuture<Tensors> answer =
          router.call(
              user,
              version ->
                  guard.callAsync(
                      replicas,
                      (replica, attempt) ->
                          replica.version(version).infer(inputs, attempt.deadline())));

      assertThat(answer.join().get("y").floats()).containsExactly(1, 2, 3);
      replicas.close();
      assertThat(guard.stats().failures()).as("calls of the damaged version").isPositive();
    }
  }
}
