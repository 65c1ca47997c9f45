package io.quorate.torch.training;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.assertj.core.api.Assertions.within;

import io.quorate.consensus.cluster.Cluster;
import io.quorate.consensus.cluster.ClusterOptions;
import io.quorate.core.process.StablePorts;
import io.quorate.parquet.ParquetFormat;
import io.quorate.python.Python;
import io.quorate.replication.data.DataFolder;
import io.quorate.replication.data.FileBatchOptions;
import io.quorate.replication.data.FileBatches;
import io.quorate.replication.training.BatchSource;
import io.quorate.replication.training.Loss;
import io.quorate.replication.training.MasterBuilder;
import io.quorate.replication.training.StepContext;
import io.quorate.replication.training.StepStats;
import io.quorate.replication.training.TrainingJob;
import io.quorate.replication.training.TrainingListener;
import io.quorate.replication.training.TrainingMaster;
import io.quorate.replication.training.TrainingModel;
import io.quorate.replication.training.TrainingOptions;
import io.quorate.replication.training.TrainingWorker;
import io.quorate.resilience.serving.Tensors;
import io.quorate.torch.ExportedModel;
import java.io.OutputStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.concurrent.CopyOnWriteArrayList;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Jobs on a cluster of one member. The example {@code examples/torch} has several processes. */
class TorchJobTest {
  private static final long SEED = 42;

  @TempDir Path folder;
  private Cluster cluster;
  private final List<Loss> losses = new CopyOnWriteArrayList<>();

  @BeforeEach
  void open() throws Exception {
    Exports.folder();
    String members = "a=127.0.0.1:" + StablePorts.free(1)[0];
    cluster = Cluster.open(ClusterOptions.of("a", members).withDirectory(folder.resolve("node")));
    cluster.ready().join();
  }

  @AfterEach
  void close() {
    if (cluster != null) {
      cluster.close();
    }
  }

  private TrainingModel train(String name, BatchSource<List<Tensors>> batches, int shards)
      throws Exception {
    TrainingOptions options = TrainingOptions.of(name, name, shards, SEED);
    MasterBuilder master =
        TrainingMaster.builder(cluster.environment(), options, Exports.optimizer(name))
            .run(1)
            .epochs(1)
            .listener(
                new TrainingListener() {
                  @Override
                  public void onStep(StepStats stats) {
                    losses.add(stats.loss());
                  }
                });
    try (TorchReplica replica = Exports.replica(name)) {
      TrainingJob job =
          TrainingJob.open(
              cluster,
              options,
              master,
              TrainingWorker.builder(cluster.environment(), options, replica, batches));
      TrainingModel model = job.model().join();
      job.ended().join();
      return model;
    }
  }

  private static double[] numbers(List<String> lines, String label) {
    return lines.stream()
        .filter(line -> line.startsWith(label + " "))
        .flatMap(line -> Arrays.stream(line.split(" ")).skip(1))
        .mapToDouble(Double::parseDouble)
        .toArray();
  }

  /** GPT-2 computes in bfloat16, where Adam turns rounding into whole steps of a few weights. */
  @ParameterizedTest
  @CsvSource({"transformer, 1e-4, 1e-4", "convolutions, 1e-3, 1e-3", "gpt2, 1e-2, 5e-2"})
  void losses_and_weights_agree_with_eager_pytorch(String name, double ofLoss, double ofWeight)
      throws Exception {
    TrainingExport export = Exports.export(name);
    TrainingModel model = train(name, Exports.source(name), 1);
    try (OutputStream out = Files.newOutputStream(folder.resolve(name + ".safetensors"))) {
      export.weights(model).write(out);
    }
    List<Object> arguments = new ArrayList<>(List.of("eager", folder, name));
    for (int step = 0; step < 8; step++) {
      arguments.add(new StepContext(0, step, 0, 0, SEED, () -> false).random().nextLong());
    }
    List<String> eager = Python.run("trained.py", arguments.toArray());

    double[] expected = numbers(eager, "loss");
    assertThat(losses.stream().mapToDouble(Loss::mean).toArray())
        .containsExactly(expected, within(ofLoss));
    assertThat(numbers(eager, "difference")[0]).isLessThan(ofWeight);
    assertThat(numbers(eager, "untrained")[0]).as("control").isGreaterThan(2 * ofWeight);
    assertThat(Math.abs(expected[7] - losses.get(6).mean())).as("control").isGreaterThan(ofLoss);
    if (name.equals("transformer")) {
      assertServed(export, model, numbers(eager, "scores"));
    }
  }

  private void assertServed(TrainingExport export, TrainingModel model, double[] scores)
      throws Exception {
    Tensors example = Exports.batches("transformer").getFirst().getFirst();
    Tensors request = Tensors.of("tokens", example.get("tokens"));
    float[] expected = new float[scores.length];
    for (int i = 0; i < scores.length; i++) {
      expected[i] = (float) scores[i];
    }
    export.writeServingPackage(model, folder.resolve("trained.pt2"));
    Path untrained = Exports.folder().resolve("transformer/serving.pt2");
    try (ExportedModel served = ExportedModel.open(Exports.torch(), folder.resolve("trained.pt2"));
        ExportedModel control = ExportedModel.open(Exports.torch(), untrained)) {
      assertThat(served.answer(request).get("output").floats())
          .containsExactly(expected, within(1e-3f));
      assertThat(control.answer(request).get("output").floats()[0])
          .isNotCloseTo(expected[0], within(1e-3f));
    }
  }

  @Test
  void an_epoch_of_parquet_lists_trains_on_each_row_once_with_several_shards() throws Exception {
    Path table = Files.createDirectory(folder.resolve("table"));
    Python.run("trained.py", "parquet", table, "convolutions");
    TrainingExport export = Exports.export("convolutions");
    ParquetFormat<Tensors> format =
        ParquetFormat.of(
            List.of("pixels", "labels"),
            row -> export.example(row.integers("pixels"), row.integer("labels")));
    FileBatchOptions options = FileBatchOptions.of(export.maxRows(), 2, SEED);
    try (FileBatches<Tensors> batches =
        FileBatches.open(cluster.environment(), DataFolder.of(table), format, options).join()) {
      train("convolutions", batches, 2);
    }
    // The 41 rows are spread over four steps of two shards, so most batches are short.
    assertThat(losses.stream().map(Loss::weight)).containsExactly(11.0, 10.0, 10.0, 10.0);
  }

  @Test
  void an_invalid_label_ends_the_job_with_its_value() throws Exception {
    List<Tensors> batch = List.of(Exports.export("convolutions").example(new byte[108], 4));
    BatchSource<List<Tensors>> source =
        new BatchSource<>() {
          @Override
          public List<Tensors> batch(long epoch, long step, int shard, int shards) {
            return batch;
          }

          @Override
          public long stepsPerEpoch() {
            return 1;
          }
        };
    assertThatThrownBy(() -> train("convolutions", source, 1))
        .hasMessageContaining("the index 4 is outside the labels, which takes 0 to 3");
  }
}
