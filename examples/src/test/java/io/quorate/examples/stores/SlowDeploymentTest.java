package io.quorate.examples.stores;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.quorate.consensus.cluster.Cluster;
import io.quorate.core.Environment;
import io.quorate.replication.training.BatchSource;
import io.quorate.replication.training.Loss;
import io.quorate.replication.training.MasterBuilder;
import io.quorate.replication.training.Optimizer;
import io.quorate.replication.training.StepContext;
import io.quorate.replication.training.TrainingJob;
import io.quorate.replication.training.TrainingMaster;
import io.quorate.replication.training.TrainingModel;
import io.quorate.replication.training.TrainingOptions;
import io.quorate.replication.training.TrainingWorker;
import java.time.Duration;
import java.util.Map;
import java.util.TreeMap;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Nodes of a job get new arguments one after another. */
@Tag("slow")
class SlowDeploymentTest {
  private static final int PAUSE_SECONDS = 40;
  private static final TrainingOptions OPTIONS =
      TrainingOptions.of("ranker", "v1", 1, 1)
          .withLimits(
              new TrainingOptions.Limits(Duration.ofSeconds(20), Duration.ofSeconds(2), 2, 3));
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

  private final Map<String, TrainingJob> jobs = new TreeMap<>();
  private Fleet<Cluster> fleet;
  private long run;
  private long steps = 4;
  private double rate = 1;
  private boolean isBroken;

  @AfterEach
  void close() {
    fleet.close();
  }

  private void start(String members, String trainers) {
    fleet = new Fleet<>(1, members, cluster -> cluster).ready();
    open(trainers);
    fleet.run(15);
  }

  private Loss gradient(float[] model, Long step, float[] sum, StepContext context) {
    fleet.sim.takeTime(Duration.ofSeconds(1));
    if (isBroken && step == 3) {
      throw new IllegalStateException("bad row");
    }
    sum[0] -= 1;
    return new Loss(1, 1);
  }

  private void open(String names) {
    for (String name : names.split(" ", -1)) {
      Environment node = fleet.on(name).environment();
      MasterBuilder master =
          TrainingMaster.builder(node, OPTIONS, Optimizer.sgd(rate))
              .initial(new float[1])
              .steps(steps)
              .acceptOtherSettings();
      jobs.put(
          name,
          TrainingJob.open(
              fleet.on(name),
              OPTIONS,
              master.run(run),
              TrainingWorker.builder(node, OPTIONS, this::gradient, BATCHES).parameters(1)));
    }
  }

  private void deploy(String names, int pauseSeconds) {
    for (String name : names.split(" ", -1)) {
      fleet.node(name).crash();
      fleet.node(name).restart();
      open(name);
      fleet.run(pauseSeconds);
    }
  }

  private TrainingModel model(String name) {
    return fleet.await(jobs.get(name).model());
  }

  private long attempt() {
    return fleet.report("a", "training").number("attempt");
  }

  @Test
  void a_run_waits_until_its_last_node_has_the_new_rate() {
    steps = 70;
    start("a b c", "a b c");
    rate = 2;
    deploy("a b", PAUSE_SECONDS);
    assertThat(attempt()).isEqualTo(1);
    assertThat(fleet.succeeds(jobs.get("a").ready())).isTrue();
    assertThat(fleet.report("a", "training").reports("problems")).hasSize(1);

    deploy("c", 1);
    assertThat(model("a").parameters()).isEqualTo(model("c").parameters());
    assertThat(model("b").parameters()[0]).isGreaterThan(70);
    assertThat(fleet.report("a", "training").has("request")).isFalse();
  }

  @Test
  void a_quick_majority_changes_nothing_and_names_the_node_that_blocks_it() {
    steps = 70;
    start("a b c", "a b c");
    rate = 2;
    deploy("a b", 1);
    fleet.run(PAUSE_SECONDS);

    assertThat(attempt()).isEqualTo(1);
    assertThat(fleet.report("a", "training").reports("problems").toString())
        .contains("blocked by [c]");
  }

  @Test
  void two_nodes_retry_a_run_in_time_while_the_third_is_down() {
    isBroken = true;
    start("a b c", "a b c");
    assertThatThrownBy(() -> model("c")).hasMessageContaining("bad row");
    isBroken = false;
    fleet.node("c").crash();
    deploy("a b", 1);

    assertThat(model("a").step()).isEqualTo(4);
  }

  @Test
  void the_remedy_for_a_blocked_retry_is_to_restart_the_node_that_blocks_it() {
    isBroken = true;
    start("a b c", "a b c");
    assertThatThrownBy(() -> model("c")).hasMessageContaining("bad row");
    isBroken = false;
    deploy("a b", 1);
    // The nodes get the recorded failure after 30 s, and report their request 30 s later.
    fleet.run(2 * PAUSE_SECONDS);

    assertThat(fleet.report("a", "training").reports("problems").toString())
        .contains("restart c too")
        .doesNotContain("restart a");
    deploy("c", 1);
    assertThat(model("c").step()).isEqualTo(4);
  }

  @Test
  void each_deployment_retries_a_failed_run_once() {
    isBroken = true;
    start("a b c", "a b");
    deploy("a b", PAUSE_SECONDS);
    assertThatThrownBy(() -> model("b")).hasMessageContaining("bad row");
    assertThat(attempt()).isEqualTo(2);

    isBroken = false;
    deploy("a b", PAUSE_SECONDS);
    assertThat(model("b").step()).isEqualTo(4);
  }

  @Test
  void a_stopped_node_does_not_prevent_a_change_but_a_restarting_one_does() {
    steps = 500;
    start("a b c", "a b c");
    rate = 2;
    deploy("a b", PAUSE_SECONDS);
    rate = 1;
    fleet.node("c").crash();
    fleet.run(12);
    fleet.node("c").restart();
    open("c");
    fleet.run(PAUSE_SECONDS);
    assertThat(attempt()).isEqualTo(1);

    fleet.node("c").crash();
    fleet.run(60);
    assertThat(attempt()).isEqualTo(2);
  }

  @ParameterizedTest
  @ValueSource(strings = {"rolled back", "closed", "crashed", "different"})
  void only_an_equal_request_of_an_open_job_counts(String canary) {
    steps = 500;
    start("a b c", "a b");
    rate = canary.equals("different") ? 3 : 2;
    deploy("b", PAUSE_SECONDS);
    rate = 1;
    switch (canary) {
      case "rolled back" -> deploy("b", 1);
      case "closed" -> jobs.get("b").close();
      case "crashed" -> fleet.node("b").crash();
      default -> assertThat(fleet.report("b", "training").text("request")).contains("settings");
    }
    rate = 2;
    deploy("a", PAUSE_SECONDS);

    assertThat(attempt()).isEqualTo(1);
  }

  @Test
  void two_of_five_nodes_begin_the_next_run_and_one_does_not() {
    run = 1;
    start("a b c d e", "a b c d e");
    run = 2;
    deploy("a", PAUSE_SECONDS);
    assertThat(attempt()).isEqualTo(1);

    open("b");
    assertThat(model("a").step()).isEqualTo(4);
  }

  @Test
  void a_wait_for_a_run_ends_once_no_node_is_left_to_open_it() {
    run = 1;
    start("a b c", "a b c");
    run = 2;
    open("a");
    run = 3;
    open("b");
    fleet.run(PAUSE_SECONDS);
    assertThat(fleet.report("a", "training").number("awaitedRun")).isEqualTo(2);

    fleet.node("c").crash();
    assertThatThrownBy(() -> model("a")).hasMessageContaining("superseded by run 3");
    open("a");
    assertThat(model("b").step()).isEqualTo(4);
  }
}
