package io.quorate.examples.inference;

import com.google.protobuf.ByteString;
import io.quorate.grpc.protocol.ModelInferRequest;
import java.io.IOException;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Random;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;

/**
 * Offers a {@link FixedRateModel} up to five times its capacity, and plots the answers that arrive
 * in time. Each server has its own process and model, and all get the same random arrivals.
 */
public final class OverloadBenchmark {
  private static final List<Double> LOADS = List.of(0.5, 0.8, 1.2, 2.0, 5.0);
  private static final Duration TIMEOUT = Duration.ofSeconds(1);
  private static final Duration PATIENCE = Duration.ofMinutes(2);
  private static final int WARM_UP_CALLS = 50;
  private static final int SETTLING_SECONDS = 15;
  private static final int MEASURED_SECONDS = 30;

  /** Sends one request. The future fails unless the model has answered. */
  private interface Client {
    CompletableFuture<?> call(Duration timeout);
  }

  private OverloadBenchmark() {}

  /** Takes the file for the plot, and prints its values. */
  public static void main(String[] arguments) throws IOException, InterruptedException {
    // With fewer threads in the common pool, the HTTP client starts a thread for each answer.
    System.setProperty("java.util.concurrent.ForkJoinPool.common.parallelism", "2");
    List<String> flags = List.of("-Xmx1g", "-XX:TieredStopAtLevel=1");
    try (ServerProcess http = ServerProcess.start(flags, FixedRateModel.class, "http");
        ServerProcess grpc = ServerProcess.start(flags, FixedRateModel.class, "grpc");
        ServerProcess spring = ServerProcess.start(flags, FixedRateModel.class, "spring")) {
      List<String> names = List.of("Quorate, HTTP", "Quorate, gRPC", "Spring MVC");
      List<Client> clients = List.of(httpClient(http), grpcClient(grpc), httpClient(spring));
      for (int i = 0; i < WARM_UP_CALLS; i++) {
        awaitAnswers(clients);
      }
      Map<String, List<Double>> curves = new LinkedHashMap<>();
      System.out.println("| offered load | " + String.join(" | ", names) + " |");
      System.out.println("| --- | --- | --- | --- |");
      for (double load : LOADS) {
        // Lets the backlog of the previous load drain.
        awaitAnswers(clients);
        List<Double> percents = goodputPercents(clients, load);
        System.out.printf(Locale.ROOT, "| %.0f %% |", 100 * load);
        for (int i = 0; i < names.size(); i++) {
          curves.computeIfAbsent(names.get(i), first -> new ArrayList<>()).add(percents.get(i));
          System.out.printf(Locale.ROOT, " %.0f %% |", percents.get(i));
        }
        System.out.println();
      }
      Files.writeString(Path.of(arguments[0]), GoodputChart.svg(LOADS, curves));
    }
  }

  private static void awaitAnswers(List<Client> clients) {
    clients.stream().map(client -> client.call(PATIENCE)).toList().forEach(CompletableFuture::join);
  }

  /** The answers in time for each client, in percent of the model's capacity. */
  private static List<Double> goodputPercents(List<Client> clients, double load)
      throws InterruptedException {
    List<List<CompletableFuture<Boolean>>> measured = new ArrayList<>();
    clients.forEach(client -> measured.add(new ArrayList<>()));
    int end = SETTLING_SECONDS + MEASURED_SECONDS;
    long beganNanos = System.nanoTime();
    for (double second : arrivalSeconds(load * FixedRateModel.PER_SECOND)) {
      long dueNanos = beganNanos + (long) (second * 1e9);
      TimeUnit.NANOSECONDS.sleep(dueNanos - System.nanoTime());
      requireOnSchedule(dueNanos);
      for (int i = 0; i < clients.size(); i++) {
        CompletableFuture<Boolean> isInTime = isAnsweredInTime(clients.get(i), dueNanos);
        if (second >= SETTLING_SECONDS && second < end) {
          measured.get(i).add(isInTime);
        }
      }
    }
    return measured.stream()
        .map(calls -> calls.stream().filter(CompletableFuture::join).count())
        .map(answers -> 100.0 * answers / (MEASURED_SECONDS * FixedRateModel.PER_SECOND))
        .toList();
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
   * Random times, with exactly this rate in each phase. The last phase keeps up the load until the
   * measured requests have ended.
   */
  private static List<Double> arrivalSeconds(double rate) {
    Random random = new Random(1);
    List<Double> times = new ArrayList<>();
    double from = 0;
    for (double seconds : new double[] {SETTLING_SECONDS, MEASURED_SECONDS, TIMEOUT.toSeconds()}) {
      random.doubles(Math.round(rate * seconds), from, from + seconds).sorted().forEach(times::add);
      from += seconds;
    }
    return times;
  }

  private static CompletableFuture<Boolean> isAnsweredInTime(Client client, long dueNanos) {
    long endNanos = dueNanos + TIMEOUT.toNanos();
    return client
        .call(TIMEOUT)
        .handle((answer, failure) -> failure == null && endNanos - System.nanoTime() >= 0);
  }

  /** The client states no deadline, and closes its connection at the timeout. */
  private static Client httpClient(ServerProcess server) {
    HttpClient client = HttpClient.newBuilder().version(HttpClient.Version.HTTP_1_1).build();
    String json =
        "{\"inputs\":[{\"name\":\"x\",\"shape\":[1,1],\"datatype\":\"FP32\",\"data\":[0]}]}";
    HttpRequest.Builder request =
        HttpRequest.newBuilder(server.uri().resolve("/v2/models/ranker/infer"))
            .header("Content-Type", "application/json")
            .POST(HttpRequest.BodyPublishers.ofString(json));
    return timeout ->
        client
            .sendAsync(request.timeout(timeout).build(), HttpResponse.BodyHandlers.discarding())
            .thenAccept(
                response -> {
                  if (response.statusCode() != 200) {
                    throw new IllegalStateException("the status must be 200, was " + response);
                  }
                });
  }

  private static Client grpcClient(ServerProcess server) {
    ModelInferRequest.Builder message = ModelInferRequest.newBuilder().setModelName("ranker");
    message.addInputsBuilder().setName("x").setDatatype("FP32").addShape(1).addShape(1);
    message.addRawInputContents(ByteString.copyFrom(new byte[Float.BYTES]));
    byte[] request = message.build().toByteArray();
    GrpcClient client = new GrpcClient(server);
    return timeout -> client.inferAsync(request, timeout);
  }
}
