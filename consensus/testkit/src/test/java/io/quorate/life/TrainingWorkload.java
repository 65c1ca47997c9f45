package io.quorate.life;

import io.quorate.consensus.cluster.Cluster;
import io.quorate.core.Environment;
import io.quorate.core.NodeId;
import io.quorate.replication.training.BatchSource;
import io.quorate.replication.training.GradientFunction;
import io.quorate.replication.training.Loss;
import io.quorate.replication.training.Optimizer;
import io.quorate.replication.training.StepContext;
import io.quorate.replication.training.TrainingJob;
import io.quorate.replication.training.TrainingMaster;
import io.quorate.replication.training.TrainingOptions;
import io.quorate.replication.training.TrainingWorker;
import java.time.Duration;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;

/**
 * An endless job, each step of which subtracts 1 from its only parameter. In every second life, a
 * short job throws in its last step until a node has seen it fail.
 */
final class TrainingWorkload {
  private static final TrainingOptions.Limits LIMITS =
      new TrainingOptions.Limits(Duration.ofMinutes(10), Duration.ofSeconds(2), 5, 3);

  private static final int SHORT_STEPS = 3;

  private final Life life;

  /** The time of the last step; 0 before the first one. */
  private long steppedNanos;

  /** The end of the failing job in the last process of each node. */
  private final Map<NodeId, CompletableFuture<Void>> failingEnds = new TreeMap<>();

  private boolean corrected;
  private boolean lastStepComputed;

  TrainingWorkload(Life life) {
    this.life = life;
  }

  /** Joins the jobs. The process exits if its part in the endless job fails. */
  void open(Cluster cluster) {
    join(cluster, "nightly", 1_000_000, this::compute)
        .whenComplete(
            (done, failure) -> Optional.ofNullable(failure).ifPresent(any -> cluster.close()));
    if (life.seed() / 4 % 2 == 1) {
      failingEnds.put(
          cluster.environment().self(),
          join(cluster, "failing", SHORT_STEPS, this::computeOrThrow)
              .whenComplete((done, failure) -> corrected |= failure != null));
    }
  }

  private static CompletableFuture<Void> join(
      Cluster cluster, String name, long steps, GradientFunction<Long> gradients) {
    TrainingOptions job = TrainingOptions.of(name, "v1", 1, 1).withLimits(LIMITS);
    Environment node = cluster.environment();
    BatchSource<Long> batches = new StepNumberBatches();
    return TrainingJob.open(
            cluster,
            job,
            TrainingMaster.builder(node, job, Optimizer.sgd(1))
                .initial(new float[1])
                .run(0)
                .steps(steps),
            TrainingWorker.builder(node, job, gradients, batches).parameters(1))
        .ended();
  }

  private Loss computeOrThrow(
      float[] parameters, Long step, float[] gradientSum, StepContext context) {
    if (step == SHORT_STEPS - 1 && !corrected) {
      throw new IllegalStateException("the batch is malformed");
    }
    lastStepComputed |= step == SHORT_STEPS - 1;
    return new Loss(1, 1);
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
        .thenAccept(nodes -> {
          CompletableFuture<Void> end = failingEnds.get(cluster.environment().self());
          if (nodes.size() > 1
              && end != null
              && !end.isCompletedExceptionally()
              && !(end.isDone() && lastStepComputed)) {
            throw Check.HONESTY.violated(
                "the failing job " + (end.isDone() ? "has ended normally" : "does not end"));
          }
          if (nodes.size() > 1 && life.simulation().nowNanos() - steppedNanos > 3_000_000_000L) {
            throw Check.WORK.violated(
                "the training job has made no step since " + steppedNanos / 1_000_000_000 + " s");
          }
        });
  }
}
