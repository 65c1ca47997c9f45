package io.quorate.replication.quorum;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.quorate.core.IndeterminateException;
import io.quorate.core.RefusedException;
import io.quorate.replication.Tag;
import io.quorate.replication.Versioned;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.Test;

/** Tests the guarantees of the store, one at a time. */
class QuorumStoreTest {
  @Test
  void what_one_node_writes_every_node_reads() {
    try (QuorumCluster cluster = new QuorumCluster(1, 3).ready()) {
      Tag tag = cluster.put(0, "k", "v", Consistency.QUORUM);

      for (int node = 0; node < 3; node++) {
        assertThat(cluster.get(node, "k", Consistency.LINEARIZABLE))
            .isEqualTo(new Versioned<>(Optional.of("v"), tag));
      }
    }
  }

  @Test
  void an_absent_key_has_no_version_and_deleting_it_has_no_effect() {
    try (QuorumCluster cluster = new QuorumCluster(2, 3).ready()) {
      assertThat(cluster.get(0, "k", Consistency.QUORUM)).isEqualTo(Versioned.absent());
      assertThat(cluster.delete(1, "k", Consistency.QUORUM)).isEmpty();
    }
  }

  @Test
  void a_deleted_key_is_absent_everywhere_and_has_the_version_of_its_deletion() {
    try (QuorumCluster cluster = new QuorumCluster(3, 3).ready()) {
      cluster.put(0, "k", "v", Consistency.QUORUM);
      Tag deletion = cluster.delete(1, "k", Consistency.QUORUM).orElseThrow();

      assertThat(cluster.get(2, "k", Consistency.QUORUM))
          .isEqualTo(new Versioned<>(Optional.empty(), deletion));
      assertThat(cluster.delete(2, "k", Consistency.QUORUM)).isEmpty();
    }
  }

  @Test
  void writes_of_one_key_that_overlap_keep_their_order_at_all_levels() {
    try (QuorumCluster cluster = new QuorumCluster(3, 3).ready()) {
      List<Consistency> levels = List.of(Consistency.ONE, Consistency.QUORUM, Consistency.ALL);
      for (Consistency first : levels) {
        for (Consistency second : levels) {
          cluster.put(0, "k", "old", Consistency.ALL);
          cluster.simulation.await(
              CompletableFuture.allOf(
                  cluster.store(0).put("k", "earlier", WriteOptions.at(second)),
                  cluster.store(0).delete("k", WriteOptions.at(first)),
                  cluster.store(0).put("k", "last", WriteOptions.at(second))),
              Duration.ofMinutes(1));

          assertThat(cluster.get(1, "k", Consistency.ALL).value())
              .as(first + " before " + second)
              .contains("last");
        }
      }
    }
  }

  @Test
  void a_minority_refuses_and_the_majority_goes_on() {
    try (QuorumCluster cluster = new QuorumCluster(4, 3).ready()) {
      cluster.isolate(0);

      assertThat(cluster.put(1, "k", "v", Consistency.QUORUM)).isNotNull();
      assertThatThrownBy(() -> cluster.put(0, "k", "w", Consistency.QUORUM))
          .hasCauseInstanceOf(RefusedException.class);
      assertThatThrownBy(() -> cluster.get(0, "k", Consistency.QUORUM))
          .hasCauseInstanceOf(RefusedException.class);
      cluster.heal();
      cluster.run(2_000);
      assertThat(cluster.get(0, "k", Consistency.QUORUM).value()).contains("v");
    }
  }

  @Test
  void at_one_both_sides_of_a_partition_answer() {
    try (QuorumCluster cluster = new QuorumCluster(5, 3).ready()) {
      cluster.isolate(0);
      cluster.put(0, "k", "v", Consistency.ONE);

      assertThat(cluster.get(0, "k", Consistency.ONE).value()).contains("v");
      assertThat(cluster.get(1, "k", Consistency.ONE).value()).isEmpty();
    }
  }

  @Test
  void p12_a_write_that_was_sent_and_not_acknowledged_is_indeterminate() {
    try (QuorumCluster cluster = new QuorumCluster(6, 3).ready()) {
      CompletableFuture<Tag> write =
          cluster.store(0).put("k", "v", WriteOptions.at(Consistency.ALL));
      cluster.simulation.runUntil(
          () -> cluster.get(1, "k", Consistency.ONE).value().isPresent() || write.isDone(),
          QuorumCluster.PATIENCE);
      cluster.nodes.get(2).disk().stall(Duration.ofSeconds(10));
      CompletableFuture<Tag> stalled =
          cluster.store(0).put("k", "w", WriteOptions.at(Consistency.ALL));

      assertThatThrownBy(() -> cluster.simulation.await(stalled, QuorumCluster.PATIENCE))
          .hasCauseInstanceOf(IndeterminateException.class);
    }
  }

  @Test
  void p15_a_wiped_replica_answers_no_quorum_before_it_has_caught_up() {
    try (QuorumCluster cluster = new QuorumCluster(8, 3).ready()) {
      cluster.isolate(2);
      cluster.put(0, "k", "v", Consistency.QUORUM);
      cluster.nodes.get(1).wipe();
      cluster.heal();
      cluster.isolate(0);
      cluster.nodes.get(1).restart();
      cluster.run(3_000);

      // Node 1 has lost what it acknowledged, node 2 never had it: together they know nothing.
      assertThatThrownBy(() -> cluster.get(2, "k", Consistency.QUORUM))
          .hasCauseInstanceOf(RefusedException.class);
      assertThatThrownBy(() -> cluster.put(1, "k", "w", Consistency.QUORUM))
          .hasCauseInstanceOf(RefusedException.class);
      cluster.heal();
      cluster.ready();
      assertThat(cluster.get(2, "k", Consistency.QUORUM).value()).contains("v");
    }
  }

  @Test
  void a_read_at_one_does_not_take_a_missing_key_on_a_new_disk_for_an_absent_one() {
    try (QuorumCluster cluster = new QuorumCluster(8, 3).ready()) {
      cluster.put(0, "k", "v", Consistency.ALL);
      cluster.nodes.get(2).wipe();
      cluster.nodes.get(2).restart();

      assertThat(cluster.get(2, "k", Consistency.ONE).value()).contains("v");
      assertThat(cluster.get(2, "other", Consistency.ONE).value()).isEmpty();

      cluster.nodes.get(2).wipe();
      cluster.isolate(2);
      cluster.nodes.get(2).restart();
      assertThatThrownBy(() -> cluster.get(2, "k", Consistency.ONE))
          .hasCauseInstanceOf(RefusedException.class)
          .hasMessageContaining("n3=it has not caught up");
    }
  }

  @Test
  void p15_two_new_disks_of_three_begin_nothing_while_the_third_may_hold_what_was_acknowledged() {
    try (QuorumCluster cluster = new QuorumCluster(14, 3).ready()) {
      cluster.isolate(2);
      cluster.put(0, "k", "v", Consistency.QUORUM);
      cluster.heal();
      cluster.run(5_000);
      cluster.isolate(2);
      cluster.nodes.get(0).wipe();
      cluster.nodes.get(1).wipe();
      cluster.nodes.get(0).restart();
      cluster.nodes.get(1).restart();
      cluster.run(60_000);

      assertThat(cluster.status(0).caughtUp()).isFalse();
      assertThat(cluster.status(1).caughtUp()).isFalse();
      assertThatThrownBy(() -> cluster.put(0, "k", "w", Consistency.QUORUM))
          .hasCauseInstanceOf(RefusedException.class);
      // One serving member is not enough either: the other two may have acknowledged without it.
      cluster.heal();
      cluster.run(60_000);
      assertThatThrownBy(() -> cluster.get(0, "k", Consistency.QUORUM))
          .hasCauseInstanceOf(RefusedException.class);
      assertThat(cluster.get(2, "k", Consistency.ONE).value()).contains("v");

      // An operator decides that there is no other copy.
      cluster.simulation.await(cluster.store(0).acceptLoss(), QuorumCluster.PATIENCE);
      cluster.simulation.await(cluster.store(1).acceptLoss(), QuorumCluster.PATIENCE);
      assertThat(cluster.get(0, "k", Consistency.QUORUM).value()).contains("v");
      cluster.put(1, "k", "w", Consistency.LINEARIZABLE);
      cluster.nodes.get(0).crash();
      cluster.nodes.get(0).restart();
      cluster.ready();
    }
  }

  @Test
  void a_new_cluster_begins_once_every_member_was_seen_with_a_new_disk() {
    try (QuorumCluster cluster = new QuorumCluster(15, 3)) {
      cluster.nodes.get(2).crash();
      cluster.run(10_000);
      assertThat(cluster.status(0).caughtUp()).isFalse();
      cluster.nodes.get(2).restart();
      cluster.ready();

      cluster.nodes.get(2).crash();
      cluster.put(0, "k", "v", Consistency.LINEARIZABLE);
      assertThat(cluster.get(1, "k", Consistency.LINEARIZABLE).value()).contains("v");
    }
  }

  @Test
  void a_member_of_a_new_cluster_takes_no_write_before_the_others_can_catch_up() {
    for (int seed = 0; seed < 20; seed++) {
      try (QuorumCluster cluster = new QuorumCluster(200 + seed, 3)) {
        // At ONE the first that serves would take it alone, and its disk would not be new any more.
        cluster.run(200);
        for (int i = 0; i < 20; i++) {
          cluster.store(0).put("k", "v" + i, WriteOptions.at(Consistency.ONE));
          cluster.run(20);
        }
        cluster.ready();
        cluster.put(0, "k", "last", Consistency.LINEARIZABLE);
        assertThat(cluster.get(1, "k", Consistency.LINEARIZABLE).value()).contains("last");
      }
    }
  }

  @Test
  @org.junit.jupiter.api.Tag("campaign")
  void p16_a_replica_that_was_down_for_long_gets_what_it_missed_and_brings_nothing_back() {
    try (QuorumCluster cluster = new QuorumCluster(9, 3).ready()) {
      cluster.put(0, "gone", "v", Consistency.ALL);
      cluster.nodes.get(2).crash();
      cluster.delete(0, "gone", Consistency.QUORUM);
      cluster.put(0, "new", "v", Consistency.QUORUM);
      cluster.run(600_000);
      cluster.nodes.get(2).restart();
      cluster.run(10_000);

      assertThat(cluster.get(2, "gone", Consistency.ONE).value()).isEmpty();
      assertThat(cluster.get(2, "new", Consistency.ONE).value()).contains("v");
      cluster.run(200_000);
      for (int node = 0; node < 3; node++) {
        assertThat(cluster.get(node, "gone", Consistency.QUORUM)).isEqualTo(Versioned.absent());
      }
    }
  }

  @Test
  void p18_a_hint_brings_a_missed_write_and_dies_with_its_holder_without_loss() {
    QuorumOptions rarely = QuorumCluster.options().withRepairInterval(Duration.ofHours(1));
    try (QuorumCluster cluster = new QuorumCluster(10, 3, rarely)) {
      // With so rare a repair only hints can do it; catching up has happened by comparison before.
      cluster.run(1_000_000);
      cluster.ready();
      cluster.isolate(2);
      cluster.put(0, "k", "v", Consistency.QUORUM);
      cluster.run(5_000);
      assertThat(cluster.simulation.await(cluster.store(0).status(), QuorumCluster.PATIENCE).hints())
          .isEqualTo(1);
      cluster.heal();
      cluster.run(5_000);

      assertThat(cluster.get(2, "k", Consistency.ONE).value()).contains("v");
      assertThat(cluster.simulation.await(cluster.store(0).status(), QuorumCluster.PATIENCE).hints())
          .isZero();
    }
  }

  @Test
  void p18_hints_are_bounded_and_repair_finds_what_was_dropped() {
    QuorumOptions few =
        QuorumCluster.options().withLimits(new QuorumOptions.Limits(100, 1_000, 3));
    try (QuorumCluster cluster = new QuorumCluster(11, 3, few).ready()) {
      cluster.isolate(2);
      for (int i = 0; i < 10; i++) {
        cluster.put(0, "k" + i, "v", Consistency.QUORUM);
      }
      cluster.run(5_000);
      ReplicaStatus status =
          cluster.simulation.await(cluster.store(0).status(), QuorumCluster.PATIENCE);
      assertThat(status.hints()).isEqualTo(3);
      assertThat(status.droppedHints()).isEqualTo(7);
      cluster.heal();
      cluster.run(10_000);

      for (int i = 0; i < 10; i++) {
        assertThat(cluster.get(2, "k" + i, Consistency.ONE).value()).contains("v");
      }
    }
  }

  @Test
  void p30_a_damaged_value_is_given_back_by_the_other_replicas() {
    QuorumOptions uncached =
        QuorumCluster.options()
            .withLocal(
                io.quorate.replication.local.LocalOptions.in("quorum/cells").withCacheBytes(0));
    try (QuorumCluster cluster = new QuorumCluster(12, 3, uncached).ready()) {
      String value = "v".repeat(2_000);
      cluster.put(0, "k", value, Consistency.ALL);
      cluster.put(0, "other", value, Consistency.ALL);
      cluster.nodes.get(0).disk().flipBit("quorum/cells/segment-0000000001", 8L * 900);

      assertThat(cluster.get(0, "k", Consistency.QUORUM).value()).contains(value);
      cluster.run(2_000);
      cluster.isolate(0);
      assertThat(cluster.get(0, "k", Consistency.ONE).value()).contains(value);
    }
  }

  @Test
  void what_a_read_returned_survives_the_crash_of_every_node() {
    for (int seed = 0; seed < 40; seed++) {
      try (QuorumCluster cluster = new QuorumCluster(100 + seed, 3).ready()) {
        cluster.put(0, "k", "old", Consistency.ALL);
        // The write reaches two replicas whose disks are still at work on another one.
        cluster.isolate(2);
        cluster.nodes.get(0).disk().stall(Duration.ofMillis(300));
        cluster.nodes.get(1).disk().stall(Duration.ofMillis(300));
        cluster.store(0).put("other", "v", WriteOptions.at(Consistency.QUORUM));
        cluster.run(50);
        cluster.store(0).put("k", "new", WriteOptions.at(Consistency.QUORUM));
        cluster.run(50);
        CompletableFuture<Versioned<String>> read =
            cluster.store(1).get("k", ReadOptions.at(Consistency.QUORUM));
        cluster.run(50 + 20L * seed);
        boolean seen = read.isDone() && read.join().value().equals(Optional.of("new"));
        cluster.nodes.forEach(io.quorate.core.sim.SimNode::crash);
        cluster.nodes.forEach(io.quorate.core.sim.SimNode::restart);
        cluster.heal();
        cluster.ready();

        if (seen) {
          assertThat(cluster.get(0, "k", Consistency.QUORUM).value())
              .as("seed %d", seed)
              .contains("new");
        }
      }
    }
  }

  @Test
  void m4_killing_or_freezing_one_of_three_fails_no_operation_and_stalls_none() {
    for (int freeze = 0; freeze < 2; freeze++) {
      try (QuorumCluster cluster = new QuorumCluster(13 + freeze, 3).ready()) {
        long worstNanos = 0;
        for (int i = 0; i < 200; i++) {
          if (i == 50 && freeze == 0) {
            cluster.nodes.get(2).kill();
          } else if (i == 50) {
            cluster.nodes.get(2).pause(Duration.ofMinutes(5));
          }
          long before = cluster.simulation.nowNanos();
          if (i % 2 == 0) {
            cluster.put(i / 2 % 2, "k" + i % 7, "v" + i, Consistency.LINEARIZABLE);
          } else {
            cluster.get(i / 2 % 2, "k" + i % 7, Consistency.LINEARIZABLE);
          }
          worstNanos = Math.max(worstNanos, cluster.simulation.nowNanos() - before);
        }

        assertThat(worstNanos).isLessThan(Duration.ofMillis(250).toNanos());
      }
    }
  }

  @Test
  void a_session_whose_deletion_was_forgotten_by_the_replicas_goes_on() {
    try (QuorumCluster cluster = new QuorumCluster(16, 3).ready()) {
      Session<String, String> session = cluster.store(0).session(10);
      cluster.simulation.await(
          session.put("k", "v", WriteOptions.at(Consistency.QUORUM)), QuorumCluster.PATIENCE);
      cluster.simulation.await(
          session.delete("k", WriteOptions.at(Consistency.QUORUM)), QuorumCluster.PATIENCE);
      cluster.run(200_000);

      assertThat(
              cluster.simulation.await(
                  session.get("k", ReadOptions.at(Consistency.ONE)), QuorumCluster.PATIENCE))
          .isEqualTo(Versioned.absent());
    }
  }

  @Test
  void a_session_reads_its_own_writes_through_any_replica() {
    try (QuorumCluster cluster = new QuorumCluster(15, 3).ready()) {
      cluster.isolate(1);
      Session<String, String> session = cluster.store(0).session(10);
      cluster.simulation.await(
          session.put("k", "v", WriteOptions.at(Consistency.QUORUM)), QuorumCluster.PATIENCE);

      assertThat(
              cluster.simulation.await(
                      session.get("k", ReadOptions.at(Consistency.ONE)), QuorumCluster.PATIENCE)
                  .value())
          .contains("v");
    }
  }

  @Test
  void p20_a_value_with_a_time_to_live_becomes_absent_and_repair_does_not_bring_it_back() {
    try (QuorumCluster cluster = new QuorumCluster(7, 3).ready()) {
      cluster.simulation.await(
          cluster
              .store(0)
              .put(
                  "k",
                  "v",
                  WriteOptions.at(Consistency.QUORUM)
                      .withTimeToLive(Duration.ofSeconds(5))),
          QuorumCluster.PATIENCE);
      assertThat(cluster.get(1, "k", Consistency.QUORUM).value()).contains("v");

      cluster.run(20_000);

      for (int node = 0; node < 3; node++) {
        assertThat(cluster.get(node, "k", Consistency.QUORUM).value()).isEmpty();
        assertThat(cluster.get(node, "k", Consistency.ONE).value()).isEmpty();
      }
    }
  }

  @Test
  void reads_that_wait_for_one_replica_go_on_while_a_node_is_down() {
    QuorumOptions options = QuorumCluster.options().withQuorums(1, 3);
    try (QuorumCluster cluster = new QuorumCluster(50, 3, options).ready()) {
      cluster.put(2, "k", "v", Consistency.QUORUM);
      cluster.nodes.get(2).stop();

      for (int node = 0; node < 2; node++) {
        assertThat(cluster.get(node, "k", Consistency.QUORUM).value()).contains("v");
      }
      assertThatThrownBy(() -> cluster.put(0, "k", "w", Consistency.QUORUM))
          .hasMessageContaining("2 of 3 replicas hold the value");
    }
  }
}
