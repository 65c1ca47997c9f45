package io.quorate.examples.stores;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.quorate.consensus.cluster.Cluster;
import io.quorate.core.AgreedValue;
import io.quorate.core.Environment;
import io.quorate.core.RefusedException;
import io.quorate.core.admin.Admin;
import io.quorate.replication.training.BatchSource;
import io.quorate.replication.training.GradientCodec;
import io.quorate.replication.training.GradientFunction;
import io.quorate.replication.training.Loss;
import io.quorate.replication.training.MasterBuilder;
import io.quorate.replication.training.Optimizer;
import io.quorate.replication.training.StepContext;
import io.quorate.replication.training.StepStats;
import io.quorate.replication.training.TrainingException;
import io.quorate.replication.training.TrainingJob;
import io.quorate.replication.training.TrainingListener;
import io.quorate.replication.training.TrainingMaster;
import io.quorate.replication.training.TrainingModel;
import io.quorate.replication.training.TrainingOptions;
import io.quorate.replication.training.TrainingReport;
import io.quorate.replication.training.TrainingWorker;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.concurrent.CompletableFuture;
import java.util.function.UnaryOperator;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** All nodes of a job get the same outcome, however the job ends and wherever it runs. */
class JobRecordTest {
  private static final int STEPS = 30;
  private static final String CAUSE = "row 17 has no label";
  private static final BatchSource<Long> BATCHES =
      new BatchSource<>() {
        @Override
        public Long batch(long epoch, long step, int shard, int shards) {
          return step;
        }

        @Override
        public long stepsPerEpoch() {
          return 1_000;
        }
      };

  private final List<Long> taken = new ArrayList<>();
  private final Map<String, TrainingJob> jobs = new TreeMap<>();
  private TrainingOptions options =
      TrainingOptions.of("ranker", "v1", 2, 1)
          .withLimits(
              new TrainingOptions.Limits(Duration.ofMinutes(2), Duration.ofSeconds(2), 10, 3));
  private Fleet<Cluster> fleet;
  private long brokenStep = -1;
  private int parameters = 4;
  private Duration shardTime = Duration.ofMillis(50);
  private final Set<String> computing = new TreeSet<>();
  private String frozen = "";
  private boolean repeats;
  private Optimizer optimizer = Optimizer.sgd(0.01);

  private void start(String nodes) {
    fleet = new Fleet<>(1, nodes, cluster -> cluster).ready();
  }

  @AfterEach
  void close() {
    fleet.close();
  }

  private Loss gradient(float[] model, Long step, float[] sum, StepContext context) {
    fleet.sim.takeTime(shardTime);
    if (step == brokenStep) {
      throw new IllegalStateException(CAUSE);
    }
    for (int i = 0; i < sum.length; i++) {
      sum[i] += model[i] + 0.37f * (i + step);
    }
    return new Loss(1, 1);
  }

  private final class Gradient implements GradientFunction<Long> {
    private final String node;
    private final String frozenDigest;
    private final boolean repeatsParameters;

    Gradient(String node, String frozenDigest, boolean repeatsParameters) {
      this.node = node;
      this.frozenDigest = frozenDigest;
      this.repeatsParameters = repeatsParameters;
    }

    @Override
    public Loss compute(float[] model, Long step, float[] sum, StepContext context) {
      computing.add(node);
      return gradient(model, step, sum, context);
    }

    @Override
    public String frozenDigest() {
      return frozenDigest;
    }

    @Override
    public boolean repeatsParameters() {
      return repeatsParameters;
    }
  }

  private void open(String nodes) {
    open(nodes, master -> master);
  }

  private void open(String nodes, UnaryOperator<MasterBuilder> change) {
    TrainingListener listener =
        new TrainingListener() {
          @Override
          public void onStep(StepStats stats) {
            taken.add(stats.step());
          }
        };
    for (String name : nodes.split(" ", -1)) {
      Environment node = fleet.on(name).environment();
      MasterBuilder master =
          TrainingMaster.builder(node, options, optimizer)
              .initial(new float[parameters])
              .run(0)
              .steps(STEPS)
              .listener(listener);
      jobs.put(
          name,
          TrainingJob.open(
              fleet.on(name),
              options,
              change.apply(master),
              TrainingWorker.builder(node, options, new Gradient(name, frozen, repeats), BATCHES)
                  .parameters(parameters)));
    }
  }

  private String masterAfter(int steps) {
    fleet.sim.runUntil(() -> taken.size() >= steps, Fleet.LIMIT);
    return jobs.keySet().stream()
        .filter(name -> jobs.get(name).master().isPresent())
        .findFirst()
        .orElseThrow();
  }

  /**
   * The model, which must be the same on all nodes that have opened the job since the last call.
   */
  private float[] model(long steps) {
    List<TrainingModel> models =
        jobs.values().stream().map(job -> fleet.await(job.model())).toList();
    for (TrainingModel model : models) {
      assertThat(model.step()).isEqualTo(steps);
      assertThat(model.parameters()).isEqualTo(models.get(0).parameters());
    }
    jobs.clear();
    return models.get(0).parameters();
  }

  private void assertAllFail(String cause) {
    for (TrainingJob job : jobs.values()) {
      for (CompletableFuture<?> result : List.of(job.ended(), job.model(), job.report())) {
        assertThatThrownBy(() -> fleet.await(result))
            .hasCauseInstanceOf(TrainingException.class)
            .hasMessageContaining(cause);
      }
    }
    jobs.clear();
  }

  @Test
  void two_nodes_compute_a_step_in_the_time_of_one_shard() {
    start("a b c");
    open("a b");
    masterAfter(5);
    long beganNanos = fleet.sim.nowNanos();
    masterAfter(25);

    assertThat(fleet.sim.nowNanos() - beganNanos).isLessThan(20 * shardTime.toNanos() * 3 / 2);
    assertThat(computing).containsExactly("a", "b");
  }

  @Test
  @Tag("slow")
  void the_only_member_trains_alone_with_the_bits_of_an_all_reduce_among_three() {
    parameters = 1 << 18;
    options = TrainingOptions.of("ranker", "v1", 6, 1);
    start("a");
    open("a", master -> master.run(1).steps(3));
    model(3);
    open("a", master -> master.run(2).steps(6));
    float[] alone = model(6);
    fleet.close();

    start("a b c");
    open("a b c", master -> master.steps(6));
    assertThat(model(6)).isEqualTo(alone);
    assertThat(computing).containsExactly("a", "b", "c");
  }

  @Test
  void one_of_several_members_waits_for_a_second_node() {
    start("a b c");
    open("a");
    fleet.run(10);
    assertThat(computing).isEmpty();

    open("b");
    masterAfter(5);
    fleet.await(jobs.remove("b").shutdown());
    fleet.run(10);
    assertThat(taken).hasSizeLessThan(10);

    open("c");
    model(STEPS);
  }

  @Test
  void a_slow_gradient_on_the_masters_node_delays_no_heartbeat_and_no_checkpoint() {
    shardTime = Duration.ofSeconds(25);
    options =
        options.withLimits(
            new TrainingOptions.Limits(Duration.ofMinutes(2), Duration.ofSeconds(2), 1, 3));
    start("a b c");
    open("a b", master -> master.steps(3));
    String leader = masterAfter(2);
    TrainingMaster master = jobs.get(leader).master().orElseThrow();
    fleet.run(1);

    assertThat(computing).contains(leader);
    assertThat(fleet.report(leader.equals("a") ? "b" : "a", "training").number("step"))
        .isEqualTo(2);
    assertThat(fleet.await(master.report()).steps()).isEqualTo(3);
  }

  @Test
  void a_failed_job_fails_on_every_node_until_all_open_it_again() {
    start("a b c d e");
    brokenStep = 15;
    open("a b c d e");
    assertAllFail(CAUSE);
    for (String node : fleet.running()) {
      assertThat(fleet.report(node, "training").text("cause"))
          .contains("Exception")
          .doesNotContain(CAUSE);
      assertThat(fleet.await(Admin.of(fleet.on(node).environment()).page("/ready")).status())
          .isEqualTo(200);
    }

    brokenStep = -1;
    fleet.restartAll();
    open("a");
    assertAllFail(CAUSE);

    taken.clear();
    open("a b c d e");
    model(STEPS);
    assertThat(taken).startsWith(10L);
  }

  @Test
  void a_finished_job_stays_finished_and_refuses_other_steps() {
    start("a b c");
    open("a b c");
    String master = masterAfter(1);
    String digest = fleet.await(jobs.get(master).report()).orElseThrow().digest();
    float[] first = model(STEPS);

    fleet.restartAll();
    open(master);
    assertThat(fleet.await(jobs.get(master).report()).orElseThrow().digest()).isEqualTo(digest);
    assertThat(model(STEPS)).isEqualTo(first);
    open("a", builder -> builder.initial(new float[5]));
    assertAllFail("was opened with");

    open("a b c", builder -> builder.steps(STEPS + 5));
    assertAllFail("has an unnumbered run of 30 steps, but was opened with 35 steps");
    open("a b c", builder -> builder.run(0));
    assertThat(model(STEPS)).isEqualTo(first);
    assertThat(taken).hasSize(STEPS);
  }

  @Test
  void a_job_that_is_finished_early_stays_finished_if_its_master_closes_at_once() {
    start("a b c");
    open("a b c");
    TrainingJob leader = jobs.remove(masterAfter(5));
    CompletableFuture<TrainingReport> report = leader.master().orElseThrow().finish();
    leader.close();

    assertThat(model(fleet.await(report).steps())).isEqualTo(report.join().parameters());
    assertThat(taken).hasSizeLessThan(10);
  }

  @Test
  void each_run_may_use_other_nodes_and_survives_the_loss_of_its_master() {
    start("a b c d e f g");
    open("a b c", master -> master.run(1));
    String dead = masterAfter(15);
    fleet.node(dead).crash();
    jobs.remove(dead);
    float[] first = model(STEPS);

    fleet.restartAll();
    taken.clear();
    open("f g", master -> master.run(2));
    assertThat(model(STEPS)).isEqualTo(first);
    open("f g", master -> master.run(3));
    assertThat(model(STEPS)).isEqualTo(first);
    assertThat(taken).hasSize(2 * STEPS);
    assertThat(fleet.report("g", "training").texts("participants")).containsExactly("f", "g");

    open("d", master -> master.run(1));
    assertAllFail("superseded by run 3");
  }

  @ParameterizedTest
  @CsvSource({"2, true", "10, false"})
  void the_lease_decides_whether_a_job_resumes_within_five_seconds(int seconds, boolean resumes) {
    start("a b c d e");
    assertThatThrownBy(() -> open("a", master -> master.lease(Duration.ZERO)))
        .hasMessage("lease must be at least PT0.1S, was PT0S");
    open("a b c d e", master -> master.lease(Duration.ofSeconds(seconds)));
    String dead = masterAfter(15);
    fleet.node(dead).crash();
    jobs.remove(dead);
    taken.clear();

    fleet.run(5);
    assertThat(taken.contains(10L)).isEqualTo(resumes);
    model(STEPS);
  }

  @Test
  void a_master_waits_for_the_holders_of_the_recorded_checkpoint() {
    start("a b c d e");
    open("a b");
    masterAfter(15);
    List.of("a", "b").forEach(name -> fleet.node(name).crash());
    jobs.clear();
    taken.clear();

    open("c d e");
    fleet.run(60);
    assertThat(taken).isEmpty();
    assertThat(fleet.report("c", "training").text("cause")).contains("step 10 is on [a, b]");

    fleet.node("a").restart();
    open("a");
    model(STEPS);
    assertThat(taken).startsWith(10L);
  }

  @Test
  @Tag("slow")
  void a_run_that_lost_its_inputs_before_its_first_checkpoint_has_a_lineage() {
    start("a b c");
    open("a", master -> master.run(7));
    fleet.run(3);
    fleet.restartAll();
    fleet.ready();
    // An empty record, as after a restore.
    AgreedValue<byte[]> record = fleet.on("a").agreed("training-run.ranker");
    long version = fleet.await(record.read()).orElseThrow().version();
    assertThat(fleet.await(record.compareAndSet(version, new byte[] {1, 0, 0, 0}))).isTrue();

    open("a b", master -> master.run(7));
    assertThat(fleet.await(jobs.get("a").model()).metadata()).containsEntry("run", "7");
  }

  @ParameterizedTest
  @CsvSource({"old, old, true", "'', new, true", "old, '', true", "old, new, false"})
  void a_run_resumes_unless_it_knows_other_frozen_values(
      String before, String after, boolean resumes) {
    start("a b c");
    frozen = before;
    open("a b");
    masterAfter(15);
    fleet.restartAll();
    frozen = after;
    open("a b");

    if (resumes) {
      assertThat(fleet.await(jobs.get("a").model()).metadata()).doesNotContainKey("data");
    } else {
      assertAllFail("has other frozen values than the run: new, expected old");
    }
  }

  @Test
  void a_new_run_that_clips_refuses_weights_that_count_twice_and_a_stored_run_continues() {
    start("a b c");
    optimizer = optimizer.clipped(1);
    open("a b", master -> master.run(1));
    masterAfter(15);
    jobs.values().stream().map(TrainingJob::shutdown).toList().forEach(fleet::await);

    // As after an upgrade: the workers of the stored run now report their tied weights.
    repeats = true;
    open("a b", master -> master.run(1));
    model(STEPS);

    open("a b", master -> master.run(2));
    assertAllFail("call withStrictLayout()");

    repeats = false;
    options = TrainingOptions.of(options.job(), "strict", 2, 1);
    open("a b", master -> master.run(2));
    model(STEPS);
  }

  @Test
  void a_job_fails_if_its_only_worker_is_rejected() {
    start("a b c");
    open("a b", master -> master.initial(new float[5]));

    assertAllFail("has 4 parameters, expected 5");
  }

  @ParameterizedTest
  @CsvSource({"false, cluster", "false, job", "true, cluster"})
  void an_orderly_stop_repeats_no_step_and_keeps_the_bits(boolean residuals, String closed) {
    options = options.withCodec(residuals ? GradientCodec.topK(0.25) : GradientCodec.dense());
    start("a b c");
    open("a b c", master -> master.run(1));
    float[] undisturbed = model(STEPS);

    taken.clear();
    open("a b c", master -> master.run(2));
    String leaving = masterAfter(15);
    TrainingJob job = jobs.remove(leaving);
    fleet.await(closed.equals("job") ? job.shutdown() : fleet.on(leaving).shutdown());

    assertThat(model(STEPS)).isEqualTo(undisturbed);
    assertThat(taken).doesNotHaveDuplicates();
    assertThatThrownBy(() -> fleet.await(job.model())).hasCauseInstanceOf(RefusedException.class);
  }

  @Test
  void a_job_on_some_nodes_continues_when_its_master_is_removed() {
    start("a b c d e");
    open("a b c");
    String removed = masterAfter(15);
    jobs.remove(removed);
    fleet.await(fleet.remove(removed));
    fleet.node(removed).wipe();

    model(STEPS);
    assertThat(taken).doesNotHaveDuplicates();
  }
}
