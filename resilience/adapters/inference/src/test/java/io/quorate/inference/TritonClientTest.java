package io.quorate.inference;

import static org.assertj.core.api.Assertions.assertThat;

import io.quorate.onnx.CastModels;
import io.quorate.onnx.OnnxFolder;
import io.quorate.python.Python;
import io.quorate.resilience.serving.Model;
import io.quorate.resilience.serving.ModelServer;
import io.quorate.resilience.serving.ServingOptions;
import io.quorate.resilience.serving.Tensor;
import io.quorate.resilience.serving.Tensors;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Set;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Lets NVIDIA's client call the server. */
class TritonClientTest {
  @Test
  void every_data_type_comes_back_from_onnx_runtime_as_binary_data_and_as_json(@TempDir Path folder)
      throws Exception {
    Python.require("tritonclient.http");
    Set<Tensor.Type> outputsOnly =
        Set.of(Tensor.Type.UINT16, Tensor.Type.UINT32, Tensor.Type.UINT64);
    for (Tensor.Type type : Tensor.Type.values()) {
      Files.write(
          folder.resolve(type + ".onnx"),
          CastModels.cast(outputsOnly.contains(type) ? Tensor.Type.INT64 : type, type));
    }
    OnnxFolder onnx = OnnxFolder.of(folder);
    Model<Tensors, Tensors> echo =
        inputs -> inputs.stream().map(input -> Tensors.of("y", input.get("x"))).toList();
    try (ModelServer<Tensors, Tensors> models =
            ModelServer.open(
                (name, version) -> name.equals("echo") ? echo : onnx.load(name, version),
                ServingOptions.memory(1 << 30));
        InferenceServer server = InferenceServer.open(models, InferenceOptions.port(0))) {
      assertThat(Python.run("triton_client.py", server.uri().getAuthority()))
          .endsWith("54 answers are right");
    }
  }
}
