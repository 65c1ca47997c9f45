package io.quorate.onnx;

import static org.assertj.core.api.Assertions.assertThat;

import io.quorate.onnx.Layer.Activation;
import io.quorate.resilience.Guard;
import io.quorate.resilience.balance.LoadBalancer;
import io.quorate.resilience.serving.Tensor;
import io.quorate.resilience.serving.Tensors;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Runs the examples of this module's page. */
class ReadmeTest {
  @Test
  void a_model_in_a_file_answers_one_row(@TempDir Path folder) throws Exception {
    float[] parameters = {1, 1, 1, 1, 0};
    byte[] sum = OnnxExport.dense(parameters, List.of(new Layer(4, 1, Activation.IDENTITY)));
    Path file = Files.write(folder.resolve("sum.onnx"), sum);
    float[] scores;

    try (OnnxModel model = OnnxModel.open(file)) {
      Tensors input = Tensors.of("x", Tensor.row(1, 2, 3, 4));
      scores = model.predict(List.of(input)).getFirst().get("y").floats();
    }

    assertThat(scores).containsExactly(10f);
  }

  @Test
  void a_trained_model_is_served_by_two_replicas() throws Exception {
    float[] parameters = new float[64 * 10 + 10];
    float[] features = new float[64];

    byte[] model = OnnxExport.dense(parameters, List.of(new Layer(64, 10, Activation.SOFTMAX)));

    OnnxReplica first = OnnxReplica.open("first", model, 32);
    OnnxReplica second = OnnxReplica.open("second", model, 32);
    LoadBalancer<OnnxReplica> balancer = LoadBalancer.of(List.of(first, second));
    Guard guard = Guard.named("scores").build();

    CompletableFuture<float[]> scores =
        guard.callAsync(balancer, (replica, attempt) -> replica.predict(features));

    assertThat(scores.get(1, TimeUnit.MINUTES)).hasSize(10).containsOnly(0.1f);
    first.close();
    second.close();
  }
}
