package io.quorate.examples.stores;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.quorate.consensus.cluster.Cluster;
import io.quorate.core.Environment;
import io.quorate.core.NodeId;
import io.quorate.core.sim.SimNode;
import io.quorate.examples.stores.ReplicaFleet.Job;
import io.quorate.examples.stores.WatchedReplica.Call;
import io.quorate.replication.training.BrokenReplicaException;
import io.quorate.replication.training.GradientCodec;
import io.quorate.replication.training.MasterBuilder;
import io.quorate.replication.training.Optimizer;
import io.quorate.replication.training.Replica;
import io.quorate.replication.training.SyncPolicy;
import io.quorate.replication.training.TrainingJob;
import io.quorate.replication.training.TrainingMaster;
import io.quorate.replication.training.TrainingModel;
import io.quorate.replication.training.TrainingOptions;
import io.quorate.replication.training.TrainingWorker;
import io.quorate.replication.training.WorkerBuilder;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.function.Function;
import java.util.function.UnaryOperator;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.EnumSource;
import org.junit.jupiter.params.provider.ValueSource;

/** Jobs whose workers hold the state in a {@link Replica}. */
class ReplicaJobTest {
  private static final Job JOB = Job.of(5, 40);

  @Test
  void a_replica_on_arrays_takes_the_steps_of_a_plain_loop() throws Exception {
    float[] parameters = ReplicaFleet.initial(ReplicaFleet.SIZE);
    float[][] slots = new float[2][parameters.length];
    for (long step = 0; step < 10; step++) {
      float[] sum = new float[parameters.length];
      WatchedReplica.GRADIENTS.compute(parameters, 2 * step, sum, null);
      WatchedReplica.GRADIENTS.compute(parameters, 2 * step + 1, sum, null);
      ReplicaFleet.ADAM.apply(parameters, sum, 2, slots, step);
    }
    try (ReplicaFleet job = new ReplicaFleet(1, "a b", Job.of(2, 10))) {
      assertThat(job.finish().parameters()).containsExactly(parameters);
      TrainingModel stored = job.fleet.await(job.fleet.on("b").job().model());
      assertThat(stored.parameters()).containsExactly(parameters);
      assertThat(job.models.getLast().parameters()).containsExactly(parameters);
    }
  }

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void the_bits_do_not_depend_on_the_number_of_workers(boolean rounds) {
    GradientCodec codec = rounds ? GradientCodec.bf16() : GradientCodec.dense();
    Job job = Job.of(5, 12).with(its -> its.withCodec(codec));
    String expected = ReplicaFleet.alone(job).digest();
    for (String members : List.of("a b", "a b c d e f")) {
      try (ReplicaFleet many = new ReplicaFleet(2, members, job)) {
        assertThat(many.finish().digest()).as(members).isEqualTo(expected);
        assertThat(many.steps.getLast().workers()).isEqualTo(members.split(" ").length);
      }
    }
  }

  @Test
  void an_ordinary_step_of_one_member_moves_no_vector_to_the_host() {
    try (ReplicaFleet job = new ReplicaFleet(1, "a", JOB)) {
      job.runUntilStep(JOB.steps() - 1);
      WatchedReplica replica = job.fleet.on("a").replica();
      assertThat(List.of(Call.READ, Call.WRITE, Call.ADD_BUCKET, Call.SNAPSHOT))
          .allMatch(call -> replica.calls(call) == 0);
      job.finish();
      assertThat(replica.calls(Call.READ)).isPositive();
      assertThat(replica.calls(Call.GRADIENT)).isEqualTo(5 * JOB.steps());
    }
  }

  @Test
  void a_worker_that_is_killed_within_an_exchange_costs_no_step_and_under_two_seconds() {
    try (ReplicaFleet job = new ReplicaFleet(3, "a b c", JOB)) {
      job.runUntilStep(10);
      String victim = job.workers().getFirst();
      WatchedReplica replica = job.fleet.on(victim).replica();
      int added = replica.calls(Call.ADD_BUCKET);
      job.fleet.sim.runUntil(() -> replica.calls(Call.ADD_BUCKET) > added, Fleet.LIMIT);
      job.fleet.node(victim).kill();

      assertThat(job.finish().digest()).isEqualTo(ReplicaFleet.alone(JOB).digest());
      assertThat(job.steps).hasSize(JOB.steps());
      assertThat(job.steps).allMatch(step -> step.durationNanos() < 2_000_000_000L);
    }
  }

  @Test
  void a_new_master_continues_from_the_live_replicas() {
    try (ReplicaFleet job = new ReplicaFleet(4, "a b c", JOB)) {
      job.runUntilStep(20);
      job.fleet.node(job.master().orElseThrow()).kill();

      assertThat(job.finish().digest()).isEqualTo(ReplicaFleet.alone(JOB).digest());
      assertThat(job.checkpoints).containsExactly(40L);
      assertThat(job.steps.size()).isBetween(JOB.steps() - 1, JOB.steps() + 1);
    }
  }

  @Test
  void a_restarted_master_adopts_the_state_of_a_live_replica() {
    try (ReplicaFleet job = new ReplicaFleet(1, "a b c", JOB)) {
      job.runUntilStep(20);
      SimNode<?> master = job.fleet.node(job.master().orElseThrow());
      SimNode<?> survivor = job.fleet.node(job.workers().getFirst());
      SimNode<?> other = job.fleet.node(job.workers().getLast());
      // The only replica with the state misses the election, and no other worker joins before it.
      survivor.pause(Fleet.LIMIT);
      job.opensJob = name -> !name.equals(other.id().value());
      for (SimNode<?> node : List.of(master, other)) {
        node.kill();
        node.restart();
      }
      job.fleet.sim.runUntil(() -> job.starts.size() == 2, Fleet.LIMIT);
      survivor.resume();

      assertThat(job.finish().digest()).isEqualTo(ReplicaFleet.alone(JOB).digest());
      assertThat(job.starts).containsExactly(0L, 0L);
      assertThat(job.steps.size()).isLessThanOrEqualTo(JOB.steps() + 1);
    }
  }

  @Test
  void after_the_loss_of_all_replicas_the_job_continues_from_its_checkpoint() {
    try (ReplicaFleet job = new ReplicaFleet(5, "a b c", JOB.withCheckpointEvery(15))) {
      job.runUntilStep(25);
      job.crashAndRestartAll();

      assertThat(job.finish().digest()).isEqualTo(ReplicaFleet.alone(JOB).digest());
      assertThat(job.starts).containsExactly(0L, 15L);
      assertThat(job.checkpoints).containsExactly(15L, 30L, 40L);
    }
  }

  @Test
  void a_job_on_arrays_ends_with_the_same_digest() {
    Job two = Job.of(2, 10);
    Function<Cluster, TrainingJob> open =
        cluster ->
            TrainingJob.open(
                cluster,
                two.options(),
                TrainingMaster.builder(cluster.environment(), two.options(), ReplicaFleet.ADAM)
                    .initial(ReplicaFleet.initial(two.size()))
                    .run(1)
                    .steps(two.steps()),
                TrainingWorker.builder(
                        cluster.environment(),
                        two.options(),
                        WatchedReplica.GRADIENTS,
                        WatchedReplica.BATCHES)
                    .parameters(two.size()));
    try (var arrays = new Fleet<>(1, "a", open)) {
      assertThat(arrays.await(arrays.on("a").report()).orElseThrow().digest())
          .isEqualTo(ReplicaFleet.alone(two).digest());
    }
  }

  @Test
  void the_buckets_of_a_member_follow_the_size_of_its_slice() {
    int size = 1 << 16;
    try (ReplicaFleet job =
        new ReplicaFleet(1, "a b c d e f", new Job(Job.of(6, 12).options(), 12, size))) {
      job.finish();

      assertThat(job.fleet.running())
          .map(name -> job.fleet.on(name).replica().bucketBytes.get() / (Float.BYTES * size))
          .as("buckets, in vectors")
          .allMatch(vectors -> vectors < 12);
      assertThat(job.steps.getLast().workers()).isEqualTo(6);
    }
  }

  @Test
  void the_next_batch_is_read_while_the_gradient_is_computed() {
    try (ReplicaFleet job = new ReplicaFleet(1, "a", Job.of(3, 5))) {
      job.onBatch = () -> job.fleet.sim.takeTime(Duration.ofMillis(15));
      job.finish();

      // Three gradients take 60 ms, and their batches would add 45 ms.
      assertThat(job.steps.getFirst().durationNanos()).isGreaterThan(100_000_000L);
      assertThat(job.steps.getLast().durationNanos()).isLessThan(65_000_000L);
    }
  }

  @Test
  void a_source_that_refills_one_object_is_not_read_during_a_gradient() {
    Long buffer = 1_000L;
    try (ReplicaFleet job = new ReplicaFleet(1, "a", Job.of(3, 5))) {
      job.batchOf = _ -> buffer;
      List<String> calls = new ArrayList<>();
      job.onBatch = () -> calls.add("batch");
      job.fault =
          (_, call) -> {
            if (call == Call.GRADIENT) {
              job.fleet.sim.takeTime(Duration.ofMillis(5));
              calls.add("gradient");
            }
          };
      job.finish();

      assertThat(String.join("", calls)).isEqualTo("batchgradient".repeat(15));
    }
  }

  @Test
  void a_changed_rate_outlasts_the_master_and_all_replicas() {
    List<String> digests = new ArrayList<>();
    for (boolean crashes : List.of(false, true)) {
      try (ReplicaFleet job = new ReplicaFleet(1, "a b c", JOB)) {
        job.runUntilStep(10);
        TrainingJob leading = job.fleet.on(job.master().orElseThrow()).job();
        job.fleet.await(leading.master().orElseThrow().scaleRate(0.5));
        if (crashes) {
          job.runUntilStep(20);
          job.fleet.node(job.master().orElseThrow()).kill();
          job.runUntilStep(30);
          job.crashAndRestartAll();
        }
        digests.add(job.finish().digest());
      }
    }
    assertThat(digests.getLast())
        .isEqualTo(digests.getFirst())
        .isNotEqualTo(ReplicaFleet.alone(JOB).digest());
  }

  @Test
  void another_optimizer_continues_from_the_parameters_of_the_checkpoint() throws Exception {
    try (ReplicaFleet job = new ReplicaFleet(1, "a", Job.of(1, 20).withCheckpointEvery(15))) {
      job.runUntilStep(19);
      job.optimizer = Optimizer.momentum(0.1, 0.9);
      job.crashAndRestartAll();
      float[] parameters = job.models.getFirst().parameters();
      float[][] velocity = new float[1][parameters.length];
      for (long step = 15; step < 20; step++) {
        float[] sum = new float[parameters.length];
        WatchedReplica.GRADIENTS.compute(parameters, step, sum, null);
        job.optimizer.apply(parameters, sum, 1, velocity, step);
      }

      assertThat(job.finish().parameters()).containsExactly(parameters);
    }
  }

  @Test
  void a_state_that_is_not_finite_is_never_saved() {
    try (ReplicaFleet job = new ReplicaFleet(1, "a", Job.of(1, 10))) {
      job.runUntilStep(9);
      job.fault =
          (node, call) ->
              job.fleet.on("a").replica().drift = isLastApply(job, call) ? Float.NaN : 0;

      assertThatThrownBy(job::finish).hasStackTraceContaining("after step 10 has NaN or infinity");
      assertThat(job.checkpoints).isEmpty();
    }
  }

  private static boolean isLastApply(ReplicaFleet job, Call call) {
    return call == Call.APPLY && job.fleet.on("a").replica().calls(Call.APPLY) == 10;
  }

  @Test
  void a_pause_of_the_replica_on_the_masters_node_repeats_no_round() {
    try (ReplicaFleet job = new ReplicaFleet(1, "a b c", Job.of(8, 20))) {
      job.runUntilStep(5);
      String master = job.master().orElseThrow();
      job.fault =
          (node, call) -> {
            if (node.equals(master) && call == Call.GRADIENT && job.stepsDone() == 10) {
              job.fleet.sim.takeTime(Duration.ofSeconds(8));
            }
          };
      job.finish();

      int gradients =
          job.fleet.running().stream()
              .mapToInt(name -> job.fleet.on(name).replica().calls(Call.GRADIENT))
              .sum();
      assertThat(gradients).isBetween(8 * 20 + 1, 8 * 20 + 7);
    }
  }

  @Test
  void the_steps_continue_without_a_worker_that_another_cannot_reach() {
    Job longer = Job.of(5, 100);
    try (ReplicaFleet job = new ReplicaFleet(6, "a b c", longer)) {
      job.runUntilStep(10);
      NodeId one = NodeId.of(job.workers().getFirst());
      NodeId other = NodeId.of(job.workers().getLast());
      job.fleet.sim.network().block(one, other);
      job.fleet.sim.network().block(other, one);
      job.runUntilStep(99);
      job.fleet.sim.network().heal();

      assertThat(job.finish().digest()).isEqualTo(ReplicaFleet.alone(longer).digest());
    }
  }

  @Test
  @Tag("slow")
  void a_narrow_link_loses_no_worker() {
    // A vector occupies the link for longer than the time-out of a worker.
    Job brief = new Job(Job.of(3, 4).options(), 4, 300_000);
    try (ReplicaFleet job = new ReplicaFleet(7, "a b c", brief)) {
      job.fleet.sim.network().bandwidth(2_000_000);

      assertThat(job.finish().digest()).isEqualTo(ReplicaFleet.alone(brief).digest());
      assertThat(job.gone).isEmpty();
      assertThat(job.starts).hasSize(1);
    }
  }

  @ParameterizedTest
  @EnumSource(names = {"GRADIENT", "APPLY", "READ"})
  void a_master_with_a_broken_replica_leaves_the_job_and_reports_the_cause(Call failing) {
    Job saving = JOB.withCheckpointEvery(15);
    try (ReplicaFleet job = new ReplicaFleet(8, "a b c", saving)) {
      job.runUntilStep(10);
      String master = job.master().orElseThrow();
      job.fault =
          (node, call) -> {
            if (node.equals(master) && call == failing) {
              throw new BrokenReplicaException("GPU 0 has fallen off the bus", null);
            }
          };

      assertThat(job.finish().digest()).isEqualTo(ReplicaFleet.alone(JOB).digest());
      assertThat(job.starts).hasSize(2);
      assertThat(job.fleet.succeeds(job.fleet.on(master).job().ended())).isFalse();
      assertThat(job.fleet.report(master, "training").reports("problems"))
          .extracting(problem -> problem.text("cause"))
          .contains("its replica is broken: GPU 0 has fallen off the bus");
    }
  }

  @ParameterizedTest
  @CsvSource({"a, 11", "a b, 11", "a b c, 11", "a, 40", "a b c, 40"})
  void a_step_that_fails_on_every_replica_fails_the_job_with_its_message(String members, int at) {
    try (ReplicaFleet job = new ReplicaFleet(8, members, JOB.withCheckpointEvery(11))) {
      job.fault =
          (node, call) -> {
            if (call == Call.APPLY && job.fleet.on(node).replica().step == at - 1) {
              throw new IllegalArgumentException("lower the learning rate");
            }
          };

      for (String name : job.fleet.running()) {
        assertThatThrownBy(() -> job.fleet.await(job.fleet.on(name).job().model()))
            .hasStackTraceContaining("TrainingException")
            .hasMessageContaining("step " + (at - 1) + ": ")
            .hasMessageContaining("lower the learning rate");
        assertThat(job.fleet.report(name, "training").toString()).doesNotContain("is broken");
      }
      assertThat(job.checkpoints).allMatch(step -> step < at);
      assertThat(job.models).allMatch(model -> model.step() < at);
    }
  }

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void a_step_that_fails_on_one_replica_takes_only_its_node_out(boolean isMaster) {
    try (ReplicaFleet job = new ReplicaFleet(8, "a b c", JOB)) {
      job.runUntilStep(10);
      String faulty = isMaster ? job.master().orElseThrow() : job.workers().getFirst();
      job.fault =
          (node, call) -> {
            if (node.equals(faulty) && call == Call.APPLY) {
              throw new IllegalArgumentException("lower the learning rate");
            }
          };

      assertThat(job.finish().digest()).isEqualTo(ReplicaFleet.alone(JOB).digest());
      assertThat(job.fleet.running())
          .filteredOn(name -> !job.fleet.succeeds(job.fleet.on(name).job().ended()))
          .containsExactly(faulty);
    }
  }

  @Test
  void a_replica_that_differs_from_the_masters_is_replaced() {
    try (ReplicaFleet job = new ReplicaFleet(9, "a b c", JOB.withCheckpointEvery(15))) {
      job.runUntilStep(16);
      WatchedReplica faulty = job.fleet.on(job.workers().getFirst()).replica();
      WatchedReplica sound = job.fleet.on(job.workers().getLast()).replica();
      faulty.drift = 1;
      job.finish();

      assertThat(sound.calls(Call.RESTORE)).isEqualTo(1);
      assertThat(faulty.calls(Call.RESTORE)).isEqualTo(2);
    }
  }

  @Test
  void by_default_saves_run_for_at_most_three_percent_of_the_time() {
    try (ReplicaFleet job = new ReplicaFleet(10, "a", Job.of(1, 150))) {
      // Steps of 2 s, and saves of at least 2 s.
      job.fault =
          (node, call) -> {
            if (call == Call.GRADIENT || call == Call.READ) {
              job.fleet.sim.takeTime(Duration.ofSeconds(2));
            }
          };
      job.finish();

      assertThat(job.checkpoints).hasSizeGreaterThan(2).endsWith(150L);
      assertThat(job.checkpoints.get(0)).isBetween(14L, 16L);
      // One slow save might be a stall, so only the second lengthens the pause.
      assertThat(job.checkpoints.get(1) - job.checkpoints.get(0)).isBetween(15L, 17L);
      assertThat(job.checkpoints.get(2) - job.checkpoints.get(1)).isGreaterThan(33);
      assertThat(job.models.stream().map(TrainingModel::step).toList()).isEqualTo(job.checkpoints);
    }
  }

  @Test
  void a_missing_run_number_and_settings_that_need_the_masters_vectors_are_refused() {
    try (var fleet = new Fleet<>(1, "a", cluster -> "nothing").ready()) {
      Opening open = new Opening(fleet.cluster("a"));
      TrainingOptions options = JOB.options();
      open.refuses(options.withCodec(GradientCodec.int8()), same -> same, "dense or bf16, was");
      open.refuses(options.withSync(new SyncPolicy.Async()), same -> same, "FullSync, was Async");
      open.refuses(options, MasterBuilder::reduceOnMaster, "remove the call of reduceOnMaster");
      open.refuses(options, master -> master.initial(new float[1]), "remove the call of initial");
      open.refuses(
          options,
          master -> TrainingMaster.builder(open.node(), options, new OwnOptimizer()).run(1),
          "optimizer must be built in, was mine");
      open.refuses(
          options,
          master -> TrainingMaster.builder(open.node(), options, ReplicaFleet.ADAM),
          "job net needs a run number");
      open.refuses(
          options,
          master -> TrainingMaster.builder(open.node(), options, Optimizer.nesterov(1, 0.9)).run(1),
          "this device has no Nesterov momentum");
      assertThatThrownBy(() -> open.worker(options).master(NodeId.of("a")).open())
          .hasMessageContaining("only in a TrainingJob");
    }
  }

  private record Opening(Cluster cluster) {
    Environment node() {
      return cluster.environment();
    }

    WorkerBuilder<Long> worker(TrainingOptions options) {
      Replica<Long> replica = new WatchedReplica(new float[1], call -> {});
      return TrainingWorker.builder(node(), options, replica, WatchedReplica.BATCHES);
    }

    void refuses(TrainingOptions options, UnaryOperator<MasterBuilder> change, String message) {
      MasterBuilder master = TrainingMaster.builder(node(), options, ReplicaFleet.ADAM).run(1);
      assertThatThrownBy(
              () -> TrainingJob.open(cluster, options, change.apply(master), worker(options)))
          .isInstanceOf(IllegalArgumentException.class)
          .hasMessageContaining(message);
    }
  }

  private record OwnOptimizer() implements Optimizer {
    @Override
    public String description() {
      return "mine";
    }

    @Override
    public int slots() {
      return 0;
    }

    @Override
    public void apply(float[] parameters, float[] sum, double weight, float[][] state, long step) {
      parameters[0] -= sum[0];
    }
  }
}
