package io.quorate.examples.stores;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.quorate.core.IndeterminateException;
import io.quorate.core.NodeId;
import io.quorate.core.RefusedException;
import io.quorate.core.admin.Admin;
import io.quorate.core.admin.Operable;
import io.quorate.core.admin.Report;
import io.quorate.core.sim.SimDisk;
import io.quorate.replication.checkpoint.CheckpointInfo;
import io.quorate.replication.checkpoint.CheckpointOptions;
import io.quorate.replication.checkpoint.CheckpointStore;
import io.quorate.replication.checkpoint.SaveProgress;
import io.quorate.replication.checkpoint.ShardSource;
import java.io.ByteArrayInputStream;
import java.io.ByteArrayOutputStream;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Checkpoints that are opened on a cluster. */
class ClusterCheckpointsTest {
  private static Fleet<CheckpointStore> fleet(long seed, String initialMembers) {
    return new Fleet<>(seed, initialMembers, cluster -> CheckpointStore.open(cluster, "ranker"));
  }

  private static CheckpointInfo save(Fleet<CheckpointStore> fleet, String node, long step) {
    byte[] weights = new byte[100_000];
    Arrays.fill(weights, (byte) step);
    Map<String, ShardSource> shards = Map.of("weights", ShardSource.of(weights));
    return fleet.await(
        fleet.on(node).save(step, Map.of("job", "ranker"), shards, SaveProgress.NONE));
  }

  private static List<String> holders(Fleet<CheckpointStore> fleet, CheckpointInfo info) {
    return fleet.running().stream()
        .filter(name -> fleet.await(fleet.on(name).list()).contains(info))
        .toList();
  }

  @Test
  void checkpoints_and_their_pins_move_to_the_successors_of_all_founders() {
    try (var fleet = fleet(1, "a b c")) {
      CheckpointInfo best = save(fleet, "a", 1);
      fleet.await(fleet.on("a").pin(best.id(), "validation"));
      for (int step = 2; step <= 5; step++) {
        save(fleet, "a", step);
      }
      fleet.ready();
      List.of("d", "e", "f").forEach(fleet::start);
      for (String pair : List.of("ad", "be", "cf")) {
        NodeId old = NodeId.of(pair.substring(0, 1));
        fleet.await(
            fleet
                .cluster(old.value().equals("c") ? "d" : "c")
                .nodes()
                .replace(old, NodeId.of(pair.substring(1)), Fleet.LIMIT));
        assertThatThrownBy(() -> save(fleet, old.value(), 6))
            .hasCauseInstanceOf(RefusedException.class);
        fleet.node(old.value()).wipe();
      }

      assertThat(fleet.await(fleet.on("f").latest()).orElseThrow().step()).isEqualTo(5);
      assertThat(holders(fleet, best))
          .hasSizeGreaterThanOrEqualTo(2)
          .anyMatch(name -> fleet.await(fleet.on(name).pinnedBy("validation")).contains(best.id()));
    }
  }

  @Test
  void a_node_without_a_copy_saves_after_the_newest_checkpoint_and_finds_it() {
    try (var fleet = fleet(2, "a b c d e f").ready()) {
      CheckpointInfo first = save(fleet, "a", 1);
      fleet.run(2);
      assertThat(holders(fleet, first)).containsExactly("a", "b", "c", "d");

      assertThat(save(fleet, "f", 2).id().sequence()).isGreaterThan(first.id().sequence());
      assertThat(fleet.await(fleet.on("e").latestOf("ranker")).orElseThrow().step()).isEqualTo(2);
    }
  }

  @Test
  void a_node_with_a_new_disk_is_ready_once_lost_copies_are_made_again() {
    try (var fleet = fleet(3, "a b c").ready()) {
      CheckpointInfo info = save(fleet, "a", 1);
      fleet.run(2);
      for (String name : List.of("a", "b", "c", "a")) {
        fleet.node(name).wipe();
        fleet.node(name).restart();
        assertThat(fleet.report(name, "checkpoints").flag("ready")).isFalse();
        fleet.await(fleet.cluster(name).ready());
        assertThat(holders(fleet, info)).hasSizeGreaterThanOrEqualTo(2);
        fleet.run(15);
      }
    }
  }

  @Test
  @Tag("slow")
  void the_copies_of_dead_nodes_are_made_again_but_not_those_of_collected_checkpoints() {
    try (var fleet = fleet(4, "a b c d e").ready()) {
      // A node's first rounds would fetch surplus copies of saves in progress.
      fleet.run(2);
      List<CheckpointInfo> saved =
          IntStream.rangeClosed(1, 5).mapToObj(step -> save(fleet, "a", step)).toList();
      fleet.run(2);
      fleet.await(fleet.on("a").collect());
      fleet.node("b").crash();
      fleet.node("c").crash();
      fleet.run(70);

      assertThat(holders(fleet, saved.get(4))).containsExactly("a", "d", "e");
      assertThat(holders(fleet, saved.get(0))).isEmpty();
    }
  }

  @Test
  @Tag("slow")
  void a_pinned_checkpoint_outlives_collections_and_the_nodes_that_held_it() {
    try (var fleet = fleet(8, "a b c d e f g").ready()) {
      CheckpointInfo best = save(fleet, "a", 1);
      fleet.await(fleet.on("a").pin(best.id(), "validation"));
      IntStream.rangeClosed(2, 5).forEach(step -> save(fleet, "a", step));
      fleet.await(fleet.on("a").collect());
      for (String name : List.of("a", "b", "c")) {
        fleet.node(name).crash();
        fleet.run(70);
      }
      fleet.await(fleet.on("g").collect());
      List<String> holders = holders(fleet, best);
      assertThat(holders).hasSizeGreaterThanOrEqualTo(3);

      fleet.await(fleet.on(holders.get(0)).unpin(best.id(), "validation"));
      fleet.run(5);
      assertThat(holders)
          .allMatch(name -> fleet.await(fleet.on(name).pinnedBy("validation")).isEmpty());
    }
  }

  @Test
  void a_pin_that_no_peer_has_taken_is_not_acknowledged() {
    try (var fleet = fleet(11, "a b c").ready()) {
      CheckpointInfo info = save(fleet, "a", 1);
      fleet.node("b").kill();
      fleet.node("c").kill();

      Throwable failure = fleet.await(fleet.on("a").pin(info.id()).handle((done, why) -> why));

      assertThat(failure)
          .isInstanceOf(IndeterminateException.class)
          .hasMessageContaining("fewer than 2 nodes");
    }
  }

  @Test
  void a_holder_that_missed_the_take_over_of_its_pin_removes_no_other_pin() {
    try (var fleet = fleet(10, "a b c").ready()) {
      CheckpointInfo info = save(fleet, "a", 1);
      fleet.run(2);
      fleet.await(fleet.on("a").pin(info.id(), "best"));
      fleet.node("a").stop();
      fleet.await(fleet.on("b").pin(info.id()));
      fleet.run(60);
      fleet.node("a").restart();
      fleet.ready();

      fleet.await(fleet.on("a").unpin(info.id(), "best"));
      IntStream.rangeClosed(2, 5).forEach(step -> save(fleet, "b", step));
      fleet.await(fleet.on("b").collect());

      assertThat(holders(fleet, info)).contains("b");
    }
  }

  @Test
  void a_node_that_kept_its_disk_is_ready_although_it_cannot_fetch_a_missing_copy() {
    try (var fleet = fleet(9, "a b c").ready()) {
      save(fleet, "a", 1);
      fleet.run(2);
      fleet.node("b").crash();
      save(fleet, "a", 2);
      fleet.run(120);
      fleet.node("c").crash();
      fleet.node("b").disk().freeBytes(50_000);
      fleet.node("b").restart();

      fleet.await(fleet.on("b").ready());

      assertThat(fleet.await(fleet.on("b").list())).hasSize(1);
    }
  }

  @Test
  void the_newest_checkpoint_survives_the_loss_of_a_zone() {
    try (var fleet = fleet(5, "ap-1 ap-2 eu-1 eu-2 us-1 us-2").ready()) {
      CheckpointInfo info = save(fleet, "ap-1", 1);
      fleet.node("ap-1").crash();
      fleet.node("ap-2").crash();

      assertThat(fleet.await(fleet.on("us-2").latest())).contains(info);
    }
  }

  /** A store that is opened with peers shows its operations to listeners. */
  @Test
  void a_node_without_a_copy_saves_a_newer_checkpoint_even_if_an_empty_peer_answers_first() {
    try (var fleet = fleet(10, "a b c").ready()) {
      fleet.cutOff("c");
      save(fleet, "a", 1);
      CheckpointInfo earlier = save(fleet, "a", 2);
      fleet.run(120);
      fleet.sim.network().heal();
      fleet.run(40);
      assertThat(holders(fleet, earlier)).containsExactly("a", "b");

      NodeId holder = NodeId.of("a");
      fleet.sim.network().clog(holder, NodeId.of("b"), Duration.ofSeconds(4));
      fleet.node("b").wipe();
      fleet.node("b").restart();
      fleet.run(2);
      fleet.sim.network().clog(holder, NodeId.of("c"), Duration.ofSeconds(1));
      assertThat(save(fleet, "c", 3).id()).isGreaterThan(earlier.id());
    }
  }

  private static Fleet<CheckpointStore> withFixedPeers(long seed) {
    List<NodeId> peers = Stream.of("a", "b", "c").map(NodeId::of).toList();
    CheckpointOptions options = CheckpointOptions.in("ranker").withPeers(peers, 2);
    return new Fleet<>(
            seed, "a b c", cluster -> CheckpointStore.open(cluster.environment(), options))
        .ready();
  }

  private static Operable operationsOn(Fleet<CheckpointStore> fleet, String node) {
    List<Operable> found = new ArrayList<>();
    Admin.of(fleet.node(node).environment())
        .listen((name, operable) -> found.add(operable))
        .close();
    return found.get(0);
  }

  @Test
  void a_backup_from_any_node_restores_the_checkpoints_in_another_cluster() {
    CheckpointInfo info;
    ByteArrayOutputStream backup = new ByteArrayOutputStream();
    try (var fleet = withFixedPeers(6)) {
      fleet.cutOff("c");
      info = save(fleet, "a", 7);
      fleet.run(60);
      fleet.sim.network().heal();
      fleet.run(10);
      assertThat(holders(fleet, info)).containsExactly("a", "b");
      assertThat(fleet.await(operationsOn(fleet, "c").backup(backup, Report.EMPTY))).isEqualTo(1);
    }
    try (var fleet = withFixedPeers(7)) {
      byte[] damaged = backup.toByteArray();
      damaged[damaged.length / 2] ^= 1;
      Operable operations = operationsOn(fleet, "a");
      assertThatThrownBy(() -> fleet.await(operations.restore(new ByteArrayInputStream(damaged))))
          .hasMessageContaining("damaged");
      assertThat(fleet.await(fleet.on("a").latest())).isEmpty();

      fleet.await(operations.restore(new ByteArrayInputStream(backup.toByteArray())));
      fleet.node("a").wipe();
      assertThat(fleet.await(fleet.on("b").latest())).contains(info);
    }
  }

  @Test
  void a_backup_has_a_checkpoint_that_is_damaged_only_on_the_node_that_writes_it() {
    try (var fleet = withFixedPeers(12)) {
      save(fleet, "a", 7);
      SimDisk disk = fleet.node("a").disk();
      disk.flipBit(
          disk.paths().stream().filter(path -> path.contains("/shard-")).findAny().orElseThrow(),
          9);

      long saved =
          fleet.await(operationsOn(fleet, "a").backup(new ByteArrayOutputStream(), Report.EMPTY));

      assertThat(saved).isEqualTo(1);
    }
  }

  @Test
  void a_restored_checkpoint_replaces_every_copy_of_another_one_with_its_id() {
    CheckpointInfo saved;
    ByteArrayOutputStream backup = new ByteArrayOutputStream();
    try (var fleet = withFixedPeers(8)) {
      saved = save(fleet, "a", 7);
      fleet.await(operationsOn(fleet, "a").backup(backup, Report.EMPTY));
    }
    try (var fleet = withFixedPeers(9)) {
      assertThat(save(fleet, "a", 1).id()).isEqualTo(saved.id());
      fleet.run(10);
      Operable operations = operationsOn(fleet, "b");
      fleet.cutOff("c");
      assertThatThrownBy(
              () -> fleet.await(operations.restore(new ByteArrayInputStream(backup.toByteArray()))))
          .hasMessageContaining("[c] may hold other checkpoints with the ids [" + saved.id());

      fleet.sim.network().heal();
      fleet.run(10);
      fleet.await(operations.restore(new ByteArrayInputStream(backup.toByteArray())));
      fleet.run(10);
      assertThat(holders(fleet, saved)).containsExactly("a", "b", "c");
    }
  }
}
