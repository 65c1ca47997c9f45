package io.quorate.examples.pipeline;

import io.quorate.consensus.cluster.Cluster;
import io.quorate.core.Environment;
import io.quorate.examples.tabular.Row;
import io.quorate.examples.tabular.Scaling;
import io.quorate.examples.tabular.TabularModel;
import io.quorate.models.ModelRegistry;
import io.quorate.replication.data.DataFolder;
import io.quorate.replication.data.FileBatchOptions;
import io.quorate.replication.data.FileBatches;
import io.quorate.replication.training.MasterBuilder;
import io.quorate.replication.training.Optimizer;
import io.quorate.replication.training.ParameterLayout;
import io.quorate.replication.training.TrainingJob;
import io.quorate.replication.training.TrainingMaster;
import io.quorate.replication.training.TrainingModel;
import io.quorate.replication.training.TrainingOptions;
import io.quorate.replication.training.TrainingWorker;
import io.quorate.replication.training.Weights;
import io.quorate.replication.training.WorkerBuilder;
import io.quorate.resilience.serving.Model;
import java.util.List;
import java.util.concurrent.CompletableFuture;

/** Trains, publishes and releases a classifier. Every node runs this after each of its starts. */
final class ClassifierPipeline {
  static final String MODEL = "classifier";
  static final String VERSION = "1";
  private static final int SHARDS = 4;
  private static final int BATCH_SIZE = 64;
  private static final long SEED = 1;

  final ModelRegistry<float[], Integer> models;
  final CompletableFuture<TrainingModel> trained;
  final CompletableFuture<Void> published;
  final CompletableFuture<Void> released;

  ClassifierPipeline(Cluster cluster, DataFolder table, TabularModel network, int epochs) {
    ParameterLayout layout = layoutOf(network);

    models = ModelRegistry.open(cluster, files -> classifier(network, files.weights()));
    trained = train(cluster, job(MODEL), table, network, epochs);
    published = trained.thenCompose(model -> models.publish(MODEL, VERSION, model.weights(layout)));
    released = published.thenCompose(done -> models.releaseOnce(MODEL, VERSION));
  }

  static TrainingOptions job(String name) {
    return TrainingOptions.of(name, "network-1", SHARDS, SEED);
  }

  static CompletableFuture<TrainingModel> train(
      Cluster cluster, TrainingOptions job, DataFolder table, TabularModel network, int epochs) {
    FileBatchOptions batches = FileBatchOptions.of(BATCH_SIZE, SHARDS, SEED);
    return FileBatches.open(cluster.environment(), table, PartitionedTable.FORMAT, batches)
        .thenCompose(rows -> train(cluster, job, rows, network, epochs));
  }

  private static CompletableFuture<TrainingModel> train(
      Cluster cluster,
      TrainingOptions job,
      FileBatches<Row> rows,
      TabularModel network,
      int epochs) {
    Environment node = cluster.environment();
    MasterBuilder master =
        TrainingMaster.builder(node, job, Optimizer.momentum(0.1, 0.9))
            .initial(network.initial(SEED))
            .run(1)
            .epochs(epochs);
    WorkerBuilder<List<Row>> worker =
        TrainingWorker.builder(node, job, network::gradient, rows.preprocessed(new RowScaler()))
            .parameters(network.parameters());
    return TrainingJob.open(cluster, job, master, worker)
        .model()
        .whenComplete((model, failure) -> rows.close());
  }

  static ParameterLayout layoutOf(TabularModel network) {
    return ParameterLayout.of("hidden.weight", network.features(), network.hidden())
        .and("hidden.bias", network.hidden())
        .and("output.weight", network.labels(), network.hidden())
        .and("output.bias", network.labels());
  }

  private static Model<float[], Integer> classifier(TabularModel network, Weights weights) {
    float[] parameters = weights.parameters(layoutOf(network));
    Scaling scaling = RowScaler.scalingOf(weights.preprocessing());
    return rows -> rows.stream().map(row -> network.guess(parameters, scaling.apply(row))).toList();
  }
}
