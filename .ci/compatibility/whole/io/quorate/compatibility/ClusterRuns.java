package io.quorate.compatibility;

import io.quorate.consensus.cluster.Cluster;
import io.quorate.replication.checkpoint.CheckpointStore;
import io.quorate.replication.parameters.Lookup;
import io.quorate.replication.parameters.ParameterOptions;
import io.quorate.replication.parameters.ParameterStore;
import io.quorate.replication.parameters.ParameterTable;
import io.quorate.replication.parameters.RowGradientFunction;
import io.quorate.replication.parameters.RowKeys;
import io.quorate.replication.parameters.RowOptimizer;
import io.quorate.replication.parameters.Rows;
import io.quorate.replication.training.BatchSource;
import io.quorate.replication.training.Loss;
import io.quorate.replication.training.Optimizer;
import io.quorate.replication.training.StepContext;
import io.quorate.replication.training.TrainingJob;
import io.quorate.replication.training.TrainingListener;
import io.quorate.replication.training.TrainingMaster;
import io.quorate.replication.training.TrainingOptions;
import io.quorate.replication.training.TrainingWorker;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.locks.LockSupport;
import java.util.stream.LongStream;

/**
 * A finished and a half-done training run, each with momentum and an embedding table. Both must end
 * with the bits of a run that the new code takes without an interruption.
 */
final class ClusterRuns {
  private static final int STEPS = 40;
  private static final int HALF = STEPS / 2;
  private static final int PARAMETERS = 8;
  private static final int KEYS = 7;
  private static final ParameterTable USES =
      ParameterTable.of("uses", 1).withOptimizer(RowOptimizer.sgd(1)).withInitialScale(0);

  private final List<Cluster> nodes;

  ClusterRuns(List<Cluster> nodes) {
    this.nodes = nodes;
  }

  void write() throws InterruptedException {
    new Run("finished", STEPS).result();
    Run half = new Run("half-done", HALF + 2);
    Components.await(() -> half.saved.get() >= HALF, "the run saves no checkpoint");
  }

  void check() throws InterruptedException {
    Run finished = new Run("finished", STEPS);
    Run half = new Run("half-done", STEPS);
    float[] expected = new Run("undisturbed", STEPS).result();
    Components.require(Arrays.equals(finished.result(), expected), "the finished model differs");
    Components.require(finished.first.get() == STEPS, "the finished run has taken steps again");
    Components.require(Arrays.equals(half.result(), expected), "the resumed model differs");
    long first = half.first.get();
    Components.require(
        first >= HALF - 5 && first < STEPS, "the half-done run has resumed at step " + first);
    finished.checkRows();
    half.checkRows();
  }

  /** A job on all nodes. A batch is the number of its step. */
  private final class Run
      implements RowGradientFunction<Long>, BatchSource<Long>, TrainingListener {
    private final long pauseAtStep;
    private final List<TrainingJob> jobs = new ArrayList<>();
    private final List<ParameterStore> tables = new ArrayList<>();
    private final AtomicLong saved = new AtomicLong();

    /** The lowest step that this process has computed. */
    private final AtomicLong first = new AtomicLong(STEPS);

    Run(String name, long pauseAtStep) {
      this.pauseAtStep = pauseAtStep;
      TrainingOptions options =
          TrainingOptions.of(name, "waves", 1, 7)
              .withLimits(
                  new TrainingOptions.Limits(Duration.ofMinutes(10), Duration.ofSeconds(10), 5, 8));
      for (Cluster node : nodes) {
        CheckpointStore checkpoints = CheckpointStore.open(node, name);
        ParameterStore table =
            ParameterStore.open(node, options, ParameterOptions.of(USES).withSlots(4));
        tables.add(table);
        jobs.add(
            TrainingJob.open(
                node,
                options,
                TrainingMaster.builder(node.environment(), options, Optimizer.momentum(0.05, 0.9))
                    .initial(new float[PARAMETERS])
                    .run(0)
                    .steps(STEPS)
                    .listener(this),
                TrainingWorker.staged(node.environment(), options, table.gradients(this), this)
                    .parameters(PARAMETERS),
                term -> table.lead(term, checkpoints)));
      }
    }

    float[] result() {
      List<float[]> all =
          jobs.stream().map(job -> Services.await(job.model()).parameters()).toList();
      Components.require(
          all.stream().allMatch(each -> Arrays.equals(each, all.get(0))), "the nodes disagree");
      return all.get(0);
    }

    void checkRows() throws InterruptedException {
      long[] keys = LongStream.range(0, KEYS).toArray();
      Components.retry(
          () -> tables.get(1).lookup(USES, keys, Services.PATIENCE).thenAccept(this::checkRows));
    }

    private void checkRows(Lookup rows) {
      for (int key = 0; key < KEYS; key++) {
        int uses = (STEPS + KEYS - 1 - key) / KEYS;
        float found = rows.values()[key];
        Components.require(found == uses, "row " + key + " is " + found + " instead of " + uses);
      }
    }

    @Override
    public void onCheckpoint(long step) {
      saved.accumulateAndGet(step, Math::max);
    }

    @Override
    public Long batch(long epoch, long step, int shard, int shards) {
      return epoch * STEPS + step;
    }

    @Override
    public long stepsPerEpoch() {
      return STEPS;
    }

    @Override
    public void keys(Long step, RowKeys keys) {
      keys.add(USES, step % KEYS);
    }

    @Override
    public Loss compute(
        float[] parameters, Long step, Rows rows, float[] sum, StepContext context) {
      first.accumulateAndGet(step, Math::min);
      while (step >= pauseAtStep && !context.cancelled().getAsBoolean()) {
        LockSupport.parkNanos(5_000_000);
      }
      for (int i = 0; i < sum.length; i++) {
        sum[i] += parameters[i] - (i * 31 + step * 17) % 101;
      }
      rows.gradientSums(USES)[rows.offset(USES, 0)] -= 1;
      return new Loss(1, 1);
    }
  }
}
