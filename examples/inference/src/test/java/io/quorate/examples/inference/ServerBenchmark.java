package io.quorate.examples.inference;

import io.quorate.inference.InferenceOptions;
import io.quorate.inference.InferenceServer;
import io.quorate.onnx.Layer;
import io.quorate.onnx.OnnxExport;
import io.quorate.resilience.serving.ModelServer;
import io.quorate.resilience.serving.ServingOptions;
import io.quorate.resilience.serving.Tensors;
import java.io.IOException;
import java.io.OutputStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Locale;
import java.util.Random;
import java.util.stream.IntStream;

/**
 * Measures {@link InferenceServer} beside {@link SpringServer}, {@link BatchingSpringServer} and
 * {@link BareRuntime}, and prints a table.
 */
public final class ServerBenchmark {
  private static final List<String> FLAGS = List.of("-Xms512m", "-Xmx512m");
  private static final int INPUTS = 16;

  /** The warm-up counts requests, since the compiler needs longer on a busy machine. */
  private static final int WARM_UP = Integer.getInteger("warmUp", 100_000);

  private static final Duration TURN = Duration.ofSeconds(Integer.getInteger("turnSeconds", 3));

  private ServerBenchmark() {}

  /**
   * A server whose model returns its input, so that only the protocol and the batcher cost time.
   */
  public static final class Echo {
    private Echo() {}

    /** Prints the port once it listens. */
    public static void main(String[] arguments) throws IOException {
      try (ModelServer<Tensors, Tensors> models =
              ModelServer.open((name, version) -> inputs -> inputs, ServingOptions.memory(1));
          InferenceServer server = InferenceServer.open(models, InferenceOptions.port(0))) {
        System.out.println(server.address().getPort());
        System.in.transferTo(OutputStream.nullOutputStream());
      }
    }
  }

  /** Takes a folder for the model files. */
  public static void main(String[] arguments) throws Exception {
    Random random = new Random(1);
    float[] x = new float[INPUTS];
    IntStream.range(0, INPUTS).forEach(i -> x[i] = random.nextFloat());
    String json =
        "{\"inputs\":[{\"name\":\"x\",\"shape\":[1,"
            + INPUTS
            + "],\"datatype\":\"FP32\",\"data\":"
            + Arrays.toString(x)
            + "}]}";
    Path folder = Files.createDirectories(Path.of(arguments[0]));
    try (ServerProcess echo = ServerProcess.start(FLAGS, Echo.class)) {
      System.out.printf(
          Locale.ROOT,
          "without a model: %.0f µs of CPU for each request%n",
          best(List.of(echo), json, 10 * WARM_UP).get(0).cpuMicros());
    }
    System.out.println(
        "| parameters | contender | requests/s | ratio of Quorate to it | µs of CPU |");
    for (int width : new int[] {1024, 32}) {
      List<Layer> layers =
          List.of(
              new Layer(INPUTS, width, Layer.Activation.RELU),
              new Layer(width, width, Layer.Activation.RELU),
              new Layer(width, 10, Layer.Activation.SOFTMAX));
      float[] parameters = new float[layers.stream().mapToInt(Layer::parameters).sum()];
      IntStream.range(0, parameters.length)
          .forEach(i -> parameters[i] = (float) (random.nextGaussian() / Math.sqrt(width)));
      Path file = Files.write(folder.resolve("ranker.onnx"), OnnxExport.dense(parameters, layers));
      compare(file, parameters.length, json, x);
    }
  }

  private static void compare(Path file, int parameters, String json, float[] x) throws Exception {
    List<String> names = List.of("Quorate", "Spring MVC", "Spring MVC with batches");
    String row = "| %,d | %s | %,.0f | %.2f | %s |%n";
    List<ClosedLoad.Result> best;
    try (ServerProcess ours =
            ServerProcess.start(FLAGS, FolderServer.class, file.getParent().toString(), "0");
        ServerProcess plain = ServerProcess.start(FLAGS, SpringServer.class, file.toString());
        ServerProcess batching =
            ServerProcess.start(FLAGS, BatchingSpringServer.class, file.toString())) {
      best = best(List.of(ours, plain, batching), json, WARM_UP);
    }
    double ourRate = best.get(0).perSecond();
    for (int i = 0; i < names.size(); i++) {
      double rate = best.get(i).perSecond();
      long cpu = Math.round(best.get(i).cpuMicros());
      System.out.printf(Locale.ROOT, row, parameters, names.get(i), rate, ourRate / rate, cpu);
    }
    try (BareRuntime runtime = new BareRuntime(file.toString())) {
      double rate = Math.max(runtime.rowsPerSecond(x, TURN), runtime.rowsPerSecond(x, TURN));
      System.out.printf(
          Locale.ROOT, row, parameters, "ONNX Runtime alone", rate, ourRate / rate, "");
    }
  }

  /** The highest rate of each server with a p99 of at most 100 ms. The servers take turns. */
  private static List<ClosedLoad.Result> best(List<ServerProcess> servers, String json, int warmUp)
      throws IOException {
    List<ClosedLoad.Result> best = new ArrayList<>();
    for (ServerProcess server : servers) {
      for (double sent = 0; sent < warmUp; ) {
        sent += ClosedLoad.run(server, json, 64, TURN).perSecond() * (double) TURN.toSeconds();
      }
      best.add(new ClosedLoad.Result(0, Double.NaN, Double.NaN));
    }
    for (int connections : new int[] {1, 4, 16, 64, 256}) {
      for (int i = 0; i < servers.size(); i++) {
        ClosedLoad.Result result = ClosedLoad.run(servers.get(i), json, connections, TURN);
        System.err.println("server " + i + ", " + connections + " connections: " + result);
        if (result.p99Millis() <= 100 && result.perSecond() > best.get(i).perSecond()) {
          best.set(i, result);
        }
      }
    }
    return best;
  }
}
