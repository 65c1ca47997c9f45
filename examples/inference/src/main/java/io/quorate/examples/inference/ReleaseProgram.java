package io.quorate.examples.inference;

import static io.quorate.core.Blocking.await;

import io.quorate.inference.RemoteModel;
import io.quorate.resilience.Guard;
import io.quorate.resilience.RealTime;
import io.quorate.resilience.Retry;
import io.quorate.resilience.balance.HealthChecker;
import io.quorate.resilience.balance.LoadBalancer;
import io.quorate.resilience.balance.Replica;
import io.quorate.resilience.balance.RollingDeploy;
import io.quorate.resilience.serving.Split;
import io.quorate.resilience.serving.SplitRouter;
import io.quorate.resilience.serving.Tensor;
import io.quorate.resilience.serving.Tensors;
import java.io.IOException;
import java.io.PrintStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Semaphore;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.LongAdder;
import java.util.function.Function;
import java.util.stream.IntStream;

/**
 * Calls a model in three processes without a pause, while one process is killed and a spoiled
 * version is released, first as a canary and then by a rolling deployment.
 */
public final class ReleaseProgram implements AutoCloseable {
  private static final int CLIENTS = 4;

  /** All processes share one machine, on which a new one answers slowly for some seconds. */
  private static final HealthChecker.Options PATIENT_PROBES =
      HealthChecker.Options.defaults()
          .withInterval(Duration.ofSeconds(4), Duration.ofMillis(3_500));

  private final Path good;
  private final Path spoiled;
  private final PrintStream out;
  private final Map<RemoteModel, ServerProcess> servers = new ConcurrentHashMap<>();
  private final Guard guard =
      Guard.named("digits").deadline(Duration.ofSeconds(30)).retry(Retry.idempotent(3)).build();
  private final SplitRouter router = SplitRouter.of(Split.all("1"));
  private final Semaphore calls = new Semaphore(0);
  private final LongAdder right = new LongAdder();
  private final LongAdder failed = new LongAdder();
  private volatile boolean isOver;

  private ReleaseProgram(Path folder, PrintStream out) throws IOException {
    this.out = out;
    good = folder.resolve("good");
    spoiled = folder.resolve("spoiled");
    byte[] model = SevenSegmentData.trainedModel(new Random(1));
    byte[] truncated = Arrays.copyOf(model, model.length / 2);
    write(good, "1", model);
    write(good, "2", truncated);
    write(spoiled, "1", truncated);
  }

  private static void write(Path folder, String version, byte[] model) throws IOException {
    Files.write(
        Files.createDirectories(folder.resolve("digits").resolve(version)).resolve("model.onnx"),
        model);
  }

  /** Takes a folder for the model files. Exits with 1 if a call failed or got a wrong answer. */
  public static void main(String[] arguments) throws Exception {
    if (arguments.length != 1) {
      System.err.println("usage: ReleaseProgram FOLDER");
      System.exit(2);
    }
    System.exit(run(Path.of(arguments[0]), System.out) == 0 ? 0 : 1);
  }

  /** Returns the number of calls without the right answer. */
  static long run(Path folder, PrintStream out) throws Exception {
    try (ReleaseProgram program = new ReleaseProgram(folder, out)) {
      return program.play();
    }
  }

  private long play() throws Exception {
    for (int i = 0; i < 3; i++) {
      ServerProcess server = ServerProcess.start(FolderServer.class, good.toString(), "0");
      servers.put(RemoteModel.of(server.uri(), "digits"), server);
    }
    List<RemoteModel> targets = List.copyOf(servers.keySet());
    ExecutorService clients = Executors.newFixedThreadPool(CLIENTS);
    try (LoadBalancer<RemoteModel> replicas =
        LoadBalancer.<RemoteModel>builder()
            .health((model, nanos) -> model.isReady(Duration.ofNanos(nanos)), PATIENT_PROBES)
            .build(targets.stream().map(Replica::of).toList())) {
      IntStream.range(0, CLIENTS)
          .forEach(seed -> clients.execute(() -> call(replicas, new Random(seed))));
      report("three processes serve version 1");
      // A process that was still loading at its first check is unhealthy until later ones.
      while (replicas.stats().replicas().stream()
          .anyMatch(replica -> replica.state() == LoadBalancer.State.UNHEALTHY)) {
        awaitCalls(100);
      }

      servers.get(targets.get(0)).close();
      report("one process is killed");
      deploy(replicas, good, targets.subList(0, 1));
      report("it is started again");

      router.adopt(router.split().with("2", 10));
      while (router.split().rolledBack().isEmpty()) {
        awaitCalls(100);
      }
      report("the spoiled canary is rolled back");

      List<RemoteModel> reached = new CopyOnWriteArrayList<>();
      try {
        deploy(replicas, spoiled, targets, reached);
        throw new IllegalStateException("the spoiled version reached all processes");
      } catch (ExecutionException stopped) {
        report("the spoiled deployment stops at " + reached.size() + " of 3 processes");
      }
      deploy(replicas, good, reached);
      report("the deployment is rolled back");
    } finally {
      isOver = true;
      clients.shutdown();
      clients.awaitTermination(1, TimeUnit.MINUTES);
    }
    return failed.sum();
  }

  private void call(LoadBalancer<RemoteModel> replicas, Random random) {
    while (!isOver) {
      int digit = random.nextInt(10);
      Tensors inputs = Tensors.of("x", Tensor.row(SevenSegmentData.reading(digit, random)));
      try {
        Tensors answer =
            await(
                router.call(
                    "user" + random.nextInt(),
                    version ->
                        guard.callAsync(
                            replicas,
                            (replica, attempt) ->
                                replica.version(version).infer(inputs, attempt.deadline()))));
        (SevenSegmentData.digit(answer.get("y").floats()) == digit ? right : failed).increment();
      } catch (RuntimeException e) {
        out.println("call failed: " + e);
        failed.increment();
      }
      calls.release();
    }
  }

  private void deploy(LoadBalancer<RemoteModel> replicas, Path folder, List<RemoteModel> targets)
      throws ExecutionException, InterruptedException {
    deploy(replicas, folder, targets, new CopyOnWriteArrayList<>());
  }

  /** Restarts the targets with another folder, and adds each to {@code reached}. */
  private void deploy(
      LoadBalancer<RemoteModel> replicas,
      Path folder,
      List<RemoteModel> targets,
      List<RemoteModel> reached)
      throws ExecutionException, InterruptedException {
    Function<RemoteModel, CompletionStage<?>> restart =
        target -> {
          reached.add(target);
          ServerProcess former = servers.get(target);
          former.close();
          try {
            servers.put(
                target,
                ServerProcess.start(
                    FolderServer.class, folder.toString(), String.valueOf(former.port())));
            return CompletableFuture.completedFuture(null);
          } catch (IOException e) {
            return CompletableFuture.failedFuture(e);
          }
        };
    // A process with the spoiled file never becomes ready, so its step ends at this limit.
    Duration step = Duration.ofSeconds(folder.equals(spoiled) ? 15 : 60);
    RollingDeploy.Options options =
        new RollingDeploy.Options(Duration.ofSeconds(30), step, Duration.ofSeconds(2));
    new RollingDeploy<>(replicas, restart, options, RealTime.timer()).run(targets).get();
  }

  private void awaitCalls(int count) throws InterruptedException {
    calls.drainPermits();
    calls.acquire(count);
  }

  private void report(String event) throws InterruptedException {
    awaitCalls(200);
    out.printf("%-50s %7d right, %d failed%n", event, right.sum(), failed.sum());
  }

  @Override
  public void close() {
    servers.values().forEach(ServerProcess::close);
  }
}
