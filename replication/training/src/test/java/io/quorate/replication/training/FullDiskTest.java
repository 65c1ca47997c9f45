package io.quorate.replication.training;

import static org.assertj.core.api.Assertions.assertThat;

import io.quorate.core.NodeId;
import io.quorate.core.sim.SimNode;
import io.quorate.core.sim.Simulation;
import io.quorate.replication.checkpoint.CheckpointOptions;
import io.quorate.replication.checkpoint.CheckpointStore;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;

/** If the master's disk is full, the model is not lost, and users are notified. */
class FullDiskTest {
  private static final TrainingOptions OPTIONS =
      TrainingOptions.of("job", "line-1", 8, 42)
          .withLimits(
              new TrainingOptions.Limits(Duration.ofSeconds(30), Duration.ofMillis(500), 10, 3));

  private final Simulation sim = Simulation.seeded(3);
  private final List<String> events = new ArrayList<>();
  private final SimNode<CheckpointStore> node =
      sim.node(
          SimulatedJob.MASTER, env -> CheckpointStore.open(env, CheckpointOptions.in("saved")));
  private final SimNode<TrainingWorker> worker =
      sim.node(
          NodeId.of("w"),
          env -> {
            env.transport().setPeer(SimulatedJob.MASTER, SimNode.addressOf(SimulatedJob.MASTER));
            return TrainingWorker.builder(
                    env, OPTIONS, SimulatedJob::gradient, SimulatedJob.BATCHES)
                .parameters(SimulatedJob.PARAMETERS)
                .master(SimulatedJob.MASTER)
                .open();
          });

  /** Trains 20 steps; the disk is full from step {@code full} on. */
  private TrainingMaster train(long full) {
    return TrainingMaster.builder(node.environment(), OPTIONS, Optimizer.sgd(0.01))
        .initial(new float[SimulatedJob.PARAMETERS])
        .checkpoints(node.service())
        .steps(20)
        .listener(
            new TrainingListener() {
              @Override
              public void onStep(StepStats stats) {
                if (stats.step() == full) {
                  node.disk().freeBytes(0);
                }
              }

              @Override
              public void onCheckpoint(long step) {
                events.add("saved " + step);
              }

              @Override
              public void onCheckpointFailed(long step, String reason) {
                events.add("failed " + step + (reason.contains("space") ? "" : ": " + reason));
              }
            })
        .open();
  }

  @AfterEach
  void close() {
    sim.close();
  }

  @Test
  void the_report_has_the_model_and_the_save_is_repeated_until_there_is_room() {
    TrainingMaster master = train(12);

    TrainingReport report = sim.await(master.report(), Duration.ofSeconds(20));

    assertThat(report.steps()).isEqualTo(20);
    assertThat(report.saveFailure().orElseThrow()).contains("space");
    assertThat(events).startsWith("saved 10", "failed 20", "failed 20").doesNotContain("saved 20");
    assertThat(worker.service().ended()).isNotDone();

    node.disk().restoreCapacity();
    sim.runUntil(() -> events.contains("saved 20"), Duration.ofSeconds(20));
    sim.run(Duration.ofSeconds(1));
    assertThat(worker.service().ended()).isCompleted();
    TrainingModel saved =
        sim.await(TrainingModel.newest(node.service()), Duration.ofSeconds(5)).orElseThrow();
    assertThat(saved.parameters()).isEqualTo(report.parameters());
  }

  @Test
  void a_short_problem_delays_the_report_and_leaves_no_trace_in_it() {
    TrainingMaster master = train(12);
    sim.runUntil(() -> events.contains("failed 20"), Duration.ofSeconds(20));
    node.disk().restoreCapacity();

    TrainingReport report = sim.await(master.report(), Duration.ofSeconds(20));

    assertThat(report.saveFailure()).isEmpty();
    assertThat(events).containsExactly("saved 10", "failed 20", "saved 20");
  }

  @Test
  void the_listener_hears_of_a_checkpoint_that_failed_in_between() {
    TrainingMaster master = train(3);
    sim.runUntil(() -> events.contains("failed 10"), Duration.ofSeconds(20));
    node.disk().restoreCapacity();

    assertThat(sim.await(master.report(), Duration.ofSeconds(20)).saveFailure()).isEmpty();
    assertThat(events).contains("failed 10", "saved 20");
  }

  @Test
  void a_master_that_is_closed_in_between_still_reports_the_model() {
    TrainingMaster master = train(12);
    sim.runUntil(() -> events.contains("failed 20"), Duration.ofSeconds(20));

    master.close();

    TrainingReport report = sim.await(master.report(), Duration.ofSeconds(5));
    assertThat(report.saveFailure().orElseThrow()).contains("space");
    assertThat(report.steps()).isEqualTo(20);
  }
}
