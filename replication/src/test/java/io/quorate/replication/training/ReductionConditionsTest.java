package io.quorate.replication.training;

import static org.assertj.core.api.Assertions.assertThat;

import io.quorate.core.NodeId;
import java.time.Duration;
import java.util.function.BiConsumer;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

/** The reduction among workers under faults that last or recur in every step. */
@Tag("campaign")
class ReductionConditionsTest {
  private static final int STEPS = 12;
  private static final int WORKERS = 5;

  /** Each action runs before each step but the first three, which it counts from 0. */
  enum Condition {
    CALM((fleet, step) -> {}),
    ONE_SLOW_LINK((fleet, step) -> fleet.sim.network().bandwidth(worker(1), 10_000_000)),
    ONE_BLOCKED_PAIR((fleet, step) -> fleet.sim.network().block(worker(1), worker(2))),
    FIREWALL(
        (fleet, step) -> {
          for (int pair = 0; pair < WORKERS * WORKERS; pair++) {
            if (pair / WORKERS != pair % WORKERS) {
              fleet.sim.network().block(worker(pair / WORKERS), worker(pair % WORKERS));
            }
          }
        }),
    REPEATED_PAUSES((fleet, step) -> fleet.workers.get(1).pause(Duration.ofMillis(800))),
    ROLLING_REPLACEMENT(
        (fleet, step) -> {
          fleet.addWorker();
          fleet.sim.run(Duration.ofMillis(step * 7L));
          fleet.workers.get(step).service().close();
        }),
    CRASH_LOOP(
        (fleet, step) -> {
          fleet.sim.run(Duration.ofMillis(step * 7L));
          fleet.workers.get(1).kill();
          fleet.workers.get(1).restart();
        }),
    BROKEN_CONNECTIONS(
        (fleet, step) -> {
          fleet.sim.run(Duration.ofMillis(step * 7L));
          fleet.sim.network().breakConnections(worker(step % WORKERS), Fleet.MASTER);
        });

    @SuppressWarnings("ImmutableEnumChecker") // The actions have no state.
    final BiConsumer<Fleet, Integer> action;

    Condition(BiConsumer<Fleet, Integer> action) {
      this.action = action;
    }
  }

  private static NodeId worker(int index) {
    return NodeId.of("w" + index);
  }

  private static String digest(Condition condition, boolean amongWorkers) {
    try (Fleet fleet = new Fleet(1, Fleet.job(WORKERS), ReductionCampaign.PARAMETERS, WORKERS)) {
      fleet.sim.network().bandwidth(1_000_000_000);
      fleet.computing = context -> Duration.ofMillis(100);
      MasterBuilder builder = fleet.master(STEPS);
      TrainingMaster master = (amongWorkers ? builder : builder.reduceOnMaster()).open();
      fleet.runSteps(3);
      for (int step = 0; fleet.steps.size() < STEPS; step++) {
        int done = fleet.steps.size();
        condition.action.accept(fleet, step);
        fleet.sim.runUntil(() -> fleet.steps.size() > done, Fleet.PATIENCE);
      }
      return fleet.await(master.report()).digest();
    }
  }

  @ParameterizedTest
  @EnumSource
  void the_job_ends_with_the_bits_of_a_master_that_adds_all(Condition condition) {
    assertThat(digest(condition, true)).isEqualTo(digest(condition, false));
  }
}
