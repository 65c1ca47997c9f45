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
import io.quorate.replication.training.StepStats;
import io.quorate.replication.training.TrainingListener;
import io.quorate.replication.training.TrainingMaster;
import io.quorate.replication.training.TrainingOptions;
import io.quorate.replication.training.TrainingWorker;
import java.io.IOException;
import java.io.OutputStream;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Locale;
import java.util.stream.LongStream;
import java.util.stream.Stream;

/**
 * Trains one TorchScript network with two worker processes, here and with PyTorch's
 * DistributedDataParallel on gloo. Arguments: a Python that has PyTorch, the width of the network,
 * the examples of a shard, the measured steps, and the steps of warm-up.
 */
public final class DdpComparison {
  private static final NodeId MASTER = NodeId.of("master");
  private static final String PYTHON_SIDE = "src/test/python/ddp.py";
  private static final int WORKERS = 2;

  /** As on PyTorch's side, the inputs are already in native memory. */
  private record Batch(ByteBuffer inputs, long[] labels) {}

  /** The measured steps took these seconds; {@code longest} is the longest single step. */
  private record Run(double seconds, double cpuSeconds, double longest, String digest) {}

  private final Path script;
  private final int width;
  private final int batch;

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
      DdpComparison comparison = new DdpComparison(script, width, batch);
      Run theirs = comparison.ddp(arguments[0], warmUp, steps);
      Run ours = comparison.train(warmUp, steps, false);
      Run killed = comparison.train(warmUp, steps, true);
      double examples = (double) steps * batch * WORKERS;
      System.out.printf(
          Locale.ROOT,
          "examples a second: DDP %.0f, Quorate %.0f, ratio %.2f; for each CPU second: ratio"
              + " %.2f%n",
          examples / theirs.seconds,
          examples / ours.seconds,
          theirs.seconds / ours.seconds,
          theirs.cpuSeconds / ours.cpuSeconds);
      System.out.printf(
          Locale.ROOT,
          "longest step: %.2f s, with a killed worker %.2f s; same bits: %b%n",
          ours.longest,
          killed.longest,
          killed.digest.equals(ours.digest));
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

  private Run ddp(String python, int warmUp, int steps) throws IOException {
    List<Process> ranks = new ArrayList<>();
    for (int rank = 0; rank < WORKERS; rank++) {
      ranks.add(start(python, PYTHON_SIDE, "train", script, width, rank, batch, warmUp, steps));
    }
    double seconds = 0;
    double cpuSeconds = 0;
    for (Process rank : ranks) {
      String[] times =
          rank.inputReader().lines().reduce((first, last) -> last).orElseThrow().split(" ", -1);
      seconds = Math.max(seconds, Double.parseDouble(times[0]));
      cpuSeconds += Double.parseDouble(times[1]);
    }
    return new Run(seconds, cpuSeconds, 0, "");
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

  private Run train(int warmUp, int steps, boolean kill) throws Exception {
    List<Process> workers = new ArrayList<>();
    List<Double> durations = new ArrayList<>();
    double[] cpuSeconds = {0};
    TrainingListener listener =
        new TrainingListener() {
          @Override
          public void onStep(StepStats stats) {
            if (stats.step() >= warmUp) {
              durations.add(stats.durationNanos() / 1e9);
            }
            if (stats.step() == warmUp - 1 || stats.step() == warmUp + steps - 1) {
              cpuSeconds[0] = cpuSeconds(workers) - cpuSeconds[0];
            }
            if (kill && stats.step() == warmUp + steps / 2) {
              workers.get(0).destroyForcibly();
            }
          }
        };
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
          TrainingMaster.builder(node, job(model), Optimizer.adamW(AdamOptions.of(1e-4, 0.01)))
              .initial(model.initial(0))
              .steps(warmUp + steps)
              .listener(listener)
              .open();
      master.listenerDone().get();
      return new Run(
          durations.stream().mapToDouble(Double::doubleValue).sum(),
          cpuSeconds[0],
          Collections.max(durations),
          master.report().get().digest());
    } finally {
      workers.forEach(Process::destroyForcibly);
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
