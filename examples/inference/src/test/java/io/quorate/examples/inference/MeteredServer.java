package io.quorate.examples.inference;

import io.quorate.grpc.GrpcServer;
import io.quorate.inference.InferenceOptions;
import io.quorate.inference.InferenceServer;
import io.quorate.onnx.OnnxFolder;
import io.quorate.resilience.serving.ForwardingModel;
import io.quorate.resilience.serving.Model;
import io.quorate.resilience.serving.ModelServer;
import io.quorate.resilience.serving.ServingOptions;
import io.quorate.resilience.serving.Tensors;
import java.io.IOException;
import java.lang.management.ManagementFactory;
import java.lang.management.ThreadMXBean;
import java.nio.file.Path;
import java.util.List;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.atomic.LongAdder;

/** Serves the ONNX models of a folder, and measures the CPU time of their completed batches. */
public final class MeteredServer {
  private static final ThreadMXBean THREADS = ManagementFactory.getThreadMXBean();
  private static final LongAdder ROWS = new LongAdder();
  private static final LongAdder CPU_NANOS = new LongAdder();

  private MeteredServer() {}

  /**
   * Takes the folder, and {@code http} or {@code grpc}. Prints the port, and then for each byte of
   * its input the rows for a second of the models' CPU time since the previous byte.
   */
  public static void main(String[] arguments) throws IOException {
    OnnxFolder folder = OnnxFolder.of(Path.of(arguments[0]));
    try (ModelServer<Tensors, Tensors> models =
            ModelServer.open(
                (name, version) -> new Metered(folder.load(name, version)),
                ServingOptions.memory(1 << 30));
        InferenceServer http = InferenceServer.open(models, InferenceOptions.port(0));
        GrpcServer grpc = GrpcServer.open(http.service(), 0)) {
      System.out.println((arguments[1].equals("grpc") ? grpc.address() : http.address()).getPort());
      while (System.in.read() >= 0) {
        System.out.println(1e9 * ROWS.sumThenReset() / CPU_NANOS.sumThenReset());
      }
    }
  }

  private static final class Metered extends ForwardingModel<Tensors, Tensors> {
    Metered(Model<Tensors, Tensors> model) {
      super(model);
    }

    @Override
    public List<Tensors> predict(List<Tensors> inputs, CompletionStage<Void> abandoned) {
      long beganNanos = THREADS.getCurrentThreadCpuTime();
      List<Tensors> answers = super.predict(inputs, abandoned);
      CPU_NANOS.add(THREADS.getCurrentThreadCpuTime() - beganNanos);
      ROWS.add(inputs.stream().mapToInt(Tensors::rows).sum());
      return answers;
    }
  }
}
