package io.quorate.life;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.quorate.core.IndeterminateException;
import io.quorate.core.NodeId;
import io.quorate.core.catalog.ComponentId;
import io.quorate.core.maintenance.CatalogAccess;
import io.quorate.replication.checkpoint.CheckpointId;
import io.quorate.replication.checkpoint.CheckpointInfo;
import io.quorate.replication.checkpoint.CheckpointOptions;
import io.quorate.replication.checkpoint.CheckpointStore;
import io.quorate.replication.checkpoint.SaveProgress;
import io.quorate.replication.checkpoint.ShardSource;
import io.quorate.replication.training.TrainingException;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.function.Predicate;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** A voter with room keeps a third copy of the checkpoints of two trainers. */
@Tag("slow")
class SpareHolderTest {
  private static final String STORE = "checkpoints/ranker";
  private static final List<String> VOTERS = List.of("n1", "n2", "n3");
  private static final List<String> TRAINERS = List.of("n4", "n5");

  private final OperatedStores shop = new OperatedStores(5);
  private final NightlyTrainers job = new NightlyTrainers(shop);

  @AfterEach
  void close() {
    shop.close();
  }

  private List<String> spares() {
    return shop
        .await(CatalogAccess.of(shop.cluster("n4")).holders(ComponentId.parse(STORE)))
        .stream()
        .map(NodeId::value)
        .filter(VOTERS::contains)
        .toList();
  }

  private Stream<String> filesOn(String node) {
    return shop.node(node).disk().paths().stream().filter(path -> path.startsWith("ranker/"));
  }

  private CheckpointStore store(String node) {
    return (CheckpointStore) shop.store(node, STORE).component();
  }

  private void trainAndRest(int night) {
    job.train(TRAINERS, night);
    shop.run(65);
  }

  private void wipeTrainers() {
    TRAINERS.forEach(node -> shop.node(node).wipe());
    TRAINERS.forEach(node -> shop.node(node).restart());
    shop.run(10);
  }

  @Test
  void the_model_outlives_the_disks_of_both_trainers() {
    trainAndRest(1);
    assertThat(shop.succeed("doctor").text()).doesNotContain("has copies only on");
    TRAINERS.forEach(node -> shop.node(node).stop());
    shop.run(30);
    shop.succeed("backup -");
    int computed = job.gradients;
    wipeTrainers();

    assertThat(job.train(TRAINERS, 1)).containsExactly(2, 1);
    assertThat(job.gradients).isEqualTo(computed);
  }

  @Test
  void a_running_job_resumes_from_the_third_copy() {
    job.steps = 100;
    job.checkpointEvery = 10;
    TRAINERS.forEach(node -> job.open(node, 1));
    shop.run(95);
    wipeTrainers();
    job.gradients = 0;

    assertThat(job.train(TRAINERS, 1)).containsExactly(100, 1);
    assertThat(job.gradients).isLessThan(60);
  }

  @Test
  void new_checkpoints_follow_those_of_a_spare_that_is_down() {
    trainAndRest(1);
    trainAndRest(2);
    String spare = spares().get(0);
    shop.node(spare).stop();
    shop.node("n4").wipe();
    shop.restart("n4");
    shop.node("n5").wipe();
    shop.restart("n5");
    job.train(TRAINERS, 3);
    shop.restart(spare);
    shop.run(5);

    assertThat(job.train(TRAINERS, 3)).containsExactly(2, 3);
    CheckpointId newest = shop.await(store(spare).latest()).orElseThrow().id();
    assertThat(newest.sequence()).isGreaterThan(2);
  }

  @Test
  void standbys_that_get_room_together_add_one_holder() {
    job.parameters = 200_000;
    VOTERS.forEach(node -> shop.node(node).disk().freeBytes(7 << 20));
    trainAndRest(1);
    assertThat(spares()).isEmpty();

    VOTERS.forEach(node -> shop.node(node).disk().freeBytes(1L << 30));
    shop.run(100);

    assertThat(spares()).hasSize(1);
  }

  @Test
  void a_job_sends_nothing_to_a_spare_that_lacks_room_for_its_new_model() {
    trainAndRest(1);
    String spare = spares().get(0);
    List<String> files = filesOn(spare).toList();
    shop.node(spare).disk().freeBytes(7 << 20);
    job.parameters = 200_000;
    trainAndRest(2);

    assertThat(filesOn(spare)).containsExactlyElementsOf(files);
    assertThat(shop.succeed("doctor").text()).contains(spare + " has too little room");
  }

  @Test
  void a_spare_that_is_cut_off_delays_a_night_by_a_second_at_most() {
    trainAndRest(1);
    NodeId spare = NodeId.of(spares().get(0));
    long usualNanos = nightAfterRestarts(2);
    shop.simulation.network().isolate(spare);

    assertThat(nightAfterRestarts(3)).isLessThan(usualNanos + 2_000_000_000L);
  }

  @Test
  void a_restarted_spare_is_ready_before_it_has_fetched_a_copy() {
    trainAndRest(1);
    String spare = spares().get(0);
    shop.node(spare).stop();
    job.parameters = 200_000;
    job.train(TRAINERS, 2);
    TRAINERS.forEach(node -> shop.simulation.network().bandwidth(NodeId.of(node), 100_000));

    // The copy takes over a minute.
    shop.node(spare).restart();
    shop.run(15);

    assertThat(shop.page(spare, "/ready").status()).isEqualTo(200);
  }

  private long nightAfterRestarts(int night) {
    TRAINERS.forEach(node -> shop.node(node).stop());
    TRAINERS.forEach(node -> shop.node(node).restart());
    shop.run(40);
    long beganNanos = shop.simulation.nowNanos();
    job.train(TRAINERS, night);
    return shop.simulation.nowNanos() - beganNanos;
  }

  @Test
  void the_spare_may_stop_while_the_trainers_are_off_and_adds_no_holder() {
    for (String node : List.of("n6", "n7")) {
      shop.start(node);
      shop.run(2);
      shop.succeed("add " + node + " --execute");
    }
    List<String> added = List.of("n6", "n7");
    job.train(added, 1);
    shop.run(65);
    // The holders are sorted by name.
    String spare =
        shop.await(CatalogAccess.of(shop.cluster("n6")).holders(ComponentId.parse(STORE)))
            .first()
            .value();
    assertThat(added).doesNotContain(spare);
    added.forEach(node -> shop.node(node).stop());
    shop.run(20);

    assertThat(shop.page(spare, "/can-stop").status()).isEqualTo(200);
    assertThat(shop.await(CatalogAccess.of(shop.cluster(spare)).holders(ComponentId.parse(STORE))))
        .hasSize(3);
  }

  @Test
  void a_spare_follows_the_pins_and_the_retention_even_across_its_restart() {
    TRAINERS.forEach(this::store);
    trainAndRest(1);
    String spare = spares().get(0);
    CheckpointId first = shop.await(store("n4").latest()).orElseThrow().id();
    shop.await(store("n4").pin(first));
    shop.run(1);
    assertThat(filesOn(spare)).anyMatch(path -> path.endsWith("pinned"));

    shop.node(spare).stop();
    shop.await(store("n4").unpin(first));
    shop.run(5);
    shop.restart(spare);
    List.of(2, 3, 4, 5).forEach(this::trainAndRest);

    assertThat(filesOn(spare)).noneMatch(path -> path.contains(first.toString()));
    assertThat(filesOn(spare).filter(path -> path.endsWith("manifest"))).hasSizeBetween(1, 3);
  }

  @Test
  void a_spare_keeps_no_pin_that_was_removed_while_it_fetched_the_checkpoint() {
    TRAINERS.forEach(this::store);
    trainAndRest(1);
    String spare = spares().get(0);
    shop.node(spare).stop();
    job.parameters = 200_000;
    job.train(TRAINERS, 2);
    CheckpointId id = shop.await(store("n4").latest()).orElseThrow().id();
    shop.await(store("n4").pin(id));
    shop.simulation.network().bandwidth(NodeId.of(spare), 1_000_000);
    shop.restart(spare);
    shop.simulation.runUntil(
        () -> filesOn(spare).anyMatch(path -> path.contains(id + "/shard-")),
        Duration.ofMinutes(2));

    shop.await(store("n4").unpin(id));
    shop.run(30);

    assertThat(filesOn(spare))
        .anyMatch(path -> path.endsWith(id + "/manifest"))
        .noneMatch(path -> path.endsWith("pinned"));
  }

  private void closeTrainers(List<String> trainers) {
    trainers.forEach(node -> shop.node(node).closeGradually());
    trainers.forEach(node -> shop.node(node).stop());
    shop.simulation.runUntil(
        () -> trainers.stream().noneMatch(node -> shop.node(node).isRunning()),
        Duration.ofMinutes(5));
    trainers.forEach(node -> shop.node(node).wipe());
  }

  @Test
  void trainers_that_exit_right_after_their_job_leave_its_model_behind() {
    job.train(TRAINERS, 1);
    assertThat(spares()).isEmpty();
    closeTrainers(TRAINERS);
    shop.run(10);

    assertThat(shop.await(store("n1").latest()).orElseThrow().step()).isEqualTo(2);
  }

  @Test
  void trainers_leave_the_model_behind_on_a_transport_that_states_no_level() {
    List<String> all = Stream.concat(VOTERS.stream(), TRAINERS.stream()).toList();
    all.forEach(node -> shop.node(node).kill());
    all.forEach(node -> shop.node(node).speaks(1, 1));
    all.forEach(node -> shop.node(node).restart());
    shop.run(10);

    trainers_that_exit_right_after_their_job_leave_its_model_behind();
  }

  @Test
  void only_the_last_of_the_trainers_that_exit_in_turn_copies_the_model() {
    job.train(TRAINERS, 1);
    closeTrainers(List.of("n4"));
    assertThat(VOTERS).allMatch(node -> filesOn(node).findAny().isEmpty());

    closeTrainers(List.of("n5"));
    assertThat(VOTERS.stream().flatMap(this::filesOn)).anyMatch(path -> path.endsWith("manifest"));
  }

  @Test
  void the_closing_waits_for_a_slow_copy_while_it_makes_progress() {
    job.parameters = 200_000;
    job.train(TRAINERS, 1);
    VOTERS.forEach(node -> shop.simulation.network().bandwidth(NodeId.of(node), 100_000));
    long beganNanos = shop.simulation.nowNanos();
    closeTrainers(TRAINERS);

    assertThat(shop.simulation.nowNanos() - beganNanos).isGreaterThan(60_000_000_000L);
    assertThat(VOTERS.stream().flatMap(this::filesOn)).anyMatch(path -> path.endsWith("manifest"));
  }

  @Test
  void the_next_receiver_gets_the_newest_model_if_the_first_is_lost_with_it() {
    TRAINERS.forEach(this::store);
    job.parameters = 200_000;
    job.train(TRAINERS, 1);
    CheckpointId pinned = shop.await(store("n4").latest()).orElseThrow().id();
    shop.await(store("n4").pin(pinned));
    job.train(TRAINERS, 2);
    String newest = "ranker/" + shop.await(store("n4").latest()).orElseThrow().id() + "/manifest";
    Predicate<String> hasNewest = node -> filesOn(node).anyMatch(newest::equals);
    assertThat(VOTERS).noneMatch(hasNewest);
    VOTERS.forEach(node -> shop.simulation.network().bandwidth(NodeId.of(node), 1_000_000));
    TRAINERS.forEach(node -> shop.node(node).closeGradually());
    TRAINERS.forEach(node -> shop.node(node).stop());
    shop.simulation.runUntil(() -> VOTERS.stream().anyMatch(hasNewest), Duration.ofMinutes(2));
    shop.run(1);
    shop.node(VOTERS.stream().filter(hasNewest).findFirst().orElseThrow()).wipe();
    shop.simulation.runUntil(
        () -> TRAINERS.stream().noneMatch(node -> shop.node(node).isRunning()),
        Duration.ofMinutes(10));

    assertThat(VOTERS).anyMatch(hasNewest);
  }

  @Test
  void another_voter_takes_the_model_if_the_first_receiver_fails_during_the_copy() {
    job.parameters = 200_000;
    job.train(TRAINERS, 1);
    VOTERS.forEach(node -> shop.simulation.network().bandwidth(NodeId.of(node), 1_000_000));
    TRAINERS.forEach(node -> shop.node(node).closeGradually());
    TRAINERS.forEach(node -> shop.node(node).stop());
    Predicate<String> receives = node -> filesOn(node).anyMatch(path -> path.contains("shard-"));
    shop.simulation.runUntil(() -> VOTERS.stream().anyMatch(receives), Duration.ofMinutes(1));
    shop.node(VOTERS.stream().filter(receives).findFirst().orElseThrow()).disk().freeBytes(0);
    shop.simulation.runUntil(
        () -> TRAINERS.stream().noneMatch(node -> shop.node(node).isRunning()),
        Duration.ofMinutes(5));

    assertThat(VOTERS.stream().flatMap(this::filesOn)).anyMatch(path -> path.endsWith("manifest"));
  }

  @Test
  void another_voter_takes_the_model_if_the_spare_is_cut_off() {
    trainAndRest(1);
    String spare = spares().get(0);
    shop.simulation.network().isolate(NodeId.of(spare));
    job.train(TRAINERS, 2);
    String manifest =
        filesOn("n4")
            .filter(path -> path.endsWith("manifest"))
            .max(String::compareTo)
            .orElseThrow();
    closeTrainers(TRAINERS);

    assertThat(VOTERS.stream().flatMap(this::filesOn)).contains(manifest);
  }

  @Test
  void the_trainers_need_no_voter_for_the_newest_checkpoint_unless_one_of_them_is_down() {
    CheckpointStore store = store("n4");
    job.train(TRAINERS, 1);
    shop.run(5);
    VOTERS.forEach(node -> shop.node(node).kill());
    long beganNanos = shop.simulation.nowNanos();

    assertThat(shop.await(store.latest())).isPresent();
    assertThat(shop.simulation.nowNanos() - beganNanos).isLessThan(1_000_000_000L);

    shop.node("n5").kill();
    assertThatThrownBy(() -> shop.await(store.latest())).hasMessageContaining("is deleted");
  }

  @Test
  void a_trainer_without_voters_learns_a_missed_deletion_from_the_other_trainer() {
    TRAINERS.forEach(this::store);
    job.train(TRAINERS, 1);
    CheckpointId good = shop.await(store("n4").latest()).orElseThrow().id();
    job.train(TRAINERS, 2);
    CheckpointId bad = shop.await(store("n4").latest()).orElseThrow().id();
    shop.simulation.network().isolate(NodeId.of("n5"));
    shop.run(15);
    shop.await(store("n4").delete(bad));
    VOTERS.forEach(node -> shop.node(node).kill());
    shop.simulation.network().heal();
    shop.run(15);

    assertThat(shop.await(store("n5").latest()).orElseThrow().id()).isEqualTo(good);
  }

  @Test
  void a_restarted_trainer_without_voters_causes_a_refusal_that_names_the_remedy() {
    CheckpointStore store = store("n4");
    job.train(TRAINERS, 1);
    shop.run(5);
    VOTERS.forEach(node -> shop.node(node).kill());
    shop.node("n5").kill();
    shop.node("n5").restart();
    shop.run(15);

    assertThatThrownBy(() -> shop.await(store.latest()))
        .hasMessageContainingAll("restarted", "openReadOnly");
  }

  private void cutOffTrainers() {
    shop.simulation
        .network()
        .partition(
            VOTERS.stream().map(NodeId::of).toList(), TRAINERS.stream().map(NodeId::of).toList());
    shop.run(20);
  }

  @Test
  void a_deletion_reports_no_success_while_cut_off_trainers_may_use_the_checkpoint() {
    CheckpointStore trainer = store("n4");
    trainAndRest(1);
    CheckpointId id = shop.await(trainer.latest()).orElseThrow().id();
    String spare = spares().get(0);
    cutOffTrainers();

    assertThatThrownBy(() -> shop.await(store(spare).delete(id)))
        .hasCauseInstanceOf(IndeterminateException.class)
        .hasMessageContaining("[n4, n5] may use it");

    shop.simulation.network().heal();
    shop.run(20);
    shop.await(store(spare).delete(id));
    assertThat(filesOn("n4")).noneMatch(path -> path.contains(id.toString()));
  }

  @Test
  void cut_off_trainers_do_not_return_a_checkpoint_that_a_new_holder_has_saved_and_deleted() {
    CheckpointStore trainer = store("n4");
    job.train(TRAINERS, 1);
    shop.await(store("n1").ready());
    Map<String, ShardSource> shards = Map.of("weights", ShardSource.of(new byte[9]));
    CheckpointId id = shop.await(store("n1").save(5, Map.of(), shards, SaveProgress.NONE)).id();
    assertThat(shop.await(trainer.latest()).orElseThrow().id()).isEqualTo(id);
    cutOffTrainers();

    shop.await(store("n1").delete(id));

    assertThatThrownBy(() -> shop.await(trainer.latest())).hasMessageContaining("is deleted");
  }

  @Test
  void trainers_that_exit_leave_their_pinned_checkpoint_behind() {
    CheckpointStore store = store("n4");
    job.train(TRAINERS, 1);
    CheckpointInfo best = shop.await(store.latest()).orElseThrow();
    shop.await(store.pin(best.id()));
    Map<String, ShardSource> shards = Map.of("weights", ShardSource.of(new byte[9]));
    shop.await(store.save(5, best.metadata(), shards, SaveProgress.NONE));
    closeTrainers(TRAINERS);

    assertThat(VOTERS.stream().flatMap(this::filesOn))
        .contains("ranker/" + best.id() + "/manifest");
  }

  @Test
  void three_of_seven_nodes_hand_their_model_to_a_fourth() {
    for (String node : List.of("n6", "n7")) {
      shop.start(node);
      shop.run(2);
      shop.succeed("add " + node + " --execute");
    }
    List<String> trainers = List.of("n5", "n6", "n7");
    job.train(trainers, 1);
    closeTrainers(trainers);
    trainers.forEach(shop::restart);
    shop.run(10);

    assertThat(shop.await(store("n1").latest()).orElseThrow().step()).isEqualTo(2);
  }

  @Test
  void voters_without_room_neither_take_the_last_checkpoint_nor_delay_the_closing() {
    job.parameters = 200_000;
    VOTERS.forEach(node -> shop.node(node).disk().freeBytes(7 << 20));
    trainAndRest(1);
    long beganNanos = shop.simulation.nowNanos();
    closeTrainers(TRAINERS);

    assertThat(shop.simulation.nowNanos() - beganNanos).isLessThan(2_000_000_000L);
    assertThat(VOTERS).allMatch(node -> filesOn(node).findAny().isEmpty());
  }

  @Test
  void one_deletion_reaches_the_other_trainer_and_a_spare_that_is_down() {
    TRAINERS.forEach(this::store);
    trainAndRest(1);
    CheckpointId good = shop.await(store("n4").latest()).orElseThrow().id();
    trainAndRest(2);
    CheckpointId bad = shop.await(store("n4").latest()).orElseThrow().id();
    String spare = spares().get(0);
    shop.node(spare).stop();

    shop.await(store("n4").delete(bad));
    assertThat(filesOn("n5")).noneMatch(path -> path.contains(bad.toString()));
    assertThat(filesOn(spare)).anyMatch(path -> path.contains(bad.toString()));
    shop.restart(spare);
    shop.run(65);

    assertThat(filesOn(spare)).noneMatch(path -> path.contains(bad.toString()));
    assertThat(shop.await(store("n4").latest()).orElseThrow().id()).isEqualTo(good);
  }

  @Test
  void a_node_with_a_prepared_directory_takes_no_third_copy() {
    VOTERS.forEach(node -> shop.cluster(node).environment().storage().createDirectories("ranker"));

    trainAndRest(1);

    assertThat(spares()).isEmpty();
  }

  @Test
  void a_node_whose_application_has_opened_the_store_before_gets_each_save() {
    shop.await(store("n1").ready());
    shop.restart("n1");
    shop.run(40);

    job.train(TRAINERS, 1);
    shop.run(1);
    TRAINERS.forEach(node -> shop.node(node).stop());
    shop.run(60);

    assertThat(shop.await(store("n1").latest()).orElseThrow().step()).isEqualTo(2);
  }

  @Test
  void a_spare_copies_only_the_newest_three_of_many_kept_checkpoints() {
    CheckpointOptions many = CheckpointOptions.in("ranker").withKeepLast(200);
    List<CheckpointStore> stores =
        TRAINERS.stream()
            .map(node -> CheckpointStore.open(shop.cluster(node), "ranker", many))
            .toList();
    VOTERS.forEach(node -> shop.node(node).disk().freeBytes(7 << 20));
    job.parameters = 25_000;
    job.steps = 60;
    job.checkpointEvery = 1;
    trainAndRest(1);

    List<CheckpointInfo> kept = shop.await(stores.get(0).list());
    assertThat(kept).hasSizeGreaterThan(50);
    assertThat(filesOn(spares().get(0)).filter(path -> path.endsWith("manifest")))
        .containsExactlyInAnyOrderElementsOf(
            kept.stream().limit(3).map(info -> "ranker/" + info.id() + "/manifest").toList());
  }

  @Test
  void a_spare_does_not_fetch_the_older_checkpoints_while_a_trainer_is_down() {
    CheckpointOptions many = CheckpointOptions.in("ranker").withKeepLast(200);
    TRAINERS.forEach(node -> CheckpointStore.open(shop.cluster(node), "ranker", many));
    job.steps = 20;
    job.checkpointEvery = 1;
    trainAndRest(1);
    String spare = spares().get(0);

    shop.node("n5").stop();
    shop.run(95);

    assertThat(filesOn(spare).filter(path -> path.endsWith("manifest"))).hasSize(3);
  }

  @Test
  void many_pinned_checkpoints_take_at_most_half_of_the_space_of_a_spare() {
    CheckpointOptions many = CheckpointOptions.in("ranker").withKeepLast(200);
    List<CheckpointStore> stores =
        TRAINERS.stream()
            .map(node -> CheckpointStore.open(shop.cluster(node), "ranker", many))
            .toList();
    VOTERS.forEach(node -> shop.node(node).disk().freeBytes(7 << 20));
    job.parameters = 25_000;
    job.steps = 60;
    job.checkpointEvery = 1;
    job.train(TRAINERS, 1);
    shop.await(stores.get(0).list()).forEach(info -> shop.await(stores.get(0).pin(info.id())));
    shop.run(65);

    assertThat(filesOn(spares().get(0)).filter(path -> path.endsWith("manifest")))
        .hasSizeBetween(10, (7 << 20) / 2 / (job.parameters * Float.BYTES));
  }

  @Test
  void without_room_doctor_warns_and_a_lost_model_is_named_at_once() {
    job.parameters = 200_000;
    VOTERS.forEach(node -> shop.node(node).disk().freeBytes(7 << 20));
    trainAndRest(1);
    assertThat(shop.succeed("doctor").text()).contains(STORE + " has copies only on n4");
    wipeTrainers();
    long beganNanos = shop.simulation.nowNanos();

    assertThatThrownBy(() -> job.train(TRAINERS, 1))
        .hasCauseInstanceOf(TrainingException.class)
        .hasMessageContaining("of job ranker, with step 2, is lost");
    assertThat(Duration.ofNanos(shop.simulation.nowNanos() - beganNanos))
        .isLessThan(Duration.ofSeconds(10));
    assertThat(job.train(TRAINERS, 2)).containsExactly(2, 2);
  }
}
