package io.quorate.replication.training;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.quorate.core.Environment;
import io.quorate.core.NodeId;
import io.quorate.core.sim.SimNode;
import io.quorate.core.sim.Simulation;
import io.quorate.replication.checkpoint.CheckpointInfo;
import io.quorate.replication.checkpoint.CheckpointOptions;
import io.quorate.replication.checkpoint.CheckpointStore;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;

/** A job that is ended early has a model and a last checkpoint, and its workers end. */
class EarlyEndTest {
  private static final NodeId MASTER = SimulatedJob.MASTER;
  private static final TrainingOptions PLAIN =
      TrainingOptions.of("job", "line-1", 8, 42)
          .withLimits(
              new TrainingOptions.Limits(Duration.ofSeconds(30), Duration.ofMillis(500), 10, 3));

  /** A master that the test can replace, and two permanent workers. */
  private static final class Cluster implements AutoCloseable {
    final Simulation sim;
    final SimNode<CheckpointStore> node;
    final List<SimNode<TrainingWorker>> workers = new ArrayList<>();

    Cluster(long seed, TrainingOptions options) {
      sim = Simulation.seeded(seed);
      node =
          sim.node(
              MASTER,
              env -> CheckpointStore.open(env, CheckpointOptions.in("saved").withKeepLast(2)));
      for (int i = 0; i < 2; i++) {
        workers.add(sim.node(NodeId.of("w" + i), env -> work(env, options)));
      }
    }

    private static TrainingWorker work(Environment env, TrainingOptions options) {
      env.transport().setPeer(MASTER, SimNode.addressOf(MASTER));
      return TrainingWorker.builder(env, options, SimulatedJob::gradient, SimulatedJob.BATCHES)
          .parameters(SimulatedJob.PARAMETERS)
          .master(MASTER)
          .parallelism(2)
          .open();
    }

    MasterBuilder master(TrainingOptions options, Optimizer optimizer) {
      return TrainingMaster.builder(node.environment(), options, optimizer)
          .initial(new float[SimulatedJob.PARAMETERS])
          .checkpoints(node.service());
    }

    <T> T await(CompletableFuture<T> future) {
      sim.runUntil(future::isDone, Duration.ofSeconds(30));
      return future.join();
    }

    @Override
    public void close() {
      sim.close();
    }
  }

  /** Ends the job after a step. */
  private record EndAfter(long step, List<Long> models, TrainingMaster[] master)
      implements TrainingListener {
    EndAfter(long step) {
      this(step, new ArrayList<>(), new TrainingMaster[1]);
    }

    @Override
    public void onStart(TrainingMaster master, long step) {
      this.master[0] = master;
    }

    @Override
    public void onModel(TrainingModel model) {
      models.add(model.step());
    }

    @Override
    public void onStep(StepStats stats) {
      if (stats.step() == step) {
        master[0].finish();
      }
    }
  }

  static Stream<TrainingOptions> jobs() {
    return Stream.of(
        PLAIN,
        PLAIN.withCodec(GradientCodec.topK(0.2)),
        PLAIN.withSync(new SyncPolicy.LocalSgd(5, 0.01)),
        PLAIN.withSync(new SyncPolicy.Async()));
  }

  @ParameterizedTest
  @MethodSource("jobs")
  void its_checkpoint_is_the_reports_model_and_its_workers_end(TrainingOptions options) {
    try (Cluster cluster = new Cluster(1, options)) {
      TrainingMaster master =
          cluster
              .master(options, SimulatedJob.optimizer(options))
              .listener(new EndAfter(13))
              .open();
      TrainingReport report = cluster.await(master.report());
      Optional<TrainingModel> saved = cluster.await(TrainingModel.newest(cluster.node.service()));

      assertThat(report.steps()).isBetween(14L, 20L);
      assertThat(saved.orElseThrow().parameters()).isEqualTo(report.parameters());
      assertThat(saved.orElseThrow().step()).isEqualTo(report.steps());
      assertThat(saved.orElseThrow().name()).isEqualTo("line-1");
      master.close();
      cluster.sim.run(Duration.ofSeconds(1));
      cluster.workers.forEach(worker -> assertThat(worker.service().ended()).isCompleted());
    }
  }

  @ParameterizedTest
  @MethodSource("jobs")
  void without_any_worker_it_ends_all_the_same(TrainingOptions options) {
    try (Cluster cluster = new Cluster(2, options)) {
      EndAfter listener = new EndAfter(-1);
      TrainingMaster master =
          cluster.master(options, SimulatedJob.optimizer(options)).listener(listener).open();
      cluster.sim.runUntil(() -> !listener.models().isEmpty(), Duration.ofSeconds(5));
      cluster.workers.forEach(SimNode::crash);
      cluster.sim.run(Duration.ofMillis(20));

      assertThat(cluster.await(master.finish()).steps()).isGreaterThanOrEqualTo(10);
    }
  }

  @Test
  void what_goes_on_from_it_ends_in_the_bits_of_an_undisturbed_job() {
    TrainingOptions options = PLAIN.withCodec(GradientCodec.topK(0.2));
    Optimizer optimizer = SimulatedJob.optimizer(options);
    try (Cluster whole = new Cluster(3, options);
        Cluster parted = new Cluster(4, options)) {
      String expected =
          whole.await(whole.master(options, optimizer).steps(40).open().report()).digest();
      TrainingMaster first = parted.master(options, optimizer).listener(new EndAfter(13)).open();
      parted.await(first.report());
      first.close();
      parted.workers.forEach(SimNode::crash);
      parted.workers.forEach(SimNode::restart);
      TrainingMaster second = parted.master(options, optimizer).term(1).steps(40).open();

      assertThat(parted.await(second.report()).digest()).isEqualTo(expected);
    }
  }

  @Test
  void the_listener_sees_the_model_and_only_the_newest_checkpoints_are_kept() {
    try (Cluster cluster = new Cluster(5, PLAIN)) {
      EndAfter listener = new EndAfter(-1);
      TrainingMaster master =
          cluster
              .master(PLAIN, Optimizer.sgd(0.01))
              .steps(40)
              .modelEvery(8)
              .listener(listener)
              .open();
      cluster.await(master.report());
      cluster.sim.run(Duration.ofSeconds(1));

      assertThat(listener.models()).containsExactly(8L, 16L, 24L, 32L, 40L);
      assertThat(cluster.await(cluster.node.service().list()))
          .extracting(CheckpointInfo::step)
          .containsExactly(40L, 30L);
    }
  }

  @Test
  void a_job_that_is_ended_before_it_has_begun_has_its_initial_model() {
    try (Cluster cluster = new Cluster(6, PLAIN)) {
      TrainingMaster master = cluster.master(PLAIN, Optimizer.sgd(0.01)).open();

      assertThat(cluster.await(master.finish()).steps()).isZero();
      assertThat(cluster.await(TrainingModel.newest(cluster.node.service()))).isEmpty();
    }
  }

  @Test
  void what_a_builder_lacks_is_named() {
    try (Cluster cluster = new Cluster(7, PLAIN)) {
      Environment env = cluster.node.environment();

      assertThatThrownBy(() -> TrainingMaster.builder(env, PLAIN, Optimizer.sgd(1)).open())
          .hasMessageContaining("call initial(...)");
      assertThatThrownBy(() ->
              TrainingWorker.builder(env, PLAIN, SimulatedJob::gradient, SimulatedJob.BATCHES)
                  .open())
          .hasMessageContaining("call master(...)");
    }
  }
}
