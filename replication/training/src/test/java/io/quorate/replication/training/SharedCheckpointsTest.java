package io.quorate.replication.training;

import static org.assertj.core.api.Assertions.assertThat;

import io.quorate.core.NodeId;
import io.quorate.core.sim.SimNode;
import io.quorate.core.sim.Simulation;
import io.quorate.replication.checkpoint.CheckpointOptions;
import io.quorate.replication.checkpoint.CheckpointStore;
import java.time.Duration;
import java.util.Optional;
import org.junit.jupiter.api.Test;

/**
 * Two jobs save to the same directory at the same time, and each resumes from its own checkpoints.
 */
class SharedCheckpointsTest {
  private static final Duration LIMIT = Duration.ofSeconds(20);

  private static TrainingOptions job(String name) {
    return TrainingOptions.of(name, name + "-v1", 4, 42)
        .withLimits(
            new TrainingOptions.Limits(Duration.ofSeconds(30), Duration.ofMillis(500), 10, 3));
  }

  private static TrainingMaster lead(SimNode<CheckpointStore> node, String name, long steps) {
    return TrainingMaster.builder(node.environment(), job(name), Optimizer.sgd(0.01))
        .initial(new float[SimulatedJob.PARAMETERS])
        .checkpoints(node.service())
        .steps(steps)
        .open();
  }

  @Test
  void each_job_finds_its_own_newest_state() {
    try (Simulation sim = Simulation.seeded(3)) {
      SimNode<CheckpointStore> node =
          sim.node(
              SimulatedJob.MASTER, env -> CheckpointStore.open(env, CheckpointOptions.in("saved")));
      sim.node(
          NodeId.of("w"),
          env -> {
            env.transport().setPeer(SimulatedJob.MASTER, SimNode.addressOf(SimulatedJob.MASTER));
            for (String name : new String[] {"short", "long"}) {
              TrainingWorker.builder(env, job(name), SimulatedJob::gradient, SimulatedJob.BATCHES)
                  .parameters(SimulatedJob.PARAMETERS)
                  .master(SimulatedJob.MASTER)
                  .open();
            }
            return env;
          });
      TrainingMaster first = lead(node, "short", 20);
      TrainingMaster second = lead(node, "long", 90);

      TrainingReport report = sim.await(first.report(), LIMIT);
      sim.await(second.report(), LIMIT);
      first.close();
      sim.run(Duration.ofSeconds(1));

      assertThat(sim.await(lead(node, "short", 20).report(), LIMIT).digest())
          .isEqualTo(report.digest());
      assertThat(
              sim.await(TrainingModel.newest(node.service(), "short"), LIMIT).map(Object::toString))
          .contains("short-v1 after step 20, 40 parameters");
      assertThat(sim.await(TrainingModel.newest(node.service(), "none"), LIMIT))
          .isEqualTo(Optional.empty());
    }
  }
}
