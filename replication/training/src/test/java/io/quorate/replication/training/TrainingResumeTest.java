package io.quorate.replication.training;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.quorate.core.Environment;
import io.quorate.core.NodeId;
import io.quorate.core.sim.SimNode;
import io.quorate.core.sim.Simulation;
import io.quorate.replication.checkpoint.CheckpointOptions;
import io.quorate.replication.checkpoint.CheckpointStore;
import io.quorate.replication.checkpoint.SaveProgress;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.Test;

/** Tests how a successor resumes the job of its predecessor, and the cases that it refuses. */
class TrainingResumeTest {
  private static final TrainingOptions TOP_K =
      TrainingOptions.of("job", "line-1", 8, 42).withCodec(GradientCodec.topK(0.2));
  private static final Optimizer MOMENTUM = Optimizer.momentum(0.01, 0.9);

  @Test
  void a_checkpoint_that_something_else_wrote_ends_the_job_with_the_reason() {
    try (Simulation sim = Simulation.seeded(2)) {
      CheckpointStore[] store = new CheckpointStore[1];
      SimNode<TrainingMaster> node =
          sim.node(
              NodeId.of("n"),
              env -> {
                store[0] = CheckpointStore.open(env, CheckpointOptions.in("saved"));
                store[0].save(
                    1, Map.of("app", "notes"), Map.of("x", out -> out.write(1)), SaveProgress.NONE);
                return null;
              });
      sim.run(Duration.ofSeconds(1));
      TrainingMaster master =
          TrainingMaster.builder(node.environment(), TOP_K, MOMENTUM)
              .term(1)
              .initial(new float[SimulatedJob.PARAMETERS])
              .steps(10)
              .checkpoints(store[0])
              .open();
      sim.runUntil(master.report()::isDone, Duration.ofSeconds(10));

      assertThatThrownBy(master.report()::join)
          .hasStackTraceContaining("is of another job: {app=notes}");
    }
  }

  /** As a laptop that is closed, or a virtual machine that is suspended. */
  @Test
  void a_master_that_was_suspended_for_an_hour_goes_on_with_its_workers() {
    try (SimulatedJob job = new SimulatedJob(3, TrainingOptions.of("job", "line-1", 8, 42), 2)) {
      job.sim.runUntil(() -> !job.steps.isEmpty(), Duration.ofSeconds(5));
      job.master.pause(Duration.ofHours(1));
      job.sim.run(Duration.ofHours(1));

      assertThat(job.finish().steps()).isEqualTo(SimulatedJob.STEPS);
    }
  }

  @Test
  void a_second_master_of_the_job_on_one_node_fails_and_the_first_goes_on() {
    try (SimulatedJob job = new SimulatedJob(3, TrainingOptions.of("job", "line-1", 8, 42), 2)) {
      job.sim.runUntil(() -> !job.steps.isEmpty(), Duration.ofSeconds(5));
      TrainingMaster second =
          TrainingMaster.builder(job.master.environment(), job.options, MOMENTUM)
              .term(2)
              .initial(new float[SimulatedJob.PARAMETERS])
              .steps(10)
              .open();

      assertThat(job.finish().steps()).isEqualTo(SimulatedJob.STEPS);
      assertThatThrownBy(second.report()::join)
          .hasRootCauseInstanceOf(IllegalStateException.class)
          .hasStackTraceContaining("already open");
    }
  }

  @Test
  void of_two_masters_workers_obey_the_one_of_the_later_term_whoever_they_are_told_of() {
    TrainingOptions options = TrainingOptions.of("job", "line-1", 8, 42);
    String expected;
    try (SimulatedJob job = new SimulatedJob(4, options, 2)) {
      expected = job.finish().digest();
    }
    try (Simulation sim = Simulation.seeded(5)) {
      List<NodeId> ids = List.of(NodeId.of("old"), NodeId.of("new"));
      List<SimNode<TrainingMaster>> masters =
          ids.stream()
              .map(id -> sim.node(id, env -> lead(env, options, 1 + ids.indexOf(id))))
              .toList();
      int[] asked = {0};
      for (int i = 0; i < 3; i++) {
        sim.node(
            NodeId.of("w" + i),
            env -> {
              ids.forEach(id -> env.transport().setPeer(id, SimNode.addressOf(id)));
              return TrainingWorker.builder(
                      env, options, SimulatedJob::gradient, SimulatedJob.BATCHES)
                  .parameters(SimulatedJob.PARAMETERS)
                  .master(() -> Optional.of(ids.get(asked[0]++ % 7 == 0 ? 0 : 1)))
                  .parallelism(2)
                  .open();
            });
      }
      TrainingMaster latest = masters.get(1).service();
      sim.runUntil(latest.report()::isDone, Duration.ofSeconds(60));

      assertThat(latest.report().join().digest()).isEqualTo(expected);
      assertThat(masters.get(0).service().report()).isNotDone();
    }
  }

  private static TrainingMaster lead(Environment env, TrainingOptions options, long term) {
    return lead(env, options, term, MOMENTUM);
  }

  private static TrainingMaster lead(
      Environment env, TrainingOptions options, long term, Optimizer optimizer) {
    return TrainingMaster.builder(env, options, optimizer)
        .term(term)
        .initial(new float[SimulatedJob.PARAMETERS])
        .steps(SimulatedJob.STEPS)
        .open();
  }

  @Test
  void a_listener_that_throws_changes_nothing() {
    TrainingOptions options = TrainingOptions.of("job", "line-1", 8, 42);
    try (SimulatedJob job = new SimulatedJob(6, options, 2)) {
      job.deaf = true;

      assertThat(job.finish().steps()).isEqualTo(SimulatedJob.STEPS);
    }
  }

  /** Throws an error, which is no exception. */
  private record Broken() implements Optimizer {
    @Override
    public String description() {
      return "broken";
    }

    @Override
    public int slots() {
      return 0;
    }

    @Override
    public void apply(float[] p, float[] sum, double weight, float[][] state, long step) {
      throw new AssertionError("out of ideas");
    }
  }

  @Test
  void an_optimizer_that_throws_even_an_error_does_not_leave_anybody_waiting() {
    TrainingOptions options = TrainingOptions.of("job", "line-1", 8, 42);
    try (Simulation sim = Simulation.seeded(7)) {
      NodeId master = NodeId.of("master");
      SimNode<TrainingMaster> node = sim.node(master, env -> lead(env, options, 1, new Broken()));
      SimNode<TrainingWorker> worker =
          sim.node(
              NodeId.of("w"),
              env -> {
                env.transport().setPeer(master, SimNode.addressOf(master));
                return TrainingWorker.builder(
                        env, options, SimulatedJob::gradient, SimulatedJob.BATCHES)
                    .parameters(SimulatedJob.PARAMETERS)
                    .master(master)
                    .parallelism(2)
                    .open();
              });
      CompletableFuture<TrainingReport> report = node.service().report();
      sim.runUntil(report::isDone, Duration.ofSeconds(5));

      assertThatThrownBy(report::join)
          .hasRootCauseInstanceOf(TrainingException.class)
          .hasStackTraceContaining("step 0: java.lang.AssertionError: out of ideas");
      assertThat(worker.service().ended()).isNotCompletedExceptionally();
    }
  }
}
