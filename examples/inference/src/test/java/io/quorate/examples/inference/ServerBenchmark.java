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
import java.util.Collections;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Random;
import java.util.TreeMap;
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

  /**
   * Takes a folder for the model files, and optionally one model: {@code large} or {@code small}.
   */
  public static void main(String[] arguments) throws Exception {
    Path folder = Files.createDirectories(Path.of(arguments[0]));
    List<String> models = arguments.length > 1 ? List.of(arguments[1]) : List.of("large", "small");
    Random random = new Random(1);
    float[] x = new float[INPUTS];
    IntStream.range(0, INPUTS).forEach(i -> x[i] = random.nextFloat());
    double httpMicros = cpuMicros(FixedAnswerServer.class, x);
    System.out.printf(Locale.ROOT, "a fixed answer: %.0f µs of CPU%n", httpMicros);
    if (models.contains("small")) {
      System.out.printf(Locale.ROOT, "without a model: %.0f µs of CPU%n", cpuMicros(Echo.class, x));
    }
    System.out.println(
        "| parameters | rows | contender | rows/s | ratio of Quorate to it | µs of CPU a request"
            + " |");
    for (String model : models) {
      boolean isLarge = model.equals("large");
      int width = isLarge ? 1024 : 32;
      List<Layer> layers =
          List.of(
              new Layer(INPUTS, width, Layer.Activation.RELU),
              new Layer(width, width, Layer.Activation.RELU),
              new Layer(width, 10, Layer.Activation.SOFTMAX));
      float[] parameters = new float[layers.stream().mapToInt(Layer::parameters).sum()];
      IntStream.range(0, parameters.length)
          .forEach(i -> parameters[i] = (float) (random.nextGaussian() / Math.sqrt(width)));
      Path file = Files.write(folder.resolve("ranker.onnx"), OnnxExport.dense(parameters, layers));
      Map<Integer, List<ClosedLoad.Result>> results =
          measure(file, x, isLarge ? List.of(1, 16) : List.of(1));
      try (BareRuntime runtime = new BareRuntime(file.toString())) {
        double alone = Math.max(runtime.rowsPerSecond(x, TURN), runtime.rowsPerSecond(x, TURN));
        results.forEach((rows, best) -> print(parameters.length, rows, best, alone, httpMicros));
      }
    }
  }

  private static double cpuMicros(Class<?> main, float[] x) throws IOException {
    try (ServerProcess server = ServerProcess.start(FLAGS, main)) {
      return best(List.of(server), json(x, 1), 10 * WARM_UP).get(0).cpuMicros();
    }
  }

  private static String json(float[] x, int rows) {
    String row = Arrays.toString(x).replaceAll("[\\[\\]]", "");
    return String.format(
        Locale.ROOT,
        "{\"inputs\":[{\"name\":\"x\",\"shape\":[%d,%d],\"datatype\":\"FP32\",\"data\":[%s]}]}",
        rows,
        INPUTS,
        String.join(", ", Collections.nCopies(rows, row)));
  }

  /** The results of the servers, by the rows of a request. Later sizes use the same processes. */
  private static Map<Integer, List<ClosedLoad.Result>> measure(
      Path file, float[] x, List<Integer> sizes) throws IOException {
    Map<Integer, List<ClosedLoad.Result>> results = new TreeMap<>();
    try (ServerProcess ours =
            ServerProcess.start(FLAGS, FolderServer.class, file.getParent().toString(), "0");
        ServerProcess batching =
            ServerProcess.start(FLAGS, BatchingSpringServer.class, file.toString());
        ServerProcess plain = ServerProcess.start(FLAGS, SpringServer.class, file.toString())) {
      for (int rows : sizes) {
        results.put(rows, best(List.of(ours, batching, plain), json(x, rows), WARM_UP / rows));
      }
    }
    return results;
  }

  private static void print(
      int parameters, int rows, List<ClosedLoad.Result> best, double alone, double httpMicros) {
    List<String> names = List.of("Quorate", "Spring MVC with batches", "Spring MVC");
    String line =
        String.format(Locale.ROOT, "| %,d | %d", parameters, rows)
            + " | %s | %,.0f | %.2f | %s |%n";
    double ours = rows * best.get(0).perSecond();
    for (int i = 0; i < names.size(); i++) {
      double rate = rows * best.get(i).perSecond();
      long cpu = Math.round(best.get(i).cpuMicros());
      System.out.printf(Locale.ROOT, line, names.get(i), rate, ours / rate, cpu);
    }
    double coreMicros = 1e6 * Runtime.getRuntime().availableProcessors();
    double bound = coreMicros / (coreMicros / alone + httpMicros / rows);
    System.out.printf(
        Locale.ROOT, line, "bound: a server that parses nothing", bound, ours / bound, "");
    System.out.printf(Locale.ROOT, line, "ONNX Runtime alone", alone, ours / alone, "");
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
