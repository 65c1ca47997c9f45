package io.quorate.replication.training;

import static org.assertj.core.api.Assertions.assertThat;

import io.quorate.replication.checkpoint.CheckpointId;
import io.quorate.replication.checkpoint.CheckpointInfo;
import io.quorate.replication.checkpoint.CheckpointOptions;
import io.quorate.replication.checkpoint.CheckpointStore;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Test;

/** The best checkpoint of a job follows it to an empty disk. */
class ArchivedBestTest {
  private final MemoryBucket bucket = new MemoryBucket();

  /** Continues the job on an empty disk, and returns the step of its best checkpoint. */
  private long train(Fleet fleet, int steps, int bestStep) {
    fleet.addWorker();
    fleet.store =
        CheckpointStore.open(fleet.environment(), CheckpointOptions.in("disk" + steps), bucket);
    try (CheckpointStore store = fleet.store;
        TrainingMaster master =
            fleet.master(steps).keepBest(model -> Math.abs(model.step() - bestStep)).open()) {
      long best = fleet.await(master.best()).orElseThrow().step();
      fleet.await(store.whenArchived());
      assertThat(fleet.await(store.pinnedBy("best of job"))).hasSize(1);
      return best;
    }
  }

  @Test
  void a_new_machine_finds_the_best_checkpoint_and_unpins_it_for_a_better_one() {
    TrainingOptions.Limits limits =
        new TrainingOptions.Limits(Duration.ofMinutes(1), Duration.ofSeconds(2), 2, 3);
    try (Fleet fleet = new Fleet(1, Fleet.job(2).withLimits(limits), 10, 0)) {
      fleet.computing = _ -> Duration.ofMillis(100);
      assertThat(train(fleet, 20, 6)).isEqualTo(6);
      assertThat(train(fleet, 40, 6)).isEqualTo(6);
      assertThat(bucket.list()).hasSize(4);

      assertThat(train(fleet, 60, 58)).isEqualTo(58);
      assertThat(bucket.list()).hasSize(3);
    }
  }

  @Test
  void a_new_run_on_a_new_machine_leaves_the_previous_runs_best_checkpoint_in_the_archive() {
    TrainingOptions.Limits limits =
        new TrainingOptions.Limits(Duration.ofMinutes(1), Duration.ofSeconds(2), 2, 3);
    try (Fleet fleet = new Fleet(1, Fleet.job(2).withLimits(limits), 10, 0)) {
      fleet.computing = _ -> Duration.ofMillis(100);
      List<CheckpointId> best = new ArrayList<>();
      for (int run = 1; run <= 3; run++) {
        fleet.addWorker();
        fleet.store =
            CheckpointStore.open(fleet.environment(), CheckpointOptions.in("disk" + run), bucket);
        try (CheckpointStore store = fleet.store;
            TrainingMaster master =
                fleet.master(20).run(run).keepBest(model -> Math.abs(model.step() - 6)).open()) {
          best.addFirst(fleet.await(master.best()).orElseThrow().id());
          fleet.await(store.whenArchived());

          assertThat(fleet.await(store.pinnedBy("best of job")))
              .isEqualTo(best.subList(0, Math.min(run, 2)));
        }
      }
    }
  }

  /** Runs a night on an empty disk, and returns the pins afterwards, the night's own first. */
  private List<CheckpointId> pinsAfterNight(Fleet fleet, int run, boolean fails) {
    fleet.addWorker();
    fleet.computing =
        context -> {
          if (fails && context.step() == 9) {
            throw new IllegalStateException("bad data");
          }
          return Duration.ofMillis(100);
        };
    fleet.store =
        CheckpointStore.open(fleet.environment(), CheckpointOptions.in("disk" + run), bucket);
    try (CheckpointStore store = fleet.store;
        TrainingMaster master =
            fleet.master(20).run(run).keepBest(model -> Math.abs(model.step() - 6)).open()) {
      assertThat(fleet.succeeds(master.report())).isEqualTo(!fails);
      CheckpointInfo best = fleet.await(master.best()).orElseThrow();
      assertThat(fleet.await(TrainingModel.read(store, best)).metadata())
          .containsOnlyKeys("model", "step");
      fleet.await(store.whenArchived());
      List<CheckpointId> pins = fleet.await(store.pinnedBy("best of job"));
      assertThat(pins).startsWith(best.id());
      return pins;
    }
  }

  @Test
  void the_last_finished_run_keeps_its_best_checkpoint_until_another_run_has_finished() {
    TrainingOptions.Limits limits =
        new TrainingOptions.Limits(Duration.ofMinutes(1), Duration.ofSeconds(2), 2, 3);
    try (Fleet fleet = new Fleet(1, Fleet.job(2).withLimits(limits), 10, 0)) {
      CheckpointId good = pinsAfterNight(fleet, 1, false).getFirst();
      assertThat(pinsAfterNight(fleet, 2, true)).hasSize(2).endsWith(good);
      assertThat(pinsAfterNight(fleet, 3, true)).hasSize(3).endsWith(good);
      assertThat(pinsAfterNight(fleet, 4, true)).hasSize(3).endsWith(good);
      CheckpointId next = pinsAfterNight(fleet, 5, false).getFirst();

      assertThat(pinsAfterNight(fleet, 6, false)).hasSize(2).endsWith(next);
    }
  }

  @Test
  void a_slow_search_for_pins_lets_no_new_checkpoint_go_unvalidated() {
    TrainingOptions.Limits limits =
        new TrainingOptions.Limits(Duration.ofMinutes(1), Duration.ofSeconds(2), 2, 3);
    try (Fleet fleet = new Fleet(1, Fleet.job(2).withLimits(limits), 10, 0)) {
      fleet.computing = _ -> Duration.ofMillis(100);
      train(fleet, 20, 6);
      bucket.beforeRead =
          name -> {
            if (name.startsWith("quorate-pin-")) {
              fleet.sim.takeTime(Duration.ofSeconds(1));
            }
          };

      assertThat(train(fleet, 40, 24)).isEqualTo(24);
    }
  }
}
