package io.quorate.cli;

import io.quorate.consensus.cluster.Cluster;
import io.quorate.core.Environment;
import io.quorate.replication.checkpoint.CheckpointStore;
import io.quorate.replication.parameters.ParameterOptions;
import io.quorate.replication.parameters.ParameterStore;
import io.quorate.replication.parameters.ParameterTable;
import io.quorate.replication.parameters.RowGradientFunction;
import io.quorate.replication.parameters.RowKeys;
import io.quorate.replication.parameters.Rows;
import io.quorate.replication.training.BatchSource;
import io.quorate.replication.training.Loss;
import io.quorate.replication.training.Optimizer;
import io.quorate.replication.training.StepContext;
import io.quorate.replication.training.TrainingJob;
import io.quorate.replication.training.TrainingMaster;
import io.quorate.replication.training.TrainingOptions;
import io.quorate.replication.training.TrainingWorker;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.LongStream;

/** A training job with one embedding table, on the nodes of a simulated cluster. */
final class RankerJob {
  static final int STEPS = 20;
  private static final ParameterTable ITEMS = ParameterTable.of("items", 1);
  private static final TrainingOptions OPTIONS =
      TrainingOptions.of("ranker", "v1", 2, 1)
          .withLimits(
              new TrainingOptions.Limits(Duration.ofMinutes(2), Duration.ofSeconds(2), 10, 3));

  private final List<Node> nodes = new ArrayList<>();

  private record Node(Cluster cluster, ParameterStore tables, CheckpointStore checkpoints) {}

  /** Each step changes the row with its number. */
  private static final class Model implements BatchSource<Long>, RowGradientFunction<Long> {
    @Override
    public Long batch(long epoch, long step, int shard, int shards) {
      return step;
    }

    @Override
    public long stepsPerEpoch() {
      return STEPS;
    }

    @Override
    public void keys(Long step, RowKeys keys) {
      keys.add(ITEMS, step);
    }

    @Override
    public Loss compute(
        float[] parameters, Long step, Rows rows, float[] sum, StepContext context) {
      rows.gradientSums(ITEMS)[rows.offset(ITEMS, 0)] += 10 + step;
      return new Loss(1, 1);
    }
  }

  void open(Cluster cluster) {
    nodes.add(
        new Node(
            cluster,
            ParameterStore.open(cluster, OPTIONS, ParameterOptions.of(ITEMS).withSlots(16)),
            CheckpointStore.open(cluster, "ranker")));
  }

  /** Trains on all opened nodes, until the job has finished. */
  void train(Simulated cluster) {
    nodes.stream().map(RankerJob::train).toList().forEach(job -> cluster.await(job.report()));
  }

  /** Discards the opened nodes, after they have stopped. */
  void clear() {
    nodes.clear();
  }

  private static TrainingJob train(Node node) {
    Environment environment = node.cluster.environment();
    return TrainingJob.open(
        node.cluster,
        OPTIONS,
        TrainingMaster.builder(environment, OPTIONS, Optimizer.sgd(1))
            .initial(new float[1])
            .run(0)
            .steps(STEPS),
        TrainingWorker.staged(environment, OPTIONS, node.tables.gradients(new Model()), new Model())
            .parameters(1),
        term -> node.tables.lead(term, node.checkpoints));
  }

  float[] served(Simulated cluster) {
    Node node = nodes.get(0);
    cluster.await(node.tables.serve(0, node.checkpoints));
    return cluster
        .await(
            node.tables.lookup(ITEMS, LongStream.range(0, STEPS).toArray(), Duration.ofSeconds(20)))
        .values();
  }
}
