package io.quorate.replication.training;

import static org.assertj.core.api.Assertions.assertThat;

import io.quorate.core.sim.NetworkOptions;
import java.time.Duration;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Large models under conditions of production. */
@Tag("campaign")
class TrainingConditionsTest {
  private static final int PARAMETERS = ReductionCampaign.PARAMETERS;
  private static final int STEPS = 8;

  private static String undisturbed(TrainingOptions options) {
    try (Fleet fleet = new Fleet(0, options, PARAMETERS, 1)) {
      return fleet.digest(fleet.master(STEPS));
    }
  }

  @Test
  void between_continents_a_step_takes_few_round_trips() {
    try (Fleet fleet = new Fleet(1, Fleet.job(4), PARAMETERS, 4)) {
      fleet
          .sim
          .network()
          .options(NetworkOptions.lan().withLatency(Duration.ofMillis(75), Duration.ZERO));

      assertThat(fleet.digest(fleet.master(STEPS))).isEqualTo(undisturbed(fleet.options));
      assertThat(fleet.steps.get(STEPS - 1).durationNanos()).isLessThan(12 * 150_000_000L);
      assertThat(fleet.events).isEmpty();
    }
  }

  @Test
  void local_steps_several_lanes_and_idle_workers_change_no_bit() {
    TrainingOptions options = Fleet.job(5).withSync(new SyncPolicy.LocalSgd(2, 0.01));
    try (Fleet fleet = new Fleet(1, options, PARAMETERS, 0)) {
      fleet.lanes = 3;
      IntStream.range(0, 7).forEach(i -> fleet.addWorker());

      assertThat(fleet.digest(fleet.master(STEPS))).isEqualTo(undisturbed(options));
      assertThat(fleet.steps.get(STEPS - 1).bytesUp()).isEqualTo(4L * PARAMETERS);
    }
  }

  @Test
  void a_new_master_of_the_same_term_and_a_failing_gradient_change_no_bit() {
    for (int seed = 0; seed < 5; seed++) {
      try (Fleet fleet = new Fleet(seed, Fleet.job(4), PARAMETERS, 4)) {
        fleet.sim.network().bandwidth(1_000_000_000);
        fleet.computing =
            context -> {
              if (context.step() == 5 && context.shard() == 1 && context.attempt() == 0) {
                throw new IllegalStateException("a broken device");
              }
              return Duration.ZERO;
            };
        TrainingMaster first = fleet.master(STEPS).term(0).open();
        fleet.runSteps(3);
        fleet.sim.run(Duration.ofMillis(5L * seed));
        first.close();

        assertThat(fleet.digest(fleet.master(STEPS).term(0))).isEqualTo(undisturbed(fleet.options));
      }
    }
  }

  @Test
  void large_residuals_are_handed_over_on_a_slow_link() {
    TrainingOptions options = Fleet.job(4).withCodec(GradientCodec.topK(0.01));
    try (Fleet fleet = new Fleet(1, options, PARAMETERS, 2)) {
      TrainingMaster master = fleet.master(STEPS).open();
      fleet.runSteps(3);
      fleet.sim.network().bandwidth(2_000_000);
      fleet.workers.get(0).service().close();
      fleet.await(fleet.workers.get(0).service().ended());
      fleet.workers.get(0).kill();
      fleet.sim.run(Duration.ofSeconds(1));
      fleet.addWorker();

      assertThat(fleet.await(master.report()).digest()).isEqualTo(undisturbed(options));
      assertThat(fleet.events).doesNotContain("rollback");
    }
  }

  @Test
  void workers_that_leave_at_the_same_moment_cost_no_step() {
    TrainingOptions options = Fleet.job(6).withCodec(GradientCodec.int8());
    try (Fleet fleet = new Fleet(1, options, PARAMETERS, 3)) {
      TrainingMaster master = fleet.master(STEPS).open();
      fleet.runSteps(3);
      fleet.workers.forEach(worker -> worker.service().close());
      fleet.sim.run(Duration.ofSeconds(5));
      fleet.addWorker();

      assertThat(fleet.await(master.report()).digest()).isEqualTo(undisturbed(options));
      assertThat(fleet.events).doesNotContain("rollback");
    }
  }

  @Test
  void a_state_that_is_too_large_to_copy_is_saved_before_it_changes() {
    try (Fleet fleet = new Fleet(1, Fleet.job(2), PARAMETERS, 2)) {
      TrainingMaster first = fleet.master(STEPS).bufferBytes(1).open();
      fleet.runSteps(3);
      fleet.sim.node(Fleet.MASTER).disk().stall(Duration.ofSeconds(20));
      fleet.await(first.checkpoint());
      first.close();

      assertThat(fleet.digest(fleet.master(STEPS))).isEqualTo(undisturbed(fleet.options));
    }
  }

  @Test
  void a_job_without_lock_step_takes_a_lower_rate_and_a_checkpoint() {
    try (Fleet fleet = new Fleet(1, Fleet.job(3).withSync(new SyncPolicy.Async()), 10, 2)) {
      fleet.computing = context -> Duration.ofMillis(50);
      TrainingMaster master = fleet.master(1_000).open();
      fleet.runSteps(5);
      fleet.await(master.scaleRate(1e-30));
      float[] before = fleet.await(TrainingModel.newest(fleet.store)).orElseThrow().parameters();
      fleet.runSteps(5);

      assertThat(fleet.await(master.finish()).parameters()).isEqualTo(before).doesNotContain(0);
    }
  }
}
