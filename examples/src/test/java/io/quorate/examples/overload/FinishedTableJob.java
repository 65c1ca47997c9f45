package io.quorate.examples.overload;

import io.quorate.consensus.cluster.Cluster;
import io.quorate.core.Environment;
import io.quorate.core.sim.Simulation;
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
import java.util.OptionalInt;
import java.util.function.Supplier;
import java.util.stream.IntStream;

/** Leaves 8 MB of rows in the cuts of a finished job. */
final class FinishedTableJob {
  private static final Duration LIMIT = Duration.ofMinutes(10);
  private static final int STEPS = 8;
  private static final int KEYS_PER_STEP = 1_000;
  private static final ParameterTable ITEMS = ParameterTable.of("items", 256);
  private static final ParameterOptions TABLES = ParameterOptions.of(ITEMS).withSlots(16);
  private static final TrainingOptions OPTIONS = TrainingOptions.of("ranker", "v1", 1, 1);

  private static final BatchSource<Long> BATCHES =
      new BatchSource<>() {
        @Override
        public Long batch(long epoch, long step, int shard, int shards) {
          return step;
        }

        @Override
        public long stepsPerEpoch() {
          return 1_000_000;
        }
      };

  private static final RowGradientFunction<Long> ROWS =
      new RowGradientFunction<>() {
        @Override
        public void keys(Long step, RowKeys keys) {
          for (int use = 0; use < KEYS_PER_STEP; use++) {
            keys.add(ITEMS, step * KEYS_PER_STEP + use);
          }
        }

        @Override
        public Loss compute(
            float[] parameters, Long step, Rows rows, float[] sum, StepContext context) {
          for (int use = 0; use < KEYS_PER_STEP; use++) {
            rows.gradientSums(ITEMS)[rows.offset(ITEMS, use)] += 1;
          }
          return new Loss(1, 1);
        }
      };

  private FinishedTableJob() {}

  /** Trains on all {@code clusters}, and then reopens the tables of their leader. */
  static void run(Simulation sim, List<Cluster> clusters) {
    List<ParameterStore> tables = new ArrayList<>();
    List<TrainingJob> jobs = new ArrayList<>();
    for (Cluster cluster : clusters) {
      Environment environment = cluster.environment();
      CheckpointStore checkpoints = CheckpointStore.open(cluster, "ranker");
      ParameterStore store = ParameterStore.open(cluster, OPTIONS, TABLES);
      tables.add(store);
      jobs.add(
          TrainingJob.open(
              cluster,
              OPTIONS,
              TrainingMaster.builder(environment, OPTIONS, Optimizer.sgd(1))
                  .initial(new float[1])
                  .run(0)
                  .steps(STEPS),
              TrainingWorker.staged(environment, OPTIONS, store.gradients(ROWS), BATCHES)
                  .parameters(1),
              term -> store.lead(term, checkpoints)));
    }
    Supplier<OptionalInt> master =
        () ->
            IntStream.range(0, jobs.size())
                .filter(index -> jobs.get(index).master().isPresent())
                .findFirst();
    sim.runUntil(() -> master.get().isPresent(), LIMIT);
    int leader = master.get().orElseThrow();
    jobs.forEach(job -> sim.await(job.report(), LIMIT));
    tables.get(leader).close();
    sim.run(Duration.ofSeconds(1));
    ParameterStore.open(clusters.get(leader), OPTIONS, TABLES);
    sim.run(Duration.ofSeconds(10));
  }

  /** Opens the stores of the job on a new node. */
  static void join(Cluster cluster) {
    CheckpointStore.open(cluster, "ranker");
    ParameterStore.open(cluster, OPTIONS, TABLES);
  }
}
