package io.quorate.life;

import io.quorate.consensus.cluster.Cluster;
import io.quorate.core.Environment;
import io.quorate.replication.training.BatchSource;
import io.quorate.replication.training.Loss;
import io.quorate.replication.training.Optimizer;
import io.quorate.replication.training.StepContext;
import io.quorate.replication.training.TrainingJob;
import io.quorate.replication.training.TrainingMaster;
import io.quorate.replication.training.TrainingOptions;
import io.quorate.replication.training.TrainingWorker;
import java.time.Duration;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;

/** An endless job, each step of which subtracts 1 from its only parameter. */
final class TrainingWorkload {
  private static final TrainingOptions JOB =
      TrainingOptions.of("nightly", "v1", 1, 1)
          .withLimits(
              new TrainingOptions.Limits(Duration.ofMinutes(10), Duration.ofSeconds(2), 5, 3));

  private final Life life;

  /** The time of the last step; 0 before the first one. */
  private long steppedNanos;

  TrainingWorkload(Life life) {
    this.life = life;
  }

  /** Joins the job. The process exits if its part fails. */
  void open(Cluster cluster) {
    Environment node = cluster.environment();
    BatchSource<Long> batches =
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
    TrainingJob.open(
            cluster,
            JOB,
            TrainingMaster.builder(node, JOB, Optimizer.sgd(1))
                .initial(new float[1])
                .steps(1_000_000),
            TrainingWorker.builder(node, JOB, this::compute, batches).parameters(1))
        .ended()
        .whenComplete(
            (done, failure) -> Optional.ofNullable(failure).ifPresent(any -> cluster.close()));
  }

  private Loss compute(float[] parameters, Long step, float[] gradientSum, StepContext context) {
    if (parameters[0] != -step) {
      life.fail(Check.DATA, "step " + step + " of the job has the parameter " + parameters[0]);
    }
    life.simulation().takeTime(Duration.ofSeconds(1));
    steppedNanos = life.simulation().nowNanos();
    gradientSum[0] += 1;
    return new Loss(1, 1);
  }

  /** A job needs a master and a worker. */
  CompletableFuture<?> check(Cluster cluster) {
    return cluster
        .listedNodes()
        .thenAccept(
            nodes -> {
              if (nodes.size() > 1
                  && life.simulation().nowNanos() - steppedNanos > 3_000_000_000L) {
                throw Check.WORK.violated(
                    "the training job has made no step since "
                        + steppedNanos / 1_000_000_000
                        + " s");
              }
            });
  }
}
