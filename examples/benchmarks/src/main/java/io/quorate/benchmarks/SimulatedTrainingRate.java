package io.quorate.benchmarks;

import io.quorate.core.Environment;
import io.quorate.core.NodeId;
import io.quorate.core.sim.SimNode;
import io.quorate.core.sim.Simulation;
import io.quorate.core.sim.SimulationOptions;
import io.quorate.replication.training.BatchSource;
import io.quorate.replication.training.GradientFunction;
import io.quorate.replication.training.Loss;
import io.quorate.replication.training.Optimizer;
import io.quorate.replication.training.StepStats;
import io.quorate.replication.training.TrainingListener;
import io.quorate.replication.training.TrainingMaster;
import io.quorate.replication.training.TrainingOptions;
import io.quorate.replication.training.TrainingWorker;
import java.time.Duration;
import java.util.Arrays;

/** Measures a simulated job whose steps have one shard for each worker. */
final class SimulatedTrainingRate {
  private static final NodeId MASTER = NodeId.of("master");
  private static final int PARAMETERS = 1_000_000;
  private static final int EXAMPLES_PER_SHARD = 256;
  private static final Duration SHARD_TIME = Duration.ofMillis(500);
  private static final long BITS_PER_SECOND = 1_000_000_000;
  private static final int WARM_UP_STEPS = 5;
  private static final int MEASURED_STEPS = 15;

  /** A batch is just its number of examples. */
  private static final class BatchSizes implements BatchSource<Integer> {
    @Override
    public Integer batch(long epoch, long step, int shard, int shards) {
      return EXAMPLES_PER_SHARD;
    }

    @Override
    public long stepsPerEpoch() {
      return WARM_UP_STEPS + MEASURED_STEPS;
    }
  }

  private static final class StepTimer implements TrainingListener {
    int steps;
    long measuredNanos;

    @Override
    public void onStep(StepStats step) {
      if (++steps > WARM_UP_STEPS) {
        measuredNanos += step.durationNanos();
      }
    }
  }

  private SimulatedTrainingRate() {}

  /** Returns the examples a second of all workers together. */
  static double of(int workers) {
    try (Simulation sim =
        Simulation.of(
            SimulationOptions.seeded(1).withBuggify(false).withMaxEvents(Long.MAX_VALUE))) {
      sim.network().bandwidth(BITS_PER_SECOND);
      TrainingOptions job = TrainingOptions.of("scaling", "dense", workers, 1);
      for (int worker = 0; worker < workers; worker++) {
        startWorker(sim, job, NodeId.of("worker-" + worker));
      }
      StepTimer timer = new StepTimer();
      TrainingMaster master =
          TrainingMaster.builder(sim.environment(MASTER), job, Optimizer.sgd(0.1))
              .initial(new float[PARAMETERS])
              .steps(WARM_UP_STEPS + MEASURED_STEPS)
              .listener(timer)
              .open();
      sim.await(master.report(), Duration.ofMinutes(10));
      return 1e9
          * (timer.steps - WARM_UP_STEPS)
          * workers
          * EXAMPLES_PER_SHARD
          / timer.measuredNanos;
    }
  }

  private static void startWorker(Simulation sim, TrainingOptions job, NodeId id) {
    GradientFunction<Integer> gradient =
        (parameters, examples, sum, context) -> {
          sim.takeTime(SHARD_TIME);
          Arrays.fill(sum, 1);
          return new Loss(1, examples);
        };
    Environment node = sim.environment(id);
    node.transport().setPeer(MASTER, SimNode.addressOf(MASTER));
    TrainingWorker.builder(node, job, gradient, new BatchSizes())
        .parameters(PARAMETERS)
        .master(MASTER)
        .open();
  }
}
