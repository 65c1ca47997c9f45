package io.quorate.compatibility;

import io.quorate.consensus.cluster.Cluster;
import io.quorate.replication.training.BatchSource;
import io.quorate.replication.training.GradientFunction;
import io.quorate.replication.training.Loss;
import io.quorate.replication.training.Optimizer;
import io.quorate.replication.training.StepContext;
import io.quorate.replication.training.StepStats;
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

/**
 * A half-done run whose workers keep replicas of the model, and add their gradients among
 * themselves. It must end with the bits of a run that the new code takes without an interruption.
 */
final class ClusterReplicas {
  private static final int STEPS = 40;
  private static final int HALF = STEPS / 2;
  private static final int SHARDS = 4;

  /** The smallest model for which workers keep replicas. */
  private static final int PARAMETERS = 1 << 18;

  private ClusterReplicas() {}

  static void write(List<Cluster> nodes) throws InterruptedException {
    Run half = new Run(nodes, "replicated", HALF + 2);
    Components.await(() -> half.saved.get() >= HALF, "the run with replicas saves no checkpoint");
    Components.require(half.hasExchanged, "the workers have not added their gradients");
  }

  static void check(List<Cluster> nodes) throws InterruptedException {
    Run half = new Run(nodes, "replicated", STEPS);
    Components.await(() -> half.first.get() < STEPS, "the run with replicas takes no step");
    long first = half.first.get();
    Components.require(first >= HALF - 5, "the run with replicas has resumed at step " + first);
    float[] resumed = half.result();
    Components.require(
        Arrays.equals(resumed, new Run(nodes, "replicated-anew", STEPS).result()),
        "the resumed model of the replicas differs");
  }

  /** A job on all nodes. A batch is the number of its step and shard. */
  private static final class Run
      implements GradientFunction<Long>, BatchSource<Long>, TrainingListener {
    private final long pauseAtStep;
    private final List<TrainingJob> jobs = new ArrayList<>();
    private final AtomicLong saved = new AtomicLong();

    /** The lowest step that this process has computed. */
    private final AtomicLong first = new AtomicLong(STEPS);

    /** True once the master has received the sum of a step instead of each shard's gradient. */
    private volatile boolean hasExchanged;

    Run(List<Cluster> nodes, String name, long pauseAtStep) {
      this.pauseAtStep = pauseAtStep;
      TrainingOptions options =
          TrainingOptions.of(name, "waves", SHARDS, 7)
              .withLimits(
                  new TrainingOptions.Limits(Duration.ofMinutes(10), Duration.ofSeconds(10), 5, 8));
      for (Cluster node : nodes) {
        jobs.add(
            TrainingJob.open(
                node,
                options,
                TrainingMaster.builder(node.environment(), options, Optimizer.momentum(0.05, 0.9))
                    .run(0)
                    .initial(new float[PARAMETERS])
                    .steps(STEPS)
                    .listener(this),
                TrainingWorker.builder(node.environment(), options, this, this)
                    .parameters(PARAMETERS)));
      }
    }

    float[] result() {
      return Services.await(jobs.getFirst().model()).parameters();
    }

    @Override
    public void onStep(StepStats stats) {
      if (stats.bytesUp() < 2L * Float.BYTES * PARAMETERS) {
        hasExchanged = true;
      }
    }

    @Override
    public void onCheckpoint(long step) {
      saved.accumulateAndGet(step, Math::max);
    }

    @Override
    public Long batch(long epoch, long step, int shard, int shards) {
      return (epoch * STEPS + step) * SHARDS + shard;
    }

    @Override
    public long stepsPerEpoch() {
      return STEPS;
    }

    @Override
    public Loss compute(float[] parameters, Long batch, float[] sum, StepContext context) {
      long step = batch / SHARDS;
      first.accumulateAndGet(step, Math::min);
      while (step >= pauseAtStep && !context.cancelled().getAsBoolean()) {
        LockSupport.parkNanos(5_000_000);
      }
      for (int i = 0; i < sum.length; i++) {
        sum[i] += parameters[i] - (i * 31 + batch * 17) % 101;
      }
      return new Loss(1, 1);
    }
  }
}
