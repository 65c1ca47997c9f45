package io.quorate.pytorch;

import static io.quorate.core.Blocking.await;

import io.quorate.consensus.cluster.Cluster;
import io.quorate.consensus.cluster.ClusterOptions;
import io.quorate.core.Environment;
import io.quorate.delta.DeltaTable;
import io.quorate.models.ModelRegistry;
import io.quorate.parquet.ParquetFormat;
import io.quorate.pytorch.TorchClassifier.Example;
import io.quorate.replication.data.DataFolder;
import io.quorate.replication.data.FileBatchOptions;
import io.quorate.replication.data.FileBatches;
import io.quorate.replication.training.AdamOptions;
import io.quorate.replication.training.BatchSource;
import io.quorate.replication.training.Optimizer;
import io.quorate.replication.training.TrainingJob;
import io.quorate.replication.training.TrainingMaster;
import io.quorate.replication.training.TrainingOptions;
import io.quorate.replication.training.TrainingWorker;
import io.quorate.replication.training.Weights;
import java.io.IOException;
import java.nio.file.Path;
import java.time.LocalDate;
import java.time.LocalDateTime;
import java.time.ZoneOffset;
import java.util.List;

/** Trains a classifier each night, and serves it. Every node runs this program. */
@SuppressWarnings("ArrayRecordComponent") // Rows are never compared.
public final class Nightly {
  static final List<String> FEATURES = List.of("amount", "age");
  static final int SHARDS = 2;
  static final double MIN_ACCURACY = 0.85;

  final Cluster cluster;
  final Path tables;
  final TorchClassifier classifier;
  final ModelRegistry<double[], float[]> models;

  Nightly(Cluster cluster, Path script, Path tables) {
    this.cluster = cluster;
    this.tables = tables;
    this.classifier = TorchClassifier.load(script, FEATURES);
    this.models = ModelRegistry.open(cluster, files -> classifier.open(files.weights()));
  }

  FileBatches<Example> read(String table) throws IOException {
    ParquetFormat<Example> format =
        ParquetFormat.of(
            List.of("amount", "age", "label"),
            row ->
                new Example(
                    FEATURES.stream().mapToDouble(row::number).toArray(), row.integer("label")));
    DeltaTable newest = DeltaTable.of(DataFolder.of(tables.resolve(table)));
    FileBatchOptions options = FileBatchOptions.of(64, SHARDS, 42);
    return await(FileBatches.open(cluster.environment(), newest, format, options));
  }

  /** Trains the model of one night. Safe to repeat after any restart. */
  Weights train(LocalDate night, int repetition) throws IOException {
    Environment node = cluster.environment();
    TorchModel<List<Example>> network = classifier.network();
    TrainingOptions options = TrainingOptions.of("churn", network.exactName("v1"), SHARDS, 42);
    try (FileBatches<Example> rows = read("training")) {
      BatchSource<List<Example>> scaled = classifier.standardized(rows);
      TrainingJob job =
          TrainingJob.open(
              cluster,
              options,
              TrainingMaster.builder(node, options, Optimizer.adamW(AdamOptions.of(0.01, 0.01)))
                  .initial(network.initial(42))
                  .run(night, repetition)
                  .epochs(5),
              TrainingWorker.builder(node, options, network.gradient(), scaled)
                  .parameters(network.size()));
      return classifier.weights(await(job.model()), await(job.batches(scaled)), SHARDS);
    }
  }

  /** Releases a model if it is good enough on rows that it has not seen. Safe to repeat. */
  void release(Weights weights) throws IOException {
    try (FileBatches<Example> unseen = read("validation")) {
      double accuracy = classifier.accuracy(weights, unseen, SHARDS);
      if (accuracy < MIN_ACCURACY) {
        throw new IllegalStateException("the model's accuracy is only " + accuracy);
      }
    }
    String version = weights.lineage().get("run");
    await(models.publish("churn", version, weights));
    await(models.releaseOnce("churn", version));
  }

  /** Takes this node, all initial members, the script and the folder of the tables. */
  public static void main(String[] args) throws InterruptedException {
    Cluster cluster = Cluster.open(ClusterOptions.of(args[0], args[1]));
    Nightly nightly = new Nightly(cluster, Path.of(args[2]), Path.of(args[3]));
    for (LocalDate done = LocalDate.MIN; ; Thread.sleep(10_000)) {
      // A night begins at 02:00 UTC. Until the next one, a restart opens the same run.
      LocalDate night = LocalDateTime.now(ZoneOffset.UTC).minusHours(2).toLocalDate();
      if (night.isAfter(done)) {
        done = night;
        try {
          nightly.release(nightly.train(night, Integer.getInteger("repeat." + night, 0)));
        } catch (IOException | RuntimeException e) {
          System.err.println("the night of " + night + " has failed: " + e.getMessage());
        }
      }
    }
  }
}
