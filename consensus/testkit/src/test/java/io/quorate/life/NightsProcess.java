package io.quorate.life;

import io.quorate.consensus.cluster.Cluster;
import io.quorate.consensus.cluster.ClusterOptions;
import io.quorate.core.Environment;
import io.quorate.models.ModelRegistry;
import io.quorate.models.ReleaseOptions;
import io.quorate.replication.checkpoint.CheckpointStore;
import io.quorate.replication.data.DataFolder;
import io.quorate.replication.data.ExampleFormat;
import io.quorate.replication.data.FileBatchOptions;
import io.quorate.replication.data.FileBatches;
import io.quorate.replication.training.Loss;
import io.quorate.replication.training.Optimizer;
import io.quorate.replication.training.ParameterLayout;
import io.quorate.replication.training.StepContext;
import io.quorate.replication.training.TrainingJob;
import io.quorate.replication.training.TrainingMaster;
import io.quorate.replication.training.TrainingModel;
import io.quorate.replication.training.TrainingOptions;
import io.quorate.replication.training.TrainingWorker;
import io.quorate.resilience.Deadline;
import java.io.BufferedReader;
import java.io.IOException;
import java.io.InputStreamReader;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.atomic.AtomicInteger;

/** One node of {@link NightsProcessTest}. It answers each line of its input with one line. */
final class NightsProcess {
  private static final ParameterLayout LAYOUT = ParameterLayout.of("mean", 1);
  private static final TrainingOptions OPTIONS =
      TrainingOptions.of("demand", "v1", 1, 1)
          .withLimits(
              new TrainingOptions.Limits(Duration.ofSeconds(30), Duration.ofSeconds(10), 100, 3));

  private final Cluster cluster;
  private final Path table;
  private final ModelRegistry<Float, Float> models;
  private final AtomicInteger gradients = new AtomicInteger();
  private CompletableFuture<TrainingModel> night = new CompletableFuture<>();

  private NightsProcess(Cluster cluster, Path table) {
    this.cluster = cluster;
    this.table = table;
    this.models =
        ModelRegistry.open(
            cluster,
            files -> {
              float mean = files.weights().parameters(LAYOUT)[0];
              return inputs -> inputs.stream().map(x -> mean * x).toList();
            });
  }

  /** Takes this node, all initial members, the node's directory and the table's. */
  public static void main(String[] args) throws IOException {
    Cluster cluster =
        Cluster.open(ClusterOptions.of(args[0], args[1]).withDirectory(Path.of(args[2])));
    NightsProcess node = new NightsProcess(cluster, Path.of(args[3]));
    BufferedReader in =
        new BufferedReader(new InputStreamReader(System.in, StandardCharsets.UTF_8));
    for (String line = in.readLine(); line != null; line = in.readLine()) {
      try {
        System.out.println(node.answer(line.split(" ", -1)));
      } catch (CompletionException e) {
        System.out.println(("failed: " + e.getCause()).replace('\n', ' '));
      }
    }
    System.exit(0);
  }

  private Object answer(String[] words) {
    return switch (words[0]) {
      case "ready" -> cluster.ready().thenApply(ready -> "ready").join();
      case "open" -> open(Long.parseLong(words[1]));
      case "model" -> night.join().parameters()[0];
      case "gradients" -> gradients.get();
      case "release" -> release();
      case "predict" ->
          models.predict("demand", "ada", 2f, Deadline.after(Duration.ofMinutes(1))).join();
      case "newest" ->
          TrainingModel.newest(CheckpointStore.open(cluster, "demand"))
              .thenApply(found -> found.map(model -> "" + model.parameters()[0]).orElse("none"))
              .join();
      default -> throw new IllegalArgumentException("unknown command " + words[0]);
    };
  }

  private String open(long run) {
    Environment node = cluster.environment();
    FileBatches<Float> rows =
        FileBatches.open(
                node,
                DataFolder.of(table),
                ExampleFormat.lines(Float::parseFloat),
                FileBatchOptions.of(10, 1, 1))
            .join();
    TrainingJob job =
        TrainingJob.open(
            cluster,
            OPTIONS,
            TrainingMaster.builder(node, OPTIONS, Optimizer.sgd(1))
                .initial(new float[1])
                .run(run)
                .epochs(1),
            TrainingWorker.builder(node, OPTIONS, this::gradient, rows).parameters(1));
    night = job.model().whenComplete((model, failure) -> rows.close());
    return "opened";
  }

  /** The model is one number, which learns the value of the table's rows. */
  private Loss gradient(float[] model, List<Float> rows, float[] sum, StepContext context) {
    gradients.incrementAndGet();
    rows.forEach(row -> sum[0] += model[0] - row);
    return new Loss(1, rows.size());
  }

  private String release() {
    models.publish("demand", "3", night.join().weights(LAYOUT)).join();
    models.releaseOnce("demand", "3", ReleaseOptions.defaults().withSteps()).join();
    return "released";
  }
}
