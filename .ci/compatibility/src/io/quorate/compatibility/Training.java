package io.quorate.compatibility;

import io.quorate.core.Environment;
import io.quorate.core.EnvironmentOptions;
import io.quorate.core.NodeId;
import io.quorate.core.transport.Address;
import io.quorate.core.transport.InMemoryNetwork;
import io.quorate.replication.checkpoint.CheckpointStore;
import io.quorate.replication.training.BatchSource;
import io.quorate.replication.training.GradientCodec;
import io.quorate.replication.training.Loss;
import io.quorate.replication.training.MasterBuilder;
import io.quorate.replication.training.Optimizer;
import io.quorate.replication.training.StepContext;
import io.quorate.replication.training.TrainingMaster;
import io.quorate.replication.training.TrainingOptions;
import io.quorate.replication.training.TrainingWorker;
import java.time.Duration;
import java.util.Optional;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.LockSupport;
import java.util.function.Supplier;

/**
 * A job with the fullest possible state, including momentum and residuals. It stops at {@link
 * #pace}, so that it lasts as long as the cluster's upgrade.
 */
final class Training {
  static final long STEPS = 200;
  private static final int PARAMETERS = 500;
  private static final BatchSource<Integer> BATCHES =
      new BatchSource<>() {
        @Override
        public Integer batch(long epoch, long step, int shard, int shards) {
          return (int) (step * shards + shard);
        }

        @Override
        public long stepsPerEpoch() {
          return 20;
        }
      };

  /** The last step that may be taken now. */
  volatile long pace;

  TrainingMaster lead(Environment environment, long term, Optional<CheckpointStore> checkpoints) {
    MasterBuilder master =
        TrainingMaster.builder(environment, options(), Optimizer.momentum(0.05, 0.9))
            .term(term)
            .initial(new float[PARAMETERS])
            .steps(STEPS);
    checkpoints.ifPresent(master::checkpoints);
    return master.open();
  }

  TrainingWorker work(Environment environment, Supplier<Optional<NodeId>> master) {
    return TrainingWorker.builder(environment, options(), this::gradient, BATCHES)
        .parameters(PARAMETERS)
        .master(master)
        .parallelism(1)
        .open();
  }

  /** The final digest of a job without interruptions. */
  static String undisturbed() {
    InMemoryNetwork network = new InMemoryNetwork();
    NodeId lead = NodeId.of("lead");
    Address address = new Address("127.0.0.1", 1);
    try (Environment master =
            Environment.inMemory(
                EnvironmentOptions.of(lead, "training").withListen(address), network);
        Environment worker =
            Environment.inMemory(EnvironmentOptions.of(NodeId.of("work"), "training"), network)) {
      worker.transport().setPeer(lead, address);
      Training training = new Training();
      training.pace = STEPS;
      training.work(worker, () -> Optional.of(lead));
      return Services.await(training.lead(master, 1, Optional.empty()).report()).digest();
    }
  }

  private static TrainingOptions options() {
    return TrainingOptions.of("upgrade", "waves", 4, 7)
        .withCodec(GradientCodec.topK(0.1))
        .withLimits(
            new TrainingOptions.Limits(Duration.ofMinutes(10), Duration.ofSeconds(2), 5, 1_000));
  }

  private Loss gradient(float[] parameters, Integer batch, float[] sum, StepContext context) {
    while (context.step() > pace && !context.cancelled().getAsBoolean()) {
      LockSupport.parkNanos(TimeUnit.MILLISECONDS.toNanos(5));
    }
    double loss = 0;
    for (int i = 0; i < sum.length; i++) {
      float error = parameters[i] - (i * 31 + batch * 17) % 101;
      sum[i] += error;
      loss += error * error;
    }
    return new Loss(loss, 1);
  }
}
