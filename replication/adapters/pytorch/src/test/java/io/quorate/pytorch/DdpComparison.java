package io.quorate.pytorch;

import ai.djl.ndarray.types.DataType;
import ai.djl.ndarray.types.Shape;
import io.quorate.core.Environment;
import io.quorate.core.EnvironmentOptions;
import io.quorate.core.NodeId;
import io.quorate.core.transport.Address;
import io.quorate.replication.training.AdamOptions;
import io.quorate.replication.training.BatchSource;
import io.quorate.replication.training.Optimizer;
import io.quorate.replication.training.RateSchedule;
import io.quorate.replication.training.TrainingMaster;
import io.quorate.replication.training.TrainingOptions;
import io.quorate.replication.training.TrainingWorker;
import java.io.IOException;
import java.io.OutputStream;
import java.io.UncheckedIOException;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Locale;
import java.util.function.LongConsumer;
import java.util.stream.LongStream;
import java.util.stream.Stream;

/**
 * Trains one TorchScript network with two worker processes, here and with PyTorch's
 * DistributedDataParallel on gloo, with its default and its fused AdamW. They take turns, so all
 * see the same machine. After the last round, one worker is killed. A second job without a kill
 * must have the same digest.
 *
 * <p>Arguments: a Python that has PyTorch, the width of the network, the examples of a shard, the
 * steps of a round, and the steps that warm up the JIT compiler. PyTorch warms up for one round.
 */
public final class DdpComparison {
  private static final NodeId MASTER = NodeId.of("master");
  private static final String PYTHON_SIDE = "src/test/python/ddp.py";
  private static final int WORKERS = 2;
  private static final int ROUNDS = 15;
  private static final int STEPS_AFTER_KILL = 3;

  /** As on PyTorch's side, the inputs are already in native memory. */
  private record Batch(ByteBuffer inputs, long[] labels) {}

  private record Times(double seconds, double cpuSeconds) {}

  private final Path script;
  private final int width;
  private final int batch;
  private final List<Process> workers = new ArrayList<>();
  private final List<Process> ranks = new ArrayList<>();

  private DdpComparison(Path script, int width, int batch) {
    this.script = script;
    this.width = width;
    this.batch = batch;
  }

  /** Prints the comparison, or runs a worker if the first argument says so. */
  public static void main(String[] arguments) throws Exception {
    int width = Integer.parseInt(arguments[1]);
    int batch = Integer.parseInt(arguments[2]);
    if (arguments[0].equals("worker")) {
      new DdpComparison(Path.of(arguments[3]), width, batch).work(arguments[4], arguments[5]);
      return;
    }
    int steps = Integer.parseInt(arguments[3]);
    int warmUp = Integer.parseInt(arguments[4]);
    Path script = Files.createTempFile("network", ".pt");
    try {
      start(arguments[0], PYTHON_SIDE, "script", script, width).waitFor();
      new DdpComparison(script, width, batch).compare(arguments[0], steps, warmUp);
    } finally {
      Files.delete(script);
      Files.deleteIfExists(Path.of(script + ".group"));
    }
  }

  private static Process start(Object... command) throws IOException {
    return new ProcessBuilder(Stream.of(command).map(String::valueOf).toList())
        .redirectError(ProcessBuilder.Redirect.INHERIT)
        .start();
  }

  private void compare(String python, int steps, int warmUp) throws Exception {
    int total = warmUp + ROUNDS * steps + 1 + STEPS_AFTER_KILL;
    Rounds rounds = new Rounds(steps, warmUp);
    String digest;
    try {
      for (int rank = 0; rank < WORKERS; rank++) {
        ranks.add(start(python, PYTHON_SIDE, "train", script, width, rank, batch));
      }
      ddp(steps, "default");
      ddp(steps, "fused");
      digest = train(total, rounds);
    } finally {
      ranks.forEach(Process::destroyForcibly);
    }
    System.out.println("examples a second, relative to DDP: " + summary(rounds.ratios));
    System.out.println("for each CPU second: " + summary(rounds.cpuRatios));
    System.out.println("examples a second, relative to fused DDP: " + summary(rounds.fusedRatios));
    System.out.println("seconds of a step after the kill: " + summary(rounds.afterKill));
    System.out.println("digest after " + total + " steps: " + digest);
    System.out.println("same bits without a kill: " + digest.equals(train(total, step -> {})));
  }

  private static String summary(List<Double> values) {
    double median = values.stream().sorted().toList().get(values.size() / 2);
    return String.format(
        Locale.ROOT,
        "%.2f (%.2f to %.2f)",
        median,
        Collections.min(values),
        Collections.max(values));
  }

  /**
   * Runs PyTorch's rounds while the job waits for its optimizer, and times the steps in between.
   */
  private final class Rounds implements LongConsumer {
    private final List<Double> ratios = new ArrayList<>();
    private final List<Double> fusedRatios = new ArrayList<>();
    private final List<Double> cpuRatios = new ArrayList<>();
    private final List<Double> afterKill = new ArrayList<>();
    private final int steps;
    private final int warmUp;
    private Times began = now();

    Rounds(int steps, int warmUp) {
      this.steps = steps;
      this.warmUp = warmUp;
    }

    @Override
    public void accept(long step) {
      boolean killed = ratios.size() == ROUNDS;
      if (!killed && (step < warmUp || (step - warmUp) % steps != 0)) {
        return;
      }
      Times ended = now();
      double seconds = ended.seconds - began.seconds;
      if (killed) {
        afterKill.add(seconds);
      } else if (step > warmUp) {
        Times theirs = ddp(steps, "default");
        Times fused = ddp(steps, "fused");
        fusedRatios.add(fused.seconds / seconds);
        ratios.add(theirs.seconds / seconds);
        cpuRatios.add(theirs.cpuSeconds / (ended.cpuSeconds - began.cpuSeconds));
        // A JIT compiler that is still busy would slow PyTorch down.
        double stolen = now().cpuSeconds - ended.cpuSeconds;
        System.out.printf(
            Locale.ROOT,
            "round: %.2f s; DDP %.2f s, fused %.2f s, beside %.2f s of our CPU time%n",
            seconds,
            theirs.seconds,
            fused.seconds,
            stolen);
      }
      began = now();
      if (ratios.size() == ROUNDS) {
        workers.get(0).destroyForcibly();
      }
    }
  }

  private Times now() {
    return new Times(System.nanoTime() / 1e9, cpuSeconds(workers));
  }

  private Times ddp(int steps, String optimizer) {
    long beganNanos = System.nanoTime();
    double cpuSeconds = 0;
    try {
      for (Process rank : ranks) {
        rank.outputWriter().append(steps + " " + optimizer + "\n").flush();
      }
      for (Process rank : ranks) {
        // Some versions of gloo print a line when they connect.
        cpuSeconds +=
            Double.parseDouble(
                rank.inputReader()
                    .lines()
                    .filter(line -> line.matches("[0-9.]+"))
                    .findFirst()
                    .orElseThrow());
      }
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
    return new Times((System.nanoTime() - beganNanos) / 1e9, cpuSeconds);
  }

  private TorchModel<Batch> model() {
    return TorchModel.load(
        script,
        new Shape(batch, width),
        (network, next, arrays) ->
            TorchLoss.crossEntropy(
                network.apply(
                    arrays.create(next.inputs, new Shape(batch, width), DataType.FLOAT32)),
                arrays.create(next.labels)));
  }

  private static TrainingOptions job(TorchModel<Batch> model) {
    return TrainingOptions.of("ddp", model.name("v1"), WORKERS, 1);
  }

  private void work(String name, String master) throws IOException {
    List<Batch> batches = new ArrayList<>();
    for (int shard = 0; shard < WORKERS; shard++) {
      ByteBuffer inputs =
          ByteBuffer.allocateDirect(Float.BYTES * batch * width).order(ByteOrder.nativeOrder());
      for (int i = 0; i < batch * width; i++) {
        inputs.putFloat(Float.BYTES * i, (i * 7_919L + shard) % 1_009 / 1_009f - 0.5f);
      }
      batches.add(
          new Batch(
              inputs, LongStream.range(shard, (long) shard + batch).map(i -> i % 10).toArray()));
    }
    BatchSource<Batch> source =
        new BatchSource<>() {
          @Override
          public Batch batch(long epoch, long step, int shard, int shards) {
            return batches.get(shard);
          }

          @Override
          public long stepsPerEpoch() {
            return 1;
          }
        };
    try (Environment node = Environment.real(EnvironmentOptions.of(NodeId.of(name), "ddp"));
        TorchModel<Batch> model = model()) {
      node.transport().setPeer(MASTER, Address.parse(master));
      TrainingWorker.builder(node, job(model), model.gradient(), source)
          .parameters(model.size())
          .master(MASTER)
          .open();
      System.in.transferTo(OutputStream.nullOutputStream());
    }
  }

  private String train(int steps, LongConsumer beforeOptimizer) throws Exception {
    RateSchedule constant =
        new RateSchedule() {
          @Override
          public String description() {
            return "constant";
          }

          @Override
          public double rate(long step) {
            beforeOptimizer.accept(step);
            return 1e-4;
          }
        };
    Optimizer adamW =
        Optimizer.scheduled(constant, rate -> Optimizer.adamW(AdamOptions.of(rate, 0.01)));
    try (Environment node = Environment.real(EnvironmentOptions.of(MASTER, "ddp"));
        TorchModel<Batch> model = model()) {
      for (int i = 0; i < WORKERS; i++) {
        workers.add(
            start(
                Path.of(System.getProperty("java.home"), "bin", "java"),
                "-cp",
                System.getProperty("java.class.path"),
                DdpComparison.class.getName(),
                "worker",
                width,
                batch,
                script,
                "worker-" + i,
                node.transport().address()));
      }
      TrainingMaster master =
          TrainingMaster.builder(node, job(model), adamW)
              .initial(model.initial(0))
              .steps(steps)
              .open();
      return master.report().get().digest();
    } finally {
      workers.forEach(Process::destroyForcibly);
      workers.clear();
    }
  }

  private static double cpuSeconds(List<Process> workers) {
    return Stream.concat(
            Stream.of(ProcessHandle.current()), workers.stream().map(Process::toHandle))
        .mapToDouble(
            process -> process.info().totalCpuDuration().orElse(Duration.ZERO).toNanos() / 1e9)
        .sum();
  }
}
