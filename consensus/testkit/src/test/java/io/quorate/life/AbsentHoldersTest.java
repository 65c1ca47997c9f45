package io.quorate.life;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.quorate.replication.checkpoint.CheckpointArchive;
import io.quorate.replication.checkpoint.CheckpointId;
import io.quorate.replication.checkpoint.CheckpointOptions;
import io.quorate.replication.checkpoint.CheckpointStore;
import io.quorate.replication.checkpoint.SaveProgress;
import io.quorate.replication.checkpoint.ShardSource;
import io.quorate.replication.cluster.JobStoreRegistry;
import java.util.List;
import java.util.Map;
import java.util.function.Function;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Checkpoints keep their order while a minority that has all copies of the newest one is down. */
@Tag("slow")
class AbsentHoldersTest {
  private static final List<String> TRAINERS = List.of("n2", "n3");
  private static final Map<String, String> JOB = Map.of("job", "ranker");

  private OperatedStores shop;
  private int checkpointBytes = 9;

  @AfterEach
  void close() {
    shop.close();
  }

  private CheckpointStore store(String node) {
    return (CheckpointStore) shop.store(node, "checkpoints/c").component();
  }

  private CheckpointId save(String node, Map<String, String> metadata) {
    return save(store(node), metadata);
  }

  private CheckpointId save(CheckpointStore store, Map<String, String> metadata) {
    Map<String, ShardSource> shards = Map.of("weights", ShardSource.of(new byte[checkpointBytes]));
    return shop.await(store.save(1, metadata, shards, SaveProgress.NONE)).id();
  }

  private void start(int nodes) {
    shop = new OperatedStores(nodes);
    TRAINERS.forEach(this::store);
    shop.run(8);
  }

  private void narrow() {
    var stores = JobStoreRegistry.of(shop.node("n2").environment());
    shop.await(stores.named("c").orElseThrow().placement().narrow("ranker", List.of(), List.of()));
  }

  private CheckpointId saveAsJob() {
    narrow();
    return save("n2", JOB);
  }

  private void killTrainers() {
    shop.run(1);
    TRAINERS.forEach(node -> shop.node(node).kill());
  }

  @ParameterizedTest
  @ValueSource(ints = {3, 5})
  void a_save_on_another_node_follows_the_unreachable_checkpoints(int initialMembers) {
    start(initialMembers);
    // The standbys lack the room for a third copy.
    checkpointBytes = 1 << 20;
    shop.node("n1").disk().freeBytes(7 << 20);
    CheckpointId unreachable = saveAsJob();
    for (int i = initialMembers + 1; i <= 5; i++) {
      shop.start("n" + i);
      shop.node("n" + i).disk().freeBytes(7 << 20);
      shop.run(2);
      shop.succeed("add n" + i + " --execute");
    }
    shop.run(5);
    killTrainers();

    CheckpointId later = save("n1", Map.of());

    assertThat(later).isGreaterThan(unreachable);
    assertThat(shop.await(store("n1").latest()).orElseThrow().id()).isEqualTo(later);
    assertThatThrownBy(() -> shop.await(store("n1").latestOf("ranker")))
        .hasMessageContaining("[n2, n3] do not answer");
  }

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void returning_holders_do_not_hide_a_save_that_was_made_without_them(boolean exitAtOnce) {
    shop = new OperatedStores(6);
    List<String> holders = List.of("n4", "n5", "n6");
    holders.forEach(this::store);
    shop.run(10);
    save("n4", Map.of());
    shop.run(5);
    save("n4", Map.of());
    if (!exitAtOnce) {
      shop.run(5);
    }
    holders.forEach(node -> shop.node(node).kill());
    shop.run(20);
    store("n1");
    shop.run(5);
    CheckpointId last = save("n1", Map.of());
    holders.forEach(shop::restart);
    shop.run(10);

    assertThat(shop.await(store("n1").latest()).orElseThrow().id()).isEqualTo(last);
  }

  @Test
  void an_older_checkpoint_without_a_job_is_not_the_latest() {
    start(5);
    shop.await(store("n1").ready());
    save("n1", Map.of());
    shop.node("n1").stop();
    CheckpointId newest = saveAsJob();
    killTrainers();
    shop.node("n1").restart();
    shop.run(10);

    assertThatThrownBy(() -> shop.await(store("n1").latest()))
        .hasMessageContaining("[n2, n3] do not answer");
    assertThat(shop.quorate("backup -").text()).contains("[n2, n3] do not answer");

    shop.restart("n3");
    shop.run(5);
    assertThat(shop.await(store("n1").latest()).orElseThrow().id()).isEqualTo(newest);
  }

  @Test
  void a_restarted_holder_records_the_checkpoints_that_the_record_lacks() {
    start(5);
    saveAsJob();
    shop.run(1);
    var record = shop.cluster("n1").agreed("checkpoint-newest.c");
    byte[] outdated = shop.await(record.read()).orElseThrow().value();
    CheckpointId unrecorded = saveAsJob();
    shop.run(1);
    // A downgraded trainer leaves this state, as does a crash before the record is written.
    long version = shop.await(record.read()).orElseThrow().version();
    assertThat(shop.await(record.compareAndSet(version, outdated))).isTrue();
    shop.node("n2").stop();
    shop.node("n2").restart();
    shop.run(0);
    store("n2");
    shop.run(10);
    killTrainers();

    assertThat(save("n1", Map.of())).isGreaterThan(unrecorded);
  }

  @Test
  void a_restored_checkpoint_replaces_the_recorded_one() {
    start(5);
    shop.await(store("n1").ready());
    CheckpointId restored = saveAsJob();
    byte[] archive = shop.succeed("backup -").output();
    saveAsJob();
    shop.succeed("restore - --replace --execute", archive);
    killTrainers();

    assertThat(shop.await(store("n1").latest()).orElseThrow().id()).isEqualTo(restored);
  }

  @Test
  void an_archive_supplies_the_checkpoint_of_absent_holders() {
    shop = new OperatedStores(5);
    CheckpointArchive archive = new MapArchive();
    Function<String, CheckpointStore> open =
        node -> CheckpointStore.open(shop.cluster(node), "c", CheckpointOptions.in("c"), archive);
    CheckpointStore trainer = TRAINERS.stream().map(open).toList().get(0);
    shop.run(8);
    narrow();
    CheckpointId archived = save(trainer, JOB);
    shop.await(trainer.whenArchived());
    killTrainers();

    assertThat(shop.await(open.apply("n1").latest()).orElseThrow().id()).isEqualTo(archived);
  }
}
