package io.quorate.replication.parameters;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.quorate.core.sim.SimNode;
import io.quorate.replication.training.Speculation;
import io.quorate.replication.training.StepStats;
import io.quorate.replication.training.SyncPolicy;
import io.quorate.replication.training.TrainingException;
import io.quorate.replication.training.TrainingListener;
import io.quorate.replication.training.TrainingOptions;
import io.quorate.replication.training.TrainingReport;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Rows belong to their job and run, whatever settings change between two starts. */
class TableRunsTest {
  private final TableRuns runs = new TableRuns();

  private static TrainingOptions named(TrainingOptions options, String job, int shards) {
    return TrainingOptions.of(job, options.model(), shards, options.seed())
        .withLimits(options.limits());
  }

  @Test
  void an_additional_table_begins_beside_the_trained_ones() {
    try (runs) {
      assertThat(runs.train(20)).isEqualTo(20);

      runs.options =
          ParameterOptions.of(TableRuns.USERS, TableRuns.ITEMS)
              .withSlots(16)
              .withMemoryBytes(1 << 20);
      assertThat(runs.train(30)).isEqualTo(30);
      assertThat(runs.serve()).isEqualTo(30);
    }
  }

  @Test
  void a_table_that_is_left_out_is_not_lost_but_refused_and_the_others_can_be_served() {
    try (runs) {
      ParameterOptions one = runs.options;
      runs.options =
          ParameterOptions.of(TableRuns.ITEMS, TableRuns.USERS)
              .withSlots(16)
              .withMemoryBytes(1 << 20);
      runs.train(20);

      runs.options = one;
      assertThat(runs.serve()).isEqualTo(20);
      assertThatThrownBy(() -> runs.train(30))
          .isInstanceOf(TrainingException.class)
          .hasMessageContaining("[users], which are not in the options");
    }
  }

  @Test
  void other_slots_are_refused_by_name_and_nothing_is_deleted() {
    try (runs) {
      ParameterOptions before = runs.options;
      runs.train(20);

      runs.options = before.withSlots(32);
      assertThatThrownBy(() -> runs.train(30))
          .isInstanceOf(TrainingException.class)
          .hasMessageContaining("slots=16 there, slots=32 here");
      assertThatThrownBy(runs::serve).hasMessageContaining("slots=16 there, slots=32 here");

      runs.options = before;
      assertThat(runs.train(30)).isEqualTo(30);
    }
  }

  @Test
  void another_optimizer_is_refused_by_name_and_nothing_is_deleted() {
    try (runs) {
      ParameterOptions before = runs.options;
      runs.train(20);

      runs.options =
          ParameterOptions.of(TableRuns.ITEMS.withOptimizer(RowOptimizer.adam(0.1))).withSlots(16);
      assertThatThrownBy(runs::serve)
          .hasMessageContaining("table items: optimizer SGD there, Adam here");

      runs.options = before;
      assertThat(runs.serve()).isEqualTo(20);
    }
  }

  @Test
  void with_other_shards_the_master_refuses_or_goes_on_with_all_rows() {
    try (runs) {
      runs.train(20);

      runs.training = named(runs.training, "clicks", 8);
      assertThatThrownBy(() -> runs.train(30))
          .isInstanceOf(TrainingException.class)
          .hasMessageContaining("shards=4 there, shards=8 here");

      runs.acceptsOtherSettings = true;
      assertThat(runs.train(30)).isEqualTo(30);
    }
  }

  @Test
  void a_job_goes_on_in_another_mode_with_all_rows() {
    try (runs) {
      runs.train(20);

      runs.acceptsOtherSettings = true;
      runs.training =
          runs.training
              .withSync(new SyncPolicy.BoundedStaleness(2))
              .withSpeculation(Speculation.none());
      assertThat(runs.train(30)).isGreaterThanOrEqualTo(50);
    }
  }

  @Test
  void two_jobs_on_the_same_nodes_keep_their_own_rows() {
    try (runs) {
      TrainingOptions first = runs.training;
      runs.train(20);

      runs.training = named(first, "other", 4);
      runs.checkpoints = "others";
      runs.by = 100;
      assertThat(runs.train(20)).isEqualTo(2_000);
      assertThat(runs.serve()).isEqualTo(2_000);

      runs.training = first;
      runs.checkpoints = "checkpoints";
      assertThat(runs.serve()).isEqualTo(20);
    }
  }

  @Test
  void two_runs_of_one_job_keep_their_own_rows_though_their_terms_are_equal() {
    try (runs) {
      runs.train(20);

      runs.checkpoints = "second";
      runs.by = 100;
      assertThat(runs.train(30)).isEqualTo(3_000);
      assertThat(runs.serve()).isEqualTo(3_000);

      runs.checkpoints = "checkpoints";
      assertThat(runs.serve()).isEqualTo(20);
      runs.by = 1;
      assertThat(runs.train(40)).isEqualTo(40);

      runs.checkpoints = "second";
      assertThat(runs.serve()).isEqualTo(3_000);
    }
  }

  @Test
  void a_master_that_starts_again_in_the_same_term_takes_the_rows_back_to_its_checkpoint() {
    try (runs) {
      runs.steps = 10_000;
      runs.start();
      runs.sim.run(Duration.ofMillis(1_500));

      runs.master.kill();
      runs.steps = 600;
      runs.master.restart();

      runs.await();
      assertThat(runs.row()).isEqualTo(600);
    }
  }

  @Test
  void rows_that_a_full_disk_refuses_are_saved_once_there_is_room() {
    try (runs) {
      List<String> events = new ArrayList<>();
      runs.listener =
          new TrainingListener() {
            @Override
            public void onStep(StepStats stats) {
              if (stats.step() == 15) {
                runs.nodes.forEach(node -> node.disk().freeBytes(0));
              }
            }

            @Override
            public void onCheckpointFailed(long step, String reason) {
              events.add(step + ": " + reason);
            }
          };
      runs.steps = 20;
      runs.start();

      TrainingReport report = (TrainingReport) runs.await();
      assertThat(report.steps()).isEqualTo(20);
      assertThat(report.saveFailure().orElseThrow()).contains("n1: ", "space");
      assertThat(events).isNotEmpty().allMatch(event -> event.startsWith("20: rows of"));

      runs.nodes.forEach(node -> node.disk().restoreCapacity());
      runs.sim.run(Duration.ofSeconds(30));
      assertThat(runs.row()).isEqualTo(20);
      assertThat(runs.serve()).isEqualTo(20);
    }
  }

  @Test
  void many_restarts_leave_the_rows_of_the_last_checkpoints_alone() {
    try (runs) {
      for (int i = 1; i <= 8; i++) {
        runs.train(20 * i);
      }
      // The nodes delete old snapshots just after the master's report.
      runs.sim.run(Duration.ofSeconds(5));

      assertThat(runs.nodes.get(0).disk().paths())
          .filteredOn(path -> path.contains("/cut-"))
          .hasSizeBetween(3, 5);
    }
  }

  @Tag("slow")
  @Test
  void one_node_is_enough_and_further_ones_get_copies() {
    try (runs) {
      runs.options = runs.options.withServers(1);
      runs.steps = 100_000;
      runs.master.restart();
      runs.nodes.get(0).restart();
      runs.sim.run(Duration.ofSeconds(2));
      final float before = runs.row();
      assertThat(before).isPositive();

      runs.nodes.get(1).restart();
      runs.sim.run(Duration.ofSeconds(2));
      runs.nodes.get(0).kill();
      runs.sim.run(Duration.ofSeconds(8));

      assertThat(runs.row()).isGreaterThan(before);
      assertThat(runs.master.service().outcome()).isNotDone();
    }
  }

  @Test
  void a_lookup_on_a_node_with_other_options_names_them() {
    try (runs) {
      runs.options = runs.options.withServers(1);
      runs.steps = 20;
      runs.master.restart();
      runs.nodes.get(0).restart();
      runs.options = runs.options.withSlots(32);
      runs.nodes.get(1).restart();
      runs.await();

      assertThatThrownBy(() ->
              runs.sim.await(
                  runs.nodes
                      .get(1)
                      .service()
                      .lookup(TableRuns.ITEMS, new long[1], Duration.ofSeconds(1)),
                  Duration.ofSeconds(5)))
          .hasMessageContaining("n2 has other options for the tables")
          .hasMessageContaining("slots=32");
    }
  }

  @Test
  void a_renamed_job_is_refused_by_name() {
    try (runs) {
      runs.train(20);

      runs.training = named(runs.training, "renamed", 4);
      assertThatThrownBy(() -> runs.train(30))
          .isInstanceOf(TrainingException.class)
          .hasMessageContaining("job=clicks there, job=renamed here");
    }
  }

  @Test
  void rows_that_no_node_has_are_not_waited_for_for_ever() {
    try (runs) {
      runs.train(20);
      runs.stop();
      runs.nodes.forEach(SimNode::wipe);

      assertThatThrownBy(runs::serve)
          .isInstanceOf(TrainingException.class)
          .hasMessageContaining("the nodes here, [n1, n2], do not have all of them");
    }
  }
}
