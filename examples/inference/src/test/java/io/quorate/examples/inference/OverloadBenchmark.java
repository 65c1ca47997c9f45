package io.quorate.examples.inference;

import com.google.protobuf.ByteString;
import io.quorate.grpc.protocol.ModelInferRequest;
import io.quorate.onnx.TokenScorerModel;
import java.io.IOException;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collections;
import java.util.HashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Random;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.stream.IntStream;

/**
 * Offers a server of a {@link TokenScorerModel} up to five times its capacity, and measures the
 * rows that are answered in time. The server has one core, and the sender must run on another.
 */
public final class OverloadBenchmark {
  /** The rows of the requests; each entry is equally frequent. */
  static final List<Integer> SIZES = List.of(1, 1, 2, 2, 3, 4, 5, 6, 10, 16);

  static final double MEAN_ROWS = SIZES.stream().mapToInt(i -> i).average().orElseThrow();
  private static final List<Double> LOADS = List.of(0.5, 0.8, 1.2, 2.0, 5.0);
  private static final Duration TIMEOUT = Duration.ofSeconds(1);
  private static final Duration MAX_WAIT = Duration.ofMinutes(2);
  private static final int WARM_UP_CALLS = 200;
  static final int SETTLING_SECONDS = 10;
  static final int MEASURED_SECONDS = 20;

  /** Sends one request. The future fails unless the model has answered. */
  interface Client {
    CompletableFuture<?> call(int rows, Duration timeout);
  }

  private record Arrival(double second, int rows) {}

  private OverloadBenchmark() {}

  /**
   * Takes a folder for the model and the results, the server's core, and the server: {@code http},
   * {@code grpc} or {@code spring}. {@link GoodputChart} reads the results.
   */
  public static void main(String[] arguments) throws IOException, InterruptedException {
    // With fewer threads in the common pool, the HTTP client starts a thread for each answer.
    System.setProperty("java.util.concurrent.ForkJoinPool.common.parallelism", "2");
    Path folder = Files.createDirectories(Path.of(arguments[0]));
    Path file = Files.write(folder.resolve("ranker.onnx"), TokenScorerModel.bytes());
    int core = Integer.parseInt(arguments[1]);
    String kind = arguments[2];
    try (ServerProcess meter = ServerProcess.onCore(core, CapacityMeter.class, file.toString());
        ServerProcess server = start(kind, core, file)) {
      Client client = client(kind, server, "ranker");
      warmUp(client);
      List<String> results = new ArrayList<>();
      for (double load : LOADS) {
        awaitIdle(server);
        double capacity = rowsPerSecond(meter);
        double percent = 100 * goodput(client, load * capacity / MEAN_ROWS) / capacity;
        results.add(load + " " + percent);
        System.err.printf(
            Locale.ROOT, "%s, load %.1f of %.0f rows/s: %.0f %%%n", kind, load, capacity, percent);
      }
      Files.write(folder.resolve(kind + ".txt"), results);
    }
  }

  private static ServerProcess start(String kind, int core, Path file) throws IOException {
    String folder = file.getParent().toString();
    return switch (kind) {
      case "http" -> ServerProcess.onCore(core, FolderServer.class, folder, "0");
      case "grpc" -> ServerProcess.onCore(core, GrpcFolderServer.class, folder, "0");
      case "spring" -> ServerProcess.onCore(core, SpringServer.class, file.toString());
      default ->
          throw new IllegalArgumentException("server must be http, grpc or spring, was " + kind);
    };
  }

  static Client client(String kind, ServerProcess server, String model) {
    return kind.equals("grpc") ? grpcClient(server, model) : httpClient(server, model);
  }

  static void warmUp(Client client) {
    for (int i = 0; i < WARM_UP_CALLS; i++) {
      client.call(SIZES.get(i % SIZES.size()), MAX_WAIT).join();
    }
  }

  /** The input of a request. */
  static float[] tokens(int rows) {
    float[] tokens = new float[rows * TokenScorerModel.TOKENS];
    IntStream.range(0, tokens.length).forEach(i -> tokens[i] = i * 7 % 100);
    return tokens;
  }

  /** Lets the server finish the backlog of the previous load, which would lower the capacity. */
  static void awaitIdle(ServerProcess server) throws InterruptedException {
    long beforeNanos;
    do {
      beforeNanos = server.cpuNanos();
      TimeUnit.MILLISECONDS.sleep(500);
    } while (server.cpuNanos() - beforeNanos > 10_000_000);
  }

  /** Measured before each load, since the speed of a shared machine drifts. */
  static double rowsPerSecond(ServerProcess meter) throws IOException {
    meter.process().getOutputStream().write('\n');
    meter.process().getOutputStream().flush();
    return Double.parseDouble(meter.process().inputReader(StandardCharsets.UTF_8).readLine());
  }

  /** The rows a second that are answered in time. Counting requests would favour small ones. */
  static double goodput(Client client, double requestsPerSecond) throws InterruptedException {
    List<CompletableFuture<Integer>> measured = new ArrayList<>();
    long beganNanos = System.nanoTime();
    for (Arrival arrival : arrivals(requestsPerSecond)) {
      long dueNanos = beganNanos + (long) (arrival.second() * 1e9);
      TimeUnit.NANOSECONDS.sleep(dueNanos - System.nanoTime());
      requireOnSchedule(dueNanos);
      CompletableFuture<Integer> rows = rowsInTime(client, arrival.rows(), dueNanos);
      double second = arrival.second() - SETTLING_SECONDS;
      if (second >= 0 && second < MEASURED_SECONDS) {
        measured.add(rows);
      }
    }
    return measured.stream().mapToDouble(CompletableFuture::join).sum() / MEASURED_SECONDS;
  }

  /** A request that leaves after its timeout would measure the sender instead of the server. */
  private static void requireOnSchedule(long dueNanos) {
    long lateMillis = (System.nanoTime() - dueNanos) / 1_000_000;
    if (lateMillis > TIMEOUT.toMillis()) {
      throw new IllegalStateException(
          "the sender is " + lateMillis + " ms behind its schedule; stop other programs first");
    }
  }

  /**
   * Random times and sizes, with exactly this rate and mix in each phase. The last phase keeps up
   * the load until the measured requests have ended.
   */
  private static List<Arrival> arrivals(double rate) {
    Random random = new Random(1);
    List<Arrival> arrivals = new ArrayList<>();
    double from = 0;
    for (double seconds : new double[] {SETTLING_SECONDS, MEASURED_SECONDS, TIMEOUT.toSeconds()}) {
      double[] times =
          random.doubles(Math.round(rate * seconds), from, from + seconds).sorted().toArray();
      List<Integer> sizes = new ArrayList<>();
      IntStream.range(0, times.length).forEach(i -> sizes.add(SIZES.get(i % SIZES.size())));
      Collections.shuffle(sizes, random);
      for (int i = 0; i < times.length; i++) {
        arrivals.add(new Arrival(times[i], sizes.get(i)));
      }
      from += seconds;
    }
    return arrivals;
  }

  private static CompletableFuture<Integer> rowsInTime(Client client, int rows, long dueNanos) {
    long endNanos = dueNanos + TIMEOUT.toNanos();
    return client
        .call(rows, TIMEOUT)
        .handle(
            (answer, failure) -> failure == null && endNanos - System.nanoTime() >= 0 ? rows : 0);
  }

  /** The client states no deadline, and closes its connection at the timeout. */
  private static Client httpClient(ServerProcess server, String model) {
    HttpClient client = HttpClient.newBuilder().version(HttpClient.Version.HTTP_1_1).build();
    Map<Integer, String> bodies = new HashMap<>();
    return (rows, timeout) -> {
      String body = bodies.computeIfAbsent(rows, OverloadBenchmark::json);
      HttpRequest request =
          HttpRequest.newBuilder(server.uri().resolve("/v2/models/" + model + "/infer"))
              .header("Content-Type", "application/json")
              .POST(HttpRequest.BodyPublishers.ofString(body))
              .timeout(timeout)
              .build();
      return client
          .sendAsync(request, HttpResponse.BodyHandlers.discarding())
          .thenAccept(response -> {
            if (response.statusCode() != 200) {
              throw new IllegalStateException("the status must be 200, was " + response);
            }
          });
    };
  }

  private static String json(int rows) {
    return String.format(
        Locale.ROOT,
        "{\"inputs\":[{\"name\":\"x\",\"shape\":[%d,%d,1],\"datatype\":\"FP32\",\"data\":%s}]}",
        rows,
        TokenScorerModel.TOKENS,
        Arrays.toString(tokens(rows)));
  }

  private static Client grpcClient(ServerProcess server, String model) {
    GrpcClient client = new GrpcClient(server);
    Map<Integer, byte[]> messages = new HashMap<>();
    return (rows, timeout) ->
        client.inferAsync(messages.computeIfAbsent(rows, count -> message(model, count)), timeout);
  }

  private static byte[] message(String model, int rows) {
    float[] tokens = tokens(rows);
    ByteBuffer raw = ByteBuffer.allocate(Float.BYTES * tokens.length);
    raw.order(ByteOrder.LITTLE_ENDIAN).asFloatBuffer().put(tokens);
    ModelInferRequest.Builder message = ModelInferRequest.newBuilder().setModelName(model);
    message
        .addInputsBuilder()
        .setName("x")
        .setDatatype("FP32")
        .addAllShape(List.of((long) rows, (long) TokenScorerModel.TOKENS, 1L));
    return message.addRawInputContents(ByteString.copyFrom(raw)).build().toByteArray();
  }
}
