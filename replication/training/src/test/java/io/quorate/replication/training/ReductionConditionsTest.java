package io.quorate.replication.training;

import static org.assertj.core.api.Assertions.assertThat;

import io.quorate.core.NodeId;
import java.time.Duration;
import java.util.function.BiConsumer;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

/** Lasting conditions must not make the reduction among workers much slower than the master's. */
@Tag("campaign")
class ReductionConditionsTest {
  private static final int STEPS = 16;
  private static final int WORKERS = 5;

  /** Each action runs before each step after the calm ones, and counts these steps from 0. */
  enum Condition {
    CALM((fleet, step) -> {}),
    ONE_SLOW_LINK((fleet, step) -> fleet.sim.network().bandwidth(worker(1), 10_000_000)),
    ONE_BLOCKED_PAIR((fleet, step) -> fleet.sim.network().block(worker(1), worker(2))),
    FIREWALL((fleet, step) -> {
      for (int pair = 0; pair < WORKERS * WORKERS; pair++) {
        if (pair / WORKERS != pair % WORKERS) {
          fleet.sim.network().block(worker(pair / WORKERS), worker(pair % WORKERS));
        }
      }
    }),
    REPEATED_PAUSES((fleet, step) -> fleet.workers.get(1).pause(Duration.ofMillis(800))),
    ROLLING_REPLACEMENT((fleet, step) -> {
      fleet.addWorker();
      fleet.sim.run(Duration.ofMillis(step * 7L));
      fleet.workers.get(step).service().close();
    }),
    CRASH_LOOP((fleet, step) -> {
      fleet.sim.run(Duration.ofMillis(step * 7L));
      fleet.workers.get(1).kill();
      fleet.workers.get(1).restart();
    }),
    BROKEN_CONNECTIONS((fleet, step) -> {
      fleet.sim.run(Duration.ofMillis(step * 7L));
      fleet.sim.network().breakConnections(worker(step % WORKERS), Fleet.MASTER);
    });

    @SuppressWarnings("ImmutableEnumChecker") // The actions have no state.
    final BiConsumer<Fleet, Integer> action;

    Condition(BiConsumer<Fleet, Integer> action) {
      this.action = action;
    }
  }

  private record Outcome(double lastStepsSeconds, String digest) {}

  private static NodeId worker(int index) {
    return NodeId.of("w" + index);
  }

  private static Outcome run(Condition condition, int calmSteps, boolean amongWorkers) {
    try (Fleet fleet = new Fleet(1, Fleet.job(WORKERS), ReductionCampaign.PARAMETERS, WORKERS)) {
      fleet.sim.network().bandwidth(1_000_000_000);
      fleet.computing = context -> Duration.ofMillis(100);
      MasterBuilder builder = fleet.master(STEPS);
      TrainingMaster master = (amongWorkers ? builder : builder.reduceOnMaster()).open();
      fleet.runSteps(calmSteps);
      for (int step = 0; fleet.steps.size() < STEPS; step++) {
        int done = fleet.steps.size();
        condition.action.accept(fleet, step);
        fleet.sim.runUntil(() -> fleet.steps.size() > done, Fleet.TIMEOUT);
      }
      return new Outcome(
          fleet.steps.stream().skip(STEPS - 5).mapToLong(StepStats::durationNanos).sum() / 1e9,
          fleet.await(master.report()).digest());
    }
  }

  @ParameterizedTest
  @EnumSource
  void the_bits_are_equal_and_the_job_soon_is_about_as_fast_as_on_the_master(Condition condition) {
    compare(condition, 3);
  }

  @ParameterizedTest
  @EnumSource(names = {"ONE_SLOW_LINK", "ONE_BLOCKED_PAIR", "FIREWALL"})
  void a_link_that_is_bad_from_the_first_step_is_noticed_too(Condition condition) {
    compare(condition, 0);
  }

  private static void compare(Condition condition, int calmSteps) {
    Outcome onMaster = run(condition, calmSteps, false);
    Outcome amongWorkers = run(condition, calmSteps, true);

    assertThat(amongWorkers.digest()).isEqualTo(onMaster.digest());
    assertThat(amongWorkers.lastStepsSeconds()).isLessThan(1.5 * onMaster.lastStepsSeconds());
  }
}
