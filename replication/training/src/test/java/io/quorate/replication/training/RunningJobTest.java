package io.quorate.replication.training;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.assertj.core.api.Assertions.within;

import io.quorate.core.Environment;
import io.quorate.core.RefusedException;
import io.quorate.replication.checkpoint.CheckpointId;
import io.quorate.replication.checkpoint.CheckpointInfo;
import java.nio.file.Path;
import java.time.Duration;
import java.time.LocalDate;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.function.BiFunction;
import java.util.function.ToDoubleFunction;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;

/** The control of a job while it runs, and workers that come and go. */
class RunningJobTest {
  static Stream<TrainingOptions> jobs() {
    GradientCodec topK = GradientCodec.topK(0.1);
    return Stream.of(GradientCodec.dense(), topK, topK.withResidual(GradientCodec.oneBit()))
        .map(Fleet.job(4)::withCodec);
  }

  private static Fleet fleet(long seed, TrainingOptions options) {
    Fleet fleet = new Fleet(seed, options, 50, 3);
    fleet.computing = context -> Duration.ofMillis(100 + 20 * context.shard());
    return fleet;
  }

  private static String undisturbed(TrainingOptions options, int steps) {
    try (Fleet fleet = fleet(0, options)) {
      return fleet.digest(fleet.master(steps));
    }
  }

  @ParameterizedTest
  @MethodSource("jobs")
  void workers_that_leave_in_an_orderly_way_cost_no_step(TrainingOptions options) {
    try (Fleet fleet = fleet(1, options)) {
      TrainingMaster master = fleet.master(60).open();
      for (int i = 0; i < 12; i++) {
        fleet.sim.run(Duration.ofMillis(900 + 37 * i));
        fleet.addWorker();
        fleet.workers.get(i).service().close();
      }

      assertThat(fleet.await(master.report()).digest()).isEqualTo(undisturbed(options, 60));
      assertThat(fleet.steps).hasSize(60);
      assertThat(fleet.events).contains("gone").doesNotContain("rollback");
    }
  }

  @ParameterizedTest
  @MethodSource("jobs")
  void a_job_ends_although_workers_crash_more_often_than_checkpoints_are_due(
      TrainingOptions options) {
    try (Fleet fleet = fleet(1, options)) {
      CompletableFuture<TrainingReport> report = fleet.master(150).open().report();
      for (int i = 0; i < 60 && !report.isDone(); i++) {
        fleet.sim.run(Duration.ofSeconds(8));
        fleet.addWorker();
        fleet.workers.get(i).crash();
      }

      assertThat(report).isDone();
      assertThat(report.join().digest()).isEqualTo(undisturbed(options, 150));
    }
  }

  @ParameterizedTest
  @MethodSource("jobs")
  void a_new_master_resumes_from_a_requested_checkpoint_with_the_same_bits(
      TrainingOptions options) {
    try (Fleet fleet = fleet(1, options)) {
      TrainingMaster first = fleet.master(30).open();
      fleet.runSteps(7);
      long step = fleet.await(first.checkpoint()).step();
      first.close();
      fleet.steps.clear();

      assertThat(step).isBetween(7L, 9L);
      assertThat(fleet.digest(fleet.master(30))).isEqualTo(undisturbed(options, 30));
      assertThat(fleet.steps).hasSize(30 - (int) step);
    }
  }

  @ParameterizedTest
  @MethodSource("jobs")
  void a_lower_rate_applies_from_the_reported_step_and_survives_its_master(
      TrainingOptions options) {
    try (Fleet fleet = fleet(1, options);
        Fleet scheduled = fleet(2, options)) {
      TrainingMaster first = fleet.master(14).open();
      fleet.runSteps(7);
      long step = fleet.await(first.scaleRate(0.25));
      first.close();
      scheduled.optimizer =
          Optimizer.scheduled(
              RateSchedule.staircase(0.01, 0.25, step), rate -> Optimizer.momentum(rate, 0.9));

      assertThat(fleet.digest(fleet.master(14)))
          .isEqualTo(scheduled.digest(scheduled.master(14)))
          .isNotEqualTo(undisturbed(options, 14));
    }
  }

  @Test
  void requests_after_the_end_are_refused() {
    try (Fleet fleet = fleet(1, Fleet.job(2))) {
      TrainingMaster master = fleet.master(2).open();
      fleet.await(master.report());

      assertThatThrownBy(() -> fleet.await(master.checkpoint()))
          .hasCauseInstanceOf(RefusedException.class);
      assertThatThrownBy(() -> master.scaleRate(0)).hasMessageContaining("factor");
    }
  }

  @Test
  void the_best_checkpoint_outlives_later_ones_and_its_master() {
    TrainingOptions.Limits limits =
        new TrainingOptions.Limits(Duration.ofMinutes(1), Duration.ofSeconds(2), 2, 3);
    try (Fleet fleet = fleet(1, Fleet.job(2).withLimits(limits))) {
      ToDoubleFunction<TrainingModel> loss = model -> (double) Math.abs(model.step() - 6);
      TrainingMaster first = fleet.master(100).keepBest(loss).open();
      fleet.runSteps(21);
      first.close();
      TrainingMaster second = fleet.master(40).keepBest(loss).open();

      assertThat(fleet.await(second.best()).orElseThrow().step()).isEqualTo(6);
      fleet.await(fleet.store.collect());
      assertThat(fleet.await(fleet.store.list()).stream().map(CheckpointInfo::step))
          .containsExactly(40L, 38L, 36L, 6L);
    }
  }

  @Test
  void a_new_master_removes_the_pins_of_unfinished_validations_and_keeps_those_of_users() {
    TrainingOptions.Limits limits =
        new TrainingOptions.Limits(Duration.ofMinutes(1), Duration.ofSeconds(2), 2, 3);
    try (Fleet fleet = fleet(1, Fleet.job(2).withLimits(limits))) {
      fleet.computing = context -> Duration.ofSeconds(1);
      ToDoubleFunction<TrainingModel> slow =
          model -> {
            fleet.sim.takeTime(Duration.ofSeconds(5));
            return (double) -model.step();
          };
      TrainingMaster first = fleet.master(100).keepBest(slow).open();
      fleet.runSteps(3);
      CheckpointInfo own = fleet.await(fleet.store.latest()).orElseThrow();
      fleet.await(fleet.store.pin(own.id()));
      fleet.runSteps(16);
      first.close();
      fleet.await(fleet.master(40).keepBest(model -> -model.step()).open().best());

      fleet.await(fleet.store.collect());
      assertThat(fleet.await(fleet.store.list()).stream().map(CheckpointInfo::step))
          .containsExactly(40L, 38L, 36L, own.step());
    }
  }

  @Test
  void a_run_keeps_the_best_checkpoint_of_the_previous_run_and_of_no_older_one() {
    TrainingOptions.Limits limits =
        new TrainingOptions.Limits(Duration.ofMinutes(1), Duration.ofSeconds(2), 2, 3);
    try (Fleet fleet = new Fleet(1, Fleet.job(2).withLimits(limits), 10, 0)) {
      fleet.computing = _ -> Duration.ofMillis(100);
      List<CheckpointInfo> best = new ArrayList<>();
      for (int run = 1; run <= 3; run++) {
        fleet.addWorker();
        try (TrainingMaster master =
            fleet.master(20).run(run).keepBest(model -> Math.abs(model.step() - 6)).open()) {
          best.add(fleet.await(master.best()).orElseThrow());
        }
      }

      assertThat(fleet.await(fleet.store.pinnedBy("best of job")))
          .containsExactly(best.get(2).id(), best.get(1).id());
    }
  }

  @Test
  void the_repetitions_of_a_night_keep_the_best_checkpoint_of_the_night_before() {
    TrainingOptions.Limits limits =
        new TrainingOptions.Limits(Duration.ofMinutes(1), Duration.ofSeconds(2), 2, 3);
    try (Fleet fleet = new Fleet(1, Fleet.job(2).withLimits(limits), 10, 0)) {
      fleet.computing = _ -> Duration.ofMillis(100);
      List<CheckpointId> best = new ArrayList<>();
      BiFunction<Integer, Integer, List<CheckpointId>> pinsAfter =
          (day, repetition) -> {
            fleet.addWorker();
            MasterBuilder builder = fleet.master(8).run(LocalDate.of(2026, 3, day), repetition);
            try (TrainingMaster master = builder.keepBest(model -> -model.step()).open()) {
              best.add(fleet.await(master.best()).orElseThrow().id());
            }
            return fleet.await(fleet.store.pinnedBy("best of job"));
          };
      assertThat(pinsAfter.apply(1, 0)).containsExactly(best.get(0));
      assertThat(pinsAfter.apply(2, 0)).containsExactly(best.get(1), best.get(0));

      assertThat(pinsAfter.apply(2, 1)).containsExactly(best.get(2), best.get(1), best.get(0));
      assertThat(pinsAfter.apply(2, 2)).containsExactly(best.get(3), best.get(2), best.get(0));
      assertThat(pinsAfter.apply(3, 0)).containsExactly(best.get(4), best.get(3));
    }
  }

  @Test
  void a_run_that_ends_early_at_a_saved_step_keeps_its_best_checkpoint_after_abandoned_runs() {
    TrainingOptions.Limits limits =
        new TrainingOptions.Limits(Duration.ofMinutes(1), Duration.ofSeconds(2), 2, 3);
    try (Fleet fleet = new Fleet(1, Fleet.job(2).withLimits(limits), 10, 0)) {
      fleet.computing = _ -> Duration.ofSeconds(1);
      List<CheckpointId> best = new ArrayList<>();
      for (int run = 1; run <= 4; run++) {
        fleet.addWorker();
        try (TrainingMaster master =
            fleet.master(100).run(run).keepBest(model -> -model.step()).open()) {
          fleet.runSteps(4);
          fleet.sim.run(Duration.ofMillis(500));
          if (run == 1) {
            master.finish();
            assertThat(fleet.await(master.report()).steps()).isEqualTo(4);
            fleet.await(master.best());
          }
          best.add(fleet.await(fleet.store.pinnedBy("best of job")).getFirst());
        }
      }

      assertThat(fleet.await(fleet.store.pinnedBy("best of job")))
          .containsExactly(best.get(3), best.get(2), best.get(0));
    }
  }

  @Test
  void restarts_leave_no_pinned_checkpoints_behind() {
    TrainingOptions.Limits limits =
        new TrainingOptions.Limits(Duration.ofMinutes(1), Duration.ofSeconds(2), 2, 3);
    try (Fleet fleet = fleet(1, Fleet.job(2).withLimits(limits))) {
      for (int steps = 10; steps <= 50; steps += 10) {
        fleet.addWorker();
        try (TrainingMaster master = fleet.master(steps).keepBest(model -> -model.step()).open()) {
          assertThat(fleet.await(master.best()).orElseThrow().step()).isEqualTo(steps);
        }
      }

      fleet.await(fleet.store.collect());
      assertThat(fleet.await(fleet.store.list()).stream().map(CheckpointInfo::step))
          .containsExactly(50L, 48L, 46L);
    }
  }

  @Test
  void a_job_that_keeps_returning_to_the_same_step_fails_with_the_reason() {
    TrainingOptions.Limits limits =
        new TrainingOptions.Limits(Duration.ofSeconds(20), Duration.ofSeconds(2), 1_000, 3);
    TrainingOptions options = Fleet.job(1).withCodec(GradientCodec.topK(0.1)).withLimits(limits);
    try (Fleet fleet = new Fleet(1, options, 50, 1)) {
      fleet.computing = context -> Duration.ofSeconds(1);
      CompletableFuture<TrainingReport> report = fleet.master(1_000).open().report();
      // Each crash comes before the extra anchor, which is planned after half as many steps.
      for (int steps : List.of(60, 25, 10, 3)) {
        assertThat(report).isNotDone();
        fleet.runSteps(steps);
        fleet.workers.get(fleet.workers.size() - 1).crash();
        fleet.addWorker();
      }

      assertThatThrownBy(() -> fleet.await(report))
          .hasMessageContaining("returned to step 0 4 times, last because worker w3 was lost");
    }
  }

  @Tag("campaign")
  @Test
  void slow_validation_skips_large_models_but_not_the_last(@TempDir Path directory)
      throws Exception {
    List<Environment> nodes = Environment.local(directory, "master", "worker");
    int size = 9_000_000;
    List<Long> seen = new ArrayList<>();
    CompletableFuture<Void> released = new CompletableFuture<>();
    TrainingListener slow =
        new TrainingListener() {
          @Override
          public void onModel(TrainingModel model) {
            released.join();
            seen.add(model.step());
          }
        };
    try {
      TrainingWorker.builder(
              nodes.get(1),
              Fleet.job(1),
              (model, batch, sum, context) -> new Loss(1, 1),
              Fleet.SHARDS)
          .parameters(size)
          .master(Fleet.MASTER)
          .open();
      TrainingMaster master =
          TrainingMaster.builder(nodes.get(0), Fleet.job(1), Optimizer.sgd(1))
              .initial(new float[size])
              .steps(5)
              .modelEvery(1)
              .listener(slow)
              .open();
      master.report().get(1, TimeUnit.MINUTES);
      assertThat(master.listenerDone()).isNotDone();
      released.complete(null);
      master.listenerDone().get(1, TimeUnit.MINUTES);

      assertThat(seen).hasSizeLessThanOrEqualTo(2).endsWith(5L);
    } finally {
      released.complete(null);
      nodes.forEach(Environment::close);
    }
  }

  @Test
  void a_job_without_progress_names_the_late_shard() {
    try (Fleet fleet = new Fleet(1, Fleet.job(1), 5, 1)) {
      fleet.computing = context -> Duration.ofSeconds(context.step() == 1 ? 90 : 1);
      fleet.digest(fleet.master(3));

      assertThat(fleet.events).containsExactly("stalled: step 1 is missing: shard 0 of w0");
    }
  }

  @Test
  void adam_counts_its_own_steps_after_a_change_of_the_optimizer() {
    try (Fleet fleet = new Fleet(1, Fleet.job(1), 5, 1)) {
      TrainingMaster first = fleet.master(1_000).open();
      fleet.runSteps(300);
      CheckpointInfo saved = fleet.await(first.checkpoint());
      first.close();
      TrainingModel before = fleet.await(TrainingModel.newest(fleet.store)).orElseThrow();
      fleet.optimizer = Optimizer.adam(0.5);
      float[] after =
          fleet
              .await(fleet.master(before.step() + 1).acceptOtherSettings().open().report())
              .parameters();

      assertThat(before.step()).isGreaterThanOrEqualTo(saved.step());
      assertThat(Math.abs(after[0] - before.parameters()[0])).isCloseTo(0.5f, within(1e-3f));
    }
  }
}
