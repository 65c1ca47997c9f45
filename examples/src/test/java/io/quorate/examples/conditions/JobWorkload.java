package io.quorate.examples.conditions;

import io.quorate.core.Environment;
import io.quorate.replication.checkpoint.CheckpointStore;
import io.quorate.replication.training.BatchSource;
import io.quorate.replication.training.Loss;
import io.quorate.replication.training.Optimizer;
import io.quorate.replication.training.StepStats;
import io.quorate.replication.training.TrainingListener;
import io.quorate.replication.training.TrainingMaster;
import io.quorate.replication.training.TrainingOptions;
import io.quorate.replication.training.TrainingReport;
import java.time.Duration;
import java.util.concurrent.CompletableFuture;

/**
 * A training job with its master on the last member and a worker on each other member. Each
 * operation waits for the next step. Every gradient is 1, so a parameter counts the steps.
 */
abstract class JobWorkload extends Workload {
  static final TrainingOptions JOB = TrainingOptions.of("job", "v1", 2, 1);
  static final Duration COMPUTING = Duration.ofSeconds(1);

  /** The batch of a step is the number of the step. */
  static final BatchSource<Long> BATCHES =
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

  private TrainingMaster master;
  private long completedSteps;
  private long savedStep;

  JobWorkload(Cluster cluster) {
    super(cluster);
  }

  /** Opens the master in the process of the last member. */
  final void openMaster(Environment node, long term, CheckpointStore checkpoints) {
    master =
        TrainingMaster.builder(node, JOB, Optimizer.sgd(1))
            .term(term)
            .initial(new float[1])
            .checkpoints(checkpoints)
            .listener(new Progress())
            .open();
  }

  /** Checks the parameter that a worker has received, and adds the gradient of one shard. */
  final Loss compute(float[] parameters, long step, float[] gradientSum) {
    cluster.requireSafe(
        Math.round(parameters[0]) == -step, "step " + step + " begins with " + parameters[0]);
    cluster.sim().takeTime(COMPUTING);
    gradientSum[0] += 1;
    return new Loss(1, 1);
  }

  @Override
  CompletableFuture<?> operate(int number) {
    if (master.report().isCompletedExceptionally()) {
      return master.report();
    }
    long before = completedSteps;
    return cluster.when("step", () -> completedSteps > before, Duration.ofSeconds(30));
  }

  @Override
  void verify() {
    TrainingReport report = cluster.await(master.finish());
    float parameter = report.parameters()[0];
    cluster.requireSafe(
        Math.round(parameter) == -report.steps(), report.steps() + " steps yield " + parameter);
    cluster.requireSafe(report.saveFailure().isEmpty(), "last save: " + report.saveFailure());
  }

  /** Only a checkpoint, once in a hundred steps, writes to a disk. */
  @Override
  boolean writesToDisk() {
    return false;
  }

  private final class Progress implements TrainingListener {
    @Override
    public void onStart(TrainingMaster started, long step) {
      cluster.requireSafe(step >= savedStep, "resumed at " + step + " after saving " + savedStep);
    }

    @Override
    public void onStep(StepStats stats) {
      completedSteps++;
    }

    @Override
    public void onCheckpoint(long step) {
      savedStep = step;
    }
  }
}
