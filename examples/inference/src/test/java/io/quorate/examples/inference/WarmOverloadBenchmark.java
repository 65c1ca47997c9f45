package io.quorate.examples.inference;

import io.quorate.onnx.TokenScorerModel;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Locale;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.stream.IntStream;

/**
 * Offers the loads of {@link OverloadBenchmark} to a server whose code is compiled, as after a long
 * life. Compares the goodput with the model's CPU time in the same seconds, so that a drift in the
 * machine's speed cancels out, and also with the runtime alone.
 */
public final class WarmOverloadBenchmark {
  private static final List<Double> LOADS = List.of(1.2, 2.0, 5.0);
  private static final int CHEAP_CALLS = 40_000;
  private static final int AT_ONCE = 20;

  private WarmOverloadBenchmark() {}

  /** Takes a folder for the models, the server's core, and {@code http} or {@code grpc}. */
  public static void main(String[] arguments) throws IOException, InterruptedException {
    // With fewer threads in the common pool, the HTTP client starts a thread for each answer.
    System.setProperty("java.util.concurrent.ForkJoinPool.common.parallelism", "2");
    Path folder = Files.createDirectories(Path.of(arguments[0]));
    Path file = Files.write(folder.resolve("ranker.onnx"), TokenScorerModel.bytes());
    Files.write(folder.resolve("cheap.onnx"), TokenScorerModel.bytes(1));
    int core = Integer.parseInt(arguments[1]);
    String kind = arguments[2];
    try (ServerProcess meter = ServerProcess.onCore(core, CapacityMeter.class, file.toString());
        ServerProcess server =
            ServerProcess.onCore(core, MeteredServer.class, folder.toString(), kind)) {
      warmUp(OverloadBenchmark.client(kind, server, "cheap"));
      OverloadBenchmark.Client client = OverloadBenchmark.client(kind, server, "ranker");
      OverloadBenchmark.warmUp(client);
      for (double load : LOADS) {
        OverloadBenchmark.awaitIdle(server);
        double alone = OverloadBenchmark.rowsPerSecond(meter);
        CompletableFuture<Double> byCpuTime =
            rateAfter(OverloadBenchmark.SETTLING_SECONDS, server)
                .thenCompose(settled -> rateAfter(OverloadBenchmark.MEASURED_SECONDS, server));
        double rows = OverloadBenchmark.goodput(client, load * alone / OverloadBenchmark.MEAN_ROWS);
        System.out.printf(
            Locale.ROOT,
            "%s, load %.1f: %.0f rows/s, %.1f %% of the model's CPU time, %.1f %% of the runtime"
                + " alone%n",
            kind,
            load,
            rows,
            100 * rows / byCpuTime.join(),
            100 * rows / alone);
      }
    }
  }

  /** A model that costs nothing gets through many calls quickly. A tenth of them time out. */
  private static void warmUp(OverloadBenchmark.Client cheap) {
    List<Integer> sizes = OverloadBenchmark.SIZES;
    long answered = 0;
    for (int round = 0; round < CHEAP_CALLS / AT_ONCE; round++) {
      Duration timeout = round % 10 == 9 ? Duration.ofMillis(1) : Duration.ofMinutes(2);
      // The JDK's client may close a timed-out connection that the next call already uses.
      List<CompletableFuture<Boolean>> calls =
          IntStream.range(0, AT_ONCE)
              .mapToObj(i -> cheap.call(sizes.get(i % sizes.size()), timeout))
              .map(call -> call.handle((answer, failure) -> failure == null))
              .toList();
      answered += calls.stream().filter(CompletableFuture::join).count();
    }
    if (answered < 0.8 * CHEAP_CALLS) {
      throw new IllegalStateException("only " + answered + " calls of the warm-up were answered");
    }
  }

  private static CompletableFuture<Double> rateAfter(int seconds, ServerProcess server) {
    return CompletableFuture.supplyAsync(
        () -> {
          try {
            return OverloadBenchmark.rowsPerSecond(server);
          } catch (IOException e) {
            throw new UncheckedIOException(e);
          }
        },
        CompletableFuture.delayedExecutor(seconds, TimeUnit.SECONDS));
  }
}
