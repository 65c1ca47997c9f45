package io.quorate.pytorch;

import ai.djl.ndarray.types.Shape;
import io.quorate.consensus.cluster.Cluster;
import io.quorate.consensus.cluster.ClusterOptions;
import io.quorate.core.Environment;
import io.quorate.delta.DeltaTable;
import io.quorate.models.ModelRegistry;
import io.quorate.parquet.ParquetFormat;
import io.quorate.replication.data.DataFolder;
import io.quorate.replication.data.FileBatchOptions;
import io.quorate.replication.data.FileBatches;
import io.quorate.replication.training.BatchSource;
import io.quorate.replication.training.Optimizer;
import io.quorate.replication.training.Preprocessing;
import io.quorate.replication.training.TrainingJob;
import io.quorate.replication.training.TrainingMaster;
import io.quorate.replication.training.TrainingModel;
import io.quorate.replication.training.TrainingOptions;
import io.quorate.replication.training.TrainingWorker;
import io.quorate.replication.training.Weights;
import io.quorate.resilience.serving.Model;
import io.quorate.resilience.serving.Tensor;
import java.io.IOException;
import java.nio.file.Path;
import java.time.LocalDate;
import java.time.LocalDateTime;
import java.time.ZoneOffset;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.concurrent.CompletionException;
import java.util.function.Function;
import java.util.stream.LongStream;

/** Trains a classifier each night, and serves it. Every node runs this program. */
@SuppressWarnings("ArrayRecordComponent") // Rows are never compared.
public final class Nightly {
  static final List<String> FEATURES = List.of("amount", "age");
  static final int SHARDS = 2;

  record Row(double[] features, long label) {}

  record Batch(float[][] features, long[] labels) {}

  /** Standardizes each feature. Its fitted values are texts, such as "amount.mean". */
  static final class Scaler implements Preprocessing<List<Row>, Batch> {
    @Override
    public Map<String, String> fit(Iterable<List<Row>> epoch) {
      double[] sums = new double[FEATURES.size()];
      double[] squares = new double[FEATURES.size()];
      long count = 0;
      for (List<Row> rows : epoch) {
        for (Row row : rows) {
          count++;
          for (int i = 0; i < sums.length; i++) {
            sums[i] += row.features()[i];
            squares[i] += row.features()[i] * row.features()[i];
          }
        }
      }
      Map<String, String> fitted = new TreeMap<>();
      for (int i = 0; i < sums.length; i++) {
        double mean = sums[i] / count;
        double deviation = Math.sqrt(Math.max(1e-12, squares[i] / count - mean * mean));
        fitted.put(FEATURES.get(i) + ".mean", Double.toString(mean));
        fitted.put(FEATURES.get(i) + ".deviation", Double.toString(deviation));
      }
      return fitted;
    }

    @Override
    public Function<List<Row>, Batch> transform(Map<String, String> fitted) {
      Function<double[], float[]> scale = scale(fitted);
      return rows ->
          new Batch(
              rows.stream().map(Row::features).map(scale).toArray(float[][]::new),
              rows.stream().mapToLong(Row::label).toArray());
    }

    static Function<double[], float[]> scale(Map<String, String> fitted) {
      double[] means = column(fitted, ".mean");
      double[] deviations = column(fitted, ".deviation");
      return features -> {
        float[] scaled = new float[means.length];
        for (int i = 0; i < scaled.length; i++) {
          scaled[i] = (float) ((features[i] - means[i]) / deviations[i]);
        }
        return scaled;
      };
    }

    static double[] column(Map<String, String> fitted, String suffix) {
      return FEATURES.stream()
          .mapToDouble(name -> Double.parseDouble(fitted.get(name + suffix)))
          .toArray();
    }
  }

  final Cluster cluster;
  final Path table;
  final TorchModel<Batch> network;
  final ModelRegistry<double[], float[]> models;

  Nightly(Cluster cluster, Path script, Path table) {
    this.cluster = cluster;
    this.table = table;
    this.network =
        TorchModel.load(
            script,
            new Shape(64, FEATURES.size()),
            (net, batch, arrays) ->
                TorchLoss.crossEntropy(
                    net.apply(arrays.create(batch.features())), arrays.create(batch.labels())));
    this.models = ModelRegistry.open(cluster, files -> load(files.weights()));
  }

  /** The weights contain the statistics of batch normalisation, and the scaler. */
  Model<double[], float[]> load(Weights weights) {
    Function<double[], float[]> scale = Scaler.scale(weights.preprocessing());
    Model<Tensor, Tensor> trained = network.open(weights);
    return new Model<>() {
      @Override
      public List<float[]> predict(List<double[]> inputs) {
        List<Tensor> rows = inputs.stream().map(scale).map(Tensor::row).toList();
        return trained.predict(rows).stream().map(Tensor::floats).toList();
      }

      @Override
      public void close() {
        trained.close();
      }
    };
  }

  /** Trains, publishes and releases the model of one night. Safe to repeat after any restart. */
  Weights train(LocalDate night, int repetition) throws IOException {
    Environment node = cluster.environment();
    TrainingOptions options = TrainingOptions.of("churn", network.exactName("v1"), SHARDS, 42);
    ParquetFormat<Row> format =
        ParquetFormat.of(
            List.of("amount", "age", "label"),
            row ->
                new Row(
                    FEATURES.stream().mapToDouble(row::number).toArray(), row.integer("label")));
    DeltaTable newest = DeltaTable.of(DataFolder.of(table));
    try (FileBatches<Row> rows =
        FileBatches.open(node, newest, format, FileBatchOptions.of(64, SHARDS, 42)).join()) {
      BatchSource<Batch> scaled = rows.preprocessed(new Scaler());
      TrainingJob job =
          TrainingJob.open(
              cluster,
              options,
              TrainingMaster.builder(node, options, Optimizer.adam(0.01))
                  .initial(network.initial(42))
                  .run(night, repetition)
                  .epochs(5),
              TrainingWorker.builder(node, options, network.gradient(), scaled)
                  .parameters(network.size()));
      TrainingModel trained = job.model().join();

      BatchSource<Batch> ofRun = job.batches(scaled).join();
      List<Batch> calibration =
          LongStream.range(0, Math.min(8, ofRun.stepsPerEpoch()))
              .mapToObj(step -> ofRun.batch(0, step, 0, SHARDS))
              .toList();
      Weights weights = network.weights(trained, calibration);
      String version = weights.lineage().get("run");
      models.publish("churn", version, weights).join();
      models.releaseOnce("churn", version).join();
      return weights;
    }
  }

  /** Takes this node, all initial members, the script and the table. */
  public static void main(String[] args) throws InterruptedException {
    Cluster cluster = Cluster.open(ClusterOptions.of(args[0], args[1]));
    Nightly nightly = new Nightly(cluster, Path.of(args[2]), Path.of(args[3]));
    for (LocalDate done = LocalDate.MIN; ; Thread.sleep(10_000)) {
      // A night begins at 02:00 UTC. Until the next one, a restart opens the same run.
      LocalDate night = LocalDateTime.now(ZoneOffset.UTC).minusHours(2).toLocalDate();
      if (night.isAfter(done)) {
        done = night;
        try {
          nightly.train(night, Integer.getInteger("repeat." + night, 0));
        } catch (IOException | CompletionException e) {
          System.err.println("the night of " + night + " has failed: " + e.getMessage());
        }
      }
    }
  }
}
