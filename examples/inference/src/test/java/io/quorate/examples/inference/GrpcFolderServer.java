package io.quorate.examples.inference;

import io.quorate.grpc.GrpcServer;
import io.quorate.inference.InferenceOptions;
import io.quorate.inference.InferenceServer;
import io.quorate.onnx.OnnxFolder;
import io.quorate.resilience.serving.ModelServer;
import io.quorate.resilience.serving.ServingOptions;
import io.quorate.resilience.serving.Tensors;
import java.io.IOException;
import java.io.OutputStream;
import java.nio.file.Path;

/** Serves the ONNX models of a folder over gRPC until its standard input ends. */
public final class GrpcFolderServer {
  private GrpcFolderServer() {}

  /** Takes the folder and the port, and prints the port once it listens. */
  public static void main(String[] arguments) throws IOException {
    OnnxFolder folder = OnnxFolder.of(Path.of(arguments[0]));
    try (ModelServer<Tensors, Tensors> models =
            ModelServer.open(folder, ServingOptions.memory(1 << 30));
        InferenceServer http = InferenceServer.open(models, InferenceOptions.port(0));
        GrpcServer server = GrpcServer.open(http.service(), Integer.parseInt(arguments[1]))) {
      System.out.println(server.address().getPort());
      System.in.transferTo(OutputStream.nullOutputStream());
    }
  }
}
