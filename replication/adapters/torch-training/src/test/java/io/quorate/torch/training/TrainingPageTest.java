package io.quorate.torch.training;

import static io.quorate.core.Blocking.await;
import static org.assertj.core.api.Assertions.assertThat;

import io.quorate.consensus.cluster.Cluster;
import io.quorate.core.Environment;
import io.quorate.models.ModelRegistry;
import io.quorate.parquet.ParquetFormat;
import io.quorate.python.Python;
import io.quorate.replication.data.DataFolder;
import io.quorate.replication.data.FileBatchOptions;
import io.quorate.replication.data.FileBatches;
import io.quorate.replication.training.AdamOptions;
import io.quorate.replication.training.Optimizer;
import io.quorate.replication.training.TrainingJob;
import io.quorate.replication.training.TrainingMaster;
import io.quorate.replication.training.TrainingModel;
import io.quorate.replication.training.TrainingOptions;
import io.quorate.replication.training.TrainingWorker;
import io.quorate.replication.training.Weights;
import io.quorate.resilience.Deadline;
import io.quorate.resilience.serving.Tensor;
import io.quorate.resilience.serving.Tensors;
import io.quorate.torch.ExportedModel;
import io.quorate.torch.Torch;
import java.io.OutputStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** The Java code of {@code torch-training.md}. */
class TrainingPageTest {
  @TempDir Path folder;

  @Test
  void the_samples_train_on_parquet_and_serve_and_save_the_weights() throws Exception {
    Path exportFolder = Exports.folder().resolve("transformer");
    Path python = Python.environment();
    Path table = Files.createDirectory(folder.resolve("table"));
    Python.run("trained.py", "parquet", table, "transformer");
    int shards = 2;
    try (Cluster cluster = Cluster.local(folder.resolve("cluster"), 1, "a").getFirst()) {
      Torch torch = Torch.load(python);
      TrainingExport export = TrainingExport.read(exportFolder);
      ParquetFormat<Tensors> format =
          ParquetFormat.of(
              List.of("tokens", "labels"),
              row -> export.example(row.integers("tokens"), row.integers("labels")));
      Environment node = cluster.environment();
      TrainingOptions options = TrainingOptions.of("writer", "transformer-1", shards, 42);
      FileBatchOptions sizes = FileBatchOptions.of(export.maxRows(), shards, 42);
      Optimizer optimizer = Optimizer.adamW(AdamOptions.of(0.01, 0.1)).clipped(1);
      TrainingModel trained;
      try (FileBatches<Tensors> batches =
              await(FileBatches.open(node, DataFolder.of(table), format, sizes));
          TorchReplica replica = TorchReplica.open(torch, export)) {
        TrainingJob job =
            TrainingJob.open(
                cluster,
                options,
                TrainingMaster.builder(node, options, optimizer).run(1).epochs(3),
                TrainingWorker.builder(node, options, replica, batches));
        await(job.ended());
        trained = await(job.model());
      }

      ModelRegistry<Tensors, Tensors> models =
          ModelRegistry.open(cluster, files -> ExportedModel.open(torch, files.path()));
      export.writeServingPackage(trained, folder.resolve("model.pt2"));
      await(models.publish("writer", "1", folder.resolve("model.pt2")));
      await(models.release("writer", "1"));

      Tensors request = Tensors.of("tokens", Tensor.of(new long[8], 1, 8));
      Deadline deadline = Deadline.after(Duration.ofMinutes(1));
      Tensor scores = await(models.predict("writer", "ada", request, deadline)).get("output");

      try (OutputStream out = Files.newOutputStream(folder.resolve("model.safetensors"))) {
        export.weights(trained).write(out);
      }

      assertThat(trained.step()).isEqualTo(12);
      assertThat(scores.shape()).containsExactly(1, 8, 31);
      Weights saved = Weights.read(folder.resolve("model.safetensors"));
      assertThat(saved.parameters(export.layout())).isEqualTo(trained.parameters());
      assertThat(saved.tensor("head.weight")).isEqualTo(saved.tensor("words.weight"));
      assertThat(export.layout().find("unused.weight")).isEmpty();
      assertThat(saved.contains("unused.weight")).isTrue();
    }
  }
}
