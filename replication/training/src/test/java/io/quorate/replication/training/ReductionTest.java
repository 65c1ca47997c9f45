package io.quorate.replication.training;

import static org.assertj.core.api.Assertions.assertThat;

import io.quorate.core.MemoryBudget;
import io.quorate.core.scale.Scale;
import io.quorate.core.sim.NetworkOptions;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.function.UnaryOperator;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;
import org.junit.jupiter.params.provider.ValueSource;

/** The workers add the gradients, and each applies the sum. */
class ReductionTest {
  private static final long MODEL_BYTES = 4L * ReductionCampaign.PARAMETERS;
  private static final long GIGABIT = 1_000_000_000;

  /** The bytes that the master moves in a step, in models; and its time, in ideal rings. */
  private record Cost(double traffic, double time) {}

  private static Cost cost(int workers, int parameters, UnaryOperator<MasterBuilder> setting) {
    try (Fleet fleet = new Fleet(1, Fleet.job(workers), parameters, workers)) {
      fleet.sim.network().bandwidth(GIGABIT);
      // One message in a thousand still takes a hundred times as long.
      fleet
          .sim
          .network()
          .options(NetworkOptions.lan().withLatency(Duration.ofNanos(10_000), Duration.ZERO));
      Traffic traffic = new Traffic();
      setting.apply(fleet.master(traffic.of(fleet.environment()), 100)).open();
      fleet.runSteps(3);
      long bytes = traffic.bytes();
      long nanos = fleet.sim.nowNanos();
      fleet.runSteps(2);
      double model = 4.0 * parameters;
      double ringNanos = 2.0 * (workers - 1) / workers * model * 8;
      return new Cost(
          (traffic.bytes() - bytes) / 2.0 / model,
          (fleet.sim.nowNanos() - nanos) / 2.0 / ringNanos);
    }
  }

  static IntStream workerCounts() {
    return IntStream.of(8, Scale.of(16, 32));
  }

  @Tag("campaign")
  @ParameterizedTest
  @MethodSource("workerCounts")
  void a_step_costs_the_master_one_model_and_takes_about_as_long_as_a_ring(int workers) {
    assertCost(workers, 1.3);
  }

  static void assertCost(int workers, double maxRings) {
    int parameters = 1_500_000;
    Cost cost = cost(workers, parameters, builder -> builder);
    System.out.println(workers + " workers, " + parameters + " parameters: " + cost);

    assertThat(cost.traffic()).isBetween(1.0, 1.2);
    assertThat(cost.time()).isBetween(1.0, maxRings);
  }

  @Test
  void a_master_that_adds_all_moves_two_models_for_each_worker() {
    Cost cost = cost(4, ReductionCampaign.PARAMETERS, MasterBuilder::reduceOnMaster);

    assertThat(cost.traffic()).isBetween(7.0, 9.0);
    assertThat(cost.time()).isGreaterThan(2);
  }

  @Tag("slow")
  @Test
  void the_result_has_the_bits_of_a_master_that_adds_all() {
    ReductionCampaign.run(2);
  }

  @Tag("campaign")
  @Test
  void kills_pauses_stragglers_and_partitions_change_no_bit() {
    Scale.seeds(0, 4, 100).forEach(seed -> Scale.run(seed, ReductionCampaign::run));
  }

  @Tag("campaign")
  @Test
  void workers_that_die_or_freeze_in_any_phase_of_a_step_change_no_bit() {
    int cases = StepPhaseCampaign.CASES;
    Scale.seeds(0, cases, 20 * cases).forEach(seed -> Scale.run(seed, StepPhaseCampaign::run));
  }

  @Tag("campaign")
  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void a_busy_link_slows_the_job_and_loses_no_worker(boolean amongWorkers) {
    // The first step may move two models for each worker, and is reported if it takes a minute.
    int parameters = 500_000;
    try (Fleet fleet = new Fleet(1, Fleet.job(16), parameters, 16)) {
      long bits = amongWorkers ? 10_000_000 : 100_000_000;
      fleet.sim.network().bandwidth(Fleet.MASTER, bits);
      MasterBuilder builder = fleet.master(100);
      (amongWorkers ? builder : builder.reduceOnMaster()).open();
      fleet.runSteps(4);

      double linkNanos = (amongWorkers ? 1 : 2 * 16) * 32e9 * parameters / bits;
      assertThat((double) fleet.steps.get(3).durationNanos()).isLessThan(linkNanos / 0.7);
      assertThat(fleet.events).isEmpty();
    }
  }

  @ParameterizedTest
  @ValueSource(ints = {2, 5})
  void a_job_continues_within_a_second_after_a_worker_is_killed(int workers) {
    try (Fleet fleet = new Fleet(1, Fleet.job(workers), ReductionCampaign.PARAMETERS, workers)) {
      fleet.computing = context -> Duration.ofMillis(50);
      fleet.master(100).open();
      fleet.runSteps(3);
      fleet.sim.run(Duration.ofMillis(40));
      fleet.workers.get(0).kill();
      fleet.runSteps(2);

      assertThat(fleet.steps).allMatch(step -> step.durationNanos() < 1_000_000_000);
    }
  }

  /** Three workers with three shards each, whose steps are mostly transfers. */
  private static Fleet holding(long budgetBytes) {
    Fleet fleet = new Fleet(1, Fleet.job(9), ReductionCampaign.PARAMETERS, 0);
    fleet.budgetBytes = budgetBytes;
    fleet.stride = 61;
    fleet.sim.network().bandwidth(100_000_000);
    fleet.computing = context -> Duration.ofMillis(100);
    for (int i = 0; i < 3; i++) {
      fleet.addWorker();
    }
    fleet.master(100).open();
    fleet.runSteps(2);
    return fleet;
  }

  private static void runUntilAllAreBegun(Fleet fleet) {
    assertThat(fleet.steps.get(1).bytesUp()).as("the sum alone").isEqualTo(MODEL_BYTES);
    fleet.computations = 0;
    fleet.sim.runUntil(() -> fleet.computations == 9, Fleet.TIMEOUT);
  }

  @Test
  void a_firewall_moves_the_step_to_the_master_after_one_attempt() {
    try (Fleet fleet = holding(Long.MAX_VALUE)) {
      runUntilAllAreBegun(fleet);
      fleet.sim.network().block(fleet.workers.get(0).id(), fleet.workers.get(1).id());
      fleet.runSteps(1);

      assertThat(fleet.steps.get(2).bytesUp()).isGreaterThanOrEqualTo(9 * MODEL_BYTES);
      assertThat(fleet.computations).isEqualTo(2 * 9 + fleet.steps.get(2).copiesStarted());
    }
  }

  @Test
  void only_the_shards_of_a_leaving_worker_are_computed_again() {
    try (Fleet fleet = holding(Long.MAX_VALUE)) {
      runUntilAllAreBegun(fleet);
      CompletableFuture<Void> left = fleet.workers.get(0).service().shutdown();
      fleet.runSteps(1);

      assertThat(fleet.computations).isEqualTo(9 + 3);
      fleet.await(left);
      assertThat(fleet.events).containsExactly("gone");
    }
  }

  @Test
  void workers_without_room_for_their_sums_stay_within_the_budget_and_deliver_each_result() {
    // Three vectors for computing, and no room for a second gradient.
    try (Fleet fleet = holding(7 * MODEL_BYTES / 2)) {
      MemoryBudget budget = MemoryBudget.of(fleet.workers.get(0).environment());
      long[] most = {0};
      fleet.sim.every(Duration.ofMillis(20), () -> most[0] = Math.max(most[0], budget.usedBytes()));
      fleet.computations = 0;
      fleet.runSteps(4);

      assertThat(most[0]).isLessThan(MODEL_BYTES / 2);
      assertThat(fleet.steps).allMatch(step -> step.bytesUp() >= 9 * MODEL_BYTES);
      assertThat(fleet.computations).isLessThan(9 * 5);
    }
  }

  @Test
  void a_worker_whose_cancelled_gradient_keeps_running_is_not_lost() {
    try (Fleet fleet = new Fleet(1, Fleet.job(4), 1_000, 4)) {
      fleet.computing =
          context -> Duration.ofSeconds(context.shard() == 0 && context.attempt() == 0 ? 9 : 1);
      fleet.master(100).open();
      fleet.runSteps(4);

      assertThat(fleet.steps.get(0).copiesStarted()).isPositive();
      assertThat(fleet.events).isEmpty();
    }
  }

  @Test
  void few_results_wait_for_a_late_shard_which_is_then_copied() {
    try (Fleet fleet = new Fleet(1, Fleet.job(32), 1_000, 2)) {
      List<Integer> begun = new ArrayList<>();
      fleet.computing =
          context -> {
            boolean late = context.step() == 1 && context.shard() == 0 && context.attempt() == 0;
            if (context.step() == 1) {
              begun.add(context.shard());
            }
            return Duration.ofMillis(late ? 60_000 : 50);
          };
      fleet.master(100).bufferBytes(4 * 4_000).open();
      fleet.runSteps(2);

      assertThat(begun.lastIndexOf(0)).isLessThanOrEqualTo(4);
      assertThat(fleet.steps.get(1).durationNanos()).isLessThan(5_000_000_000L);
    }
  }

  @Test
  @Tag("slow")
  void sixteen_workers_compute_at_once_although_the_master_has_room_for_three_results() {
    List<String> digests = new ArrayList<>();
    List<Double> speedUps = new ArrayList<>();
    for (boolean onMaster : List.of(false, true)) {
      try (Fleet fleet = new Fleet(1, Fleet.job(16), ReductionCampaign.PARAMETERS, 16)) {
        fleet.sim.network().bandwidth(10 * GIGABIT);
        fleet.computing = context -> Duration.ofSeconds(2);
        MasterBuilder master = fleet.master(4).bufferBytes(3 * MODEL_BYTES);
        digests.add(fleet.digest(onMaster ? master.reduceOnMaster() : master));
        speedUps.add(16 * 2e9 / fleet.steps.get(2).durationNanos());
      }
    }
    System.out.println("16 workers against one, with and without an all-reduce: " + speedUps);

    assertThat(speedUps.get(0)).isGreaterThan(0.9 * 16);
    assertThat(speedUps.get(1)).isLessThan(3);
    assertThat(digests).containsOnly(digests.get(0));
  }
}
