package io.quorate.replication.training;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.quorate.core.RefusedException;
import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.Test;

/** Masters, workers and their store follow the conventions of the API. */
class LifecycleTest {
  @Test
  void components_become_ready_and_end_without_failure_after_a_shutdown() {
    try (Fleet fleet = new Fleet(1, Fleet.job(2), 10, 2)) {
      fleet.computing = context -> Duration.ofMillis(100);
      fleet.sim.run(Duration.ofSeconds(1));
      TrainingWorker worker = fleet.workers.get(0).service();
      TrainingWorker early = fleet.workers.get(1).service();
      CompletableFuture<Void> joined = worker.ready();
      fleet.await(early.shutdown());
      assertThat(joined).isNotDone();
      assertThatThrownBy(() -> fleet.await(early.ready()))
          .hasCauseInstanceOf(RefusedException.class);

      TrainingMaster master = fleet.master(1_000).open();
      fleet.await(CompletableFuture.allOf(fleet.store.ready(), master.ready(), joined));
      CompletableFuture<Void> ended =
          CompletableFuture.anyOf(master.ended(), worker.ended()).thenRun(() -> {});
      fleet.runSteps(2);
      assertThat(ended).isNotDone();

      fleet.await(worker.shutdown());
      fleet.await(master.shutdown());
      fleet.await(fleet.store.shutdown());
      fleet.await(CompletableFuture.allOf(master.ended(), worker.ended(), master.shutdown()));
      assertThatThrownBy(() -> fleet.await(fleet.store.ready()))
          .hasCauseInstanceOf(RefusedException.class);
    }
  }

  @Test
  void the_end_of_a_master_reports_the_error_that_stopped_it() {
    try (Fleet fleet = new Fleet(1, Fleet.job(2), 10, 1)) {
      fleet.magnitude = Float.NaN;
      TrainingMaster master = fleet.master(10).open();

      assertThatThrownBy(() -> fleet.await(master.ended()))
          .hasCauseInstanceOf(TrainingException.class);
    }
  }
}
