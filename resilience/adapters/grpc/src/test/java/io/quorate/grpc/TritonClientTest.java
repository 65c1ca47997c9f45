package io.quorate.grpc;

import static org.assertj.core.api.Assertions.assertThat;

import io.quorate.inference.InferenceOptions;
import io.quorate.inference.InferenceServer;
import io.quorate.python.Python;
import io.quorate.resilience.serving.Model;
import io.quorate.resilience.serving.ModelServer;
import io.quorate.resilience.serving.ServingOptions;
import io.quorate.resilience.serving.Signature;
import io.quorate.resilience.serving.Tensor;
import io.quorate.resilience.serving.Tensors;
import java.io.IOException;
import java.nio.file.NoSuchFileException;
import java.util.List;
import java.util.Optional;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Lets NVIDIA's client call the server, with messages from NVIDIA's own definition. */
@Tag("slow")
class TritonClientTest {
  private static final class Echo implements Model<Tensors, Tensors> {
    @Override
    public List<Tensors> predict(List<Tensors> inputs) {
      return inputs;
    }

    @Override
    public Optional<Signature> signature() {
      List<Signature.Port> x = List.of(new Signature.Port("x", Tensor.Type.BYTES, List.of(-1L)));
      return Optional.of(new Signature("echo", x, x));
    }
  }

  private static Model<Tensors, Tensors> load(String name, String version) throws IOException {
    if (!name.equals("echo")) {
      throw new NoSuchFileException(name);
    }
    return new Echo();
  }

  @Test
  void every_data_type_comes_back_as_raw_and_as_typed_contents() throws Exception {
    Python.require("tritonclient.grpc");
    ModelServer<Tensors, Tensors> models =
        ModelServer.open(TritonClientTest::load, ServingOptions.memory(1));
    int httpPort = 0;
    int grpcPort = 0;

    InferenceServer http = InferenceServer.open(models, InferenceOptions.port(httpPort));
    GrpcServer grpc = GrpcServer.open(http.service(), grpcPort);

    try (models;
        http;
        grpc) {
      assertThat(Python.run("triton_client.py", "127.0.0.1:" + grpc.address().getPort()))
          .contains("26 answers are right");
    }
  }
}
