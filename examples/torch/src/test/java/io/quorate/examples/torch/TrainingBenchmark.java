package io.quorate.examples.torch;

import io.quorate.consensus.cluster.Cluster;
import io.quorate.consensus.cluster.ClusterOptions;
import io.quorate.replication.training.AdamOptions;
import io.quorate.replication.training.BatchSource;
import io.quorate.replication.training.GradientCodec;
import io.quorate.replication.training.Optimizer;
import io.quorate.replication.training.StepStats;
import io.quorate.replication.training.TrainingJob;
import io.quorate.replication.training.TrainingListener;
import io.quorate.replication.training.TrainingMaster;
import io.quorate.replication.training.TrainingOptions;
import io.quorate.replication.training.TrainingWorker;
import io.quorate.resilience.serving.Tensors;
import io.quorate.torch.Torch;
import io.quorate.torch.training.TorchReplica;
import io.quorate.torch.training.TrainingExport;
import java.io.IOException;
import java.lang.foreign.MemorySegment;
import java.lang.foreign.ValueLayout;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.List;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.stream.Collectors;
import java.util.stream.IntStream;

/** One node of a job of {@code benchmark.py}. It prints one line, and then waits to be killed. */
final class TrainingBenchmark implements TrainingListener {
  private record Step(long nanos, StepStats stats) {}

  private final List<Step> steps = new CopyOnWriteArrayList<>();

  /**
   * The arguments are PyTorch's folder, the export, a folder for data, the members, the steps, the
   * shards, the precision of the exchange, {@code True} to kill a worker, and this node's name.
   */
  static void main(String[] arguments) throws IOException {
    Path folder = Path.of(arguments[1]);
    int count = Integer.parseInt(arguments[4]);
    String name = arguments[8];
    TrainingExport export = TrainingExport.read(folder);
    TorchReplica replica = TorchReplica.open(Torch.load(Path.of(arguments[0])), export);
    Cluster cluster =
        Cluster.open(
            ClusterOptions.of(name, arguments[3]).withDirectory(Path.of(arguments[2], name)));
    cluster.ready().join();
    TrainingOptions options = TrainingOptions.of("job", "model", Integer.parseInt(arguments[5]), 1);
    if (arguments[6].equals("bfloat16")) {
      options = options.withCodec(GradientCodec.bf16());
    }
    TrainingBenchmark listener = new TrainingBenchmark();
    Optimizer adamW = Optimizer.adamW(AdamOptions.of(3e-4, 0.1).withBetas(0.9, 0.95));
    List<Tensors> batch = batch(folder, export);
    Path victim = Path.of(arguments[2], "victim");
    BatchSource<List<Tensors>> batches =
        new BatchSource<>() {
          @Override
          public List<Tensors> batch(long epoch, long step, int shard, int shards) {
            boolean mayDie = arguments[7].equals("True") && step >= count * 3L / 4;
            if (mayDie && listener.steps.isEmpty() && victim.toFile().mkdir()) {
              IO.println("killed");
              Runtime.getRuntime().halt(137);
            }
            return batch;
          }

          @Override
          public long stepsPerEpoch() {
            return count;
          }
        };
    TrainingJob job =
        TrainingJob.open(
            cluster,
            options,
            TrainingMaster.builder(cluster.environment(), options, adamW)
                .run(1)
                .steps(count)
                .listener(listener),
            TrainingWorker.builder(cluster.environment(), options, replica, batches));
    String bits = Integer.toHexString(Arrays.hashCode(job.model().join().parameters()));
    IO.println(listener.steps.isEmpty() ? "bits " + bits : listener.summary() + "; bits " + bits);
    IO.readln();
  }

  /** The batch that PyTorch's side repeats too. Inputs are pixels if their labels are classes. */
  static List<Tensors> batch(Path folder, TrainingExport export) throws IOException {
    MemorySegment inputs = MemorySegment.ofArray(Files.readAllBytes(folder.resolve("inputs.bin")));
    MemorySegment labels = MemorySegment.ofArray(Files.readAllBytes(folder.resolve("labels.bin")));
    int rows = export.maxRows();
    boolean hasPixels = labels.byteSize() == (long) Long.BYTES * rows;
    return IntStream.range(0, rows)
        .mapToObj(i ->
            export.example(
                hasPixels
                    ? row(inputs, i, rows).toArray(ValueLayout.JAVA_BYTE)
                    : row(inputs, i, rows).toArray(ValueLayout.JAVA_LONG_UNALIGNED),
                row(labels, i, rows).toArray(ValueLayout.JAVA_LONG_UNALIGNED)))
        .toList();
  }

  private static MemorySegment row(MemorySegment all, int index, int rows) {
    return all.asSlice(all.byteSize() / rows * index, all.byteSize() / rows);
  }

  @Override
  public void onStep(StepStats stats) {
    steps.add(new Step(System.nanoTime(), stats));
  }

  /** The times of the second half of the steps, and three early losses. */
  private String summary() {
    double[] millis =
        IntStream.range(steps.size() / 2, steps.size())
            .mapToDouble(i -> (steps.get(i).nanos() - steps.get(i - 1).nanos()) / 1e6)
            .sorted()
            .toArray();
    return "%.1f ms a step, median %.1f, longest %.0f; %d steps; workers %d to %d; losses %s"
        .formatted(
            Arrays.stream(millis).average().orElseThrow(),
            millis[millis.length / 2],
            millis[millis.length - 1],
            steps.size(),
            steps.get(steps.size() / 2).stats().workers(),
            steps.getLast().stats().workers(),
            IntStream.of(0, 10, 20)
                .mapToObj(i -> "%.3f".formatted(steps.get(i).stats().loss().mean()))
                .collect(Collectors.joining(" ")));
  }
}
