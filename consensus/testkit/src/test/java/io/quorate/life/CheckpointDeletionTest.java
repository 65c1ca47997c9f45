package io.quorate.life;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.quorate.core.NodeId;
import io.quorate.core.OperationException;
import io.quorate.replication.calls.StoreName;
import io.quorate.replication.checkpoint.CheckpointArchive;
import io.quorate.replication.checkpoint.CheckpointId;
import io.quorate.replication.checkpoint.CheckpointOptions;
import io.quorate.replication.checkpoint.CheckpointStore;
import io.quorate.replication.checkpoint.SaveProgress;
import io.quorate.replication.checkpoint.ShardSource;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.stream.IntStream;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** The deletion of a checkpoint holds for the whole cluster. */
@Tag("slow")
class CheckpointDeletionTest {
  private static final List<String> NODES = List.of("n1", "n2", "n3");

  @AutoClose private final OperatedStores shop = new OperatedStores(3, "checkpoints/c");

  private CheckpointStore store(String node) {
    return (CheckpointStore) shop.store(node, "checkpoints/c").component();
  }

  private CheckpointId save(CheckpointStore store, long step) {
    Map<String, ShardSource> shards = Map.of("weights", ShardSource.of(new byte[9]));
    CheckpointId id = shop.await(store.save(step, Map.of(), shards, SaveProgress.NONE)).id();
    shop.run(1);
    return id;
  }

  private long newestStep(CheckpointStore store) {
    return shop.await(store.latest()).orElseThrow().step();
  }

  private List<String> holdersOf(CheckpointId id) {
    return NODES.stream()
        .filter(node -> shop.node(node).disk().paths().contains("c/" + id + "/manifest"))
        .toList();
  }

  @Test
  void a_holder_that_was_cut_off_does_not_bring_the_checkpoint_back() {
    save(store("n1"), 1);
    CheckpointId spoiled = save(store("n1"), 2);
    shop.simulation.network().isolate(NodeId.of("n3"));
    shop.run(5);
    shop.await(store("n1").delete(spoiled));
    assertThat(holdersOf(spoiled)).containsExactly("n3");

    shop.simulation.network().heal();
    // The call is refused until the connections have returned.
    long step = 0;
    for (int attempt = 0; step == 0 && attempt < 1_000; attempt++) {
      shop.simulation.run(Duration.ofMillis(10));
      step =
          shop.await(
              store("n3")
                  .latest()
                  .thenApply(found -> found.orElseThrow().step())
                  .exceptionally(refused -> 0L));
    }
    assertThat(step).isOne();
    shop.run(5);
    assertThat(NODES).map(node -> newestStep(store(node))).containsOnly(1L);
    shop.run(65);
    assertThat(holdersOf(spoiled)).isEmpty();
  }

  @Test
  void a_node_without_a_copy_deletes_a_checkpoint_unless_it_is_pinned() {
    shop.node("n3").stop();
    CheckpointId id = save(store("n1"), 1);
    shop.await(store("n1").pin(id));
    shop.restart("n3");
    assertThatThrownBy(() -> shop.await(store("n3").delete(id))).hasMessageContaining("pinned");
    shop.await(store("n1").unpin(id));
    shop.run(1);
    assertThat(holdersOf(id)).containsExactly("n1", "n2");

    shop.await(store("n3").delete(id));
    assertThat(holdersOf(id)).isEmpty();
  }

  @Test
  void a_pin_that_only_the_archive_has_prevents_a_deletion() throws IOException {
    CheckpointArchive archive = new MapArchive();
    CheckpointStore former =
        CheckpointStore.open(shop.cluster("n2").environment(), CheckpointOptions.in("b"), archive);
    CheckpointId id = save(former, 1);
    shop.await(former.pin(id));
    shop.await(former.whenArchived());
    CheckpointStore store =
        CheckpointStore.open(shop.cluster("n1"), "a", CheckpointOptions.defaults(), archive);

    assertThatThrownBy(() -> shop.await(store.delete(id))).hasMessageContaining("pinned");
    shop.await(store.unpin(id));
    shop.await(store.delete(id));
    assertThat(archive.list()).isEmpty();
  }

  @Test
  void all_nodes_may_delete_at_once_and_the_id_is_not_used_again() {
    CheckpointId id = save(store("n1"), 1);
    NODES.stream().map(node -> store(node).delete(id)).toList().forEach(shop::await);
    NODES.forEach(shop::restart);
    shop.run(5);

    assertThat(save(store("n1"), 2)).isGreaterThan(id);
    assertThat(newestStep(store("n2"))).isEqualTo(2);
  }

  @Test
  void a_deletion_without_a_majority_fails_and_keeps_the_copy() {
    CheckpointId id = save(store("n1"), 1);
    List.of("n2", "n3").forEach(node -> shop.node(node).stop());
    shop.run(5);

    assertThatThrownBy(() -> shop.await(store("n1").delete(id)))
        .hasCauseInstanceOf(OperationException.class);
    assertThat(holdersOf(id)).isEqualTo(NODES);
  }

  @Test
  void a_deletion_succeeds_while_only_the_saving_node_is_down() {
    CheckpointId id = save(store("n1"), 1);
    shop.node("n1").stop();
    shop.run(5);

    shop.await(store("n2").delete(id));

    assertThat(holdersOf(id)).containsExactly("n1");
  }

  @Test
  void a_restore_brings_a_deleted_checkpoint_back() {
    CheckpointId id = save(store("n1"), 1);
    byte[] backup = shop.succeed("backup -").output();
    shop.await(store("n1").delete(id));
    shop.succeed("restore - --merge --execute", backup);
    shop.run(65);

    assertThat(NODES).map(node -> newestStep(store(node))).containsOnly(1L);
  }

  @Test
  void a_backup_keeps_a_secured_checkpoint_that_is_deleted_before_its_turn() {
    Map<String, ShardSource> shards = Map.of("weights", ShardSource.of(new byte[4_000_000]));
    // The backup secures both stores, and then reads this one first.
    CheckpointStore first = CheckpointStore.open(shop.cluster("n1"), "a");
    shop.await(CheckpointStore.open(shop.cluster("n2"), "a").ready());
    shop.await(first.save(1, Map.of(), shards, SaveProgress.NONE));
    CheckpointId old = shop.await(store("n1").save(1, Map.of(), shards, SaveProgress.NONE)).id();
    save(store("n1"), 2);
    shop.run(10);
    shop.simulation.network().bandwidth(NodeId.of("operator"), 20_000_000L);
    long sentBytes = shop.simulation.network().sentBytes();
    List<CompletableFuture<?>> deletions = new ArrayList<>();
    shop.simulation.every(
        Duration.ofMillis(50),
        () -> {
          if (deletions.isEmpty() && shop.simulation.network().sentBytes() > sentBytes + 1e6) {
            NODES.forEach(node -> deletions.add(store(node).delete(old)));
          }
        });

    assertThat(shop.succeed("backup -").output().length).isGreaterThan(8_000_000);
    assertThat(deletions).anyMatch(its -> its.isDone() && !its.isCompletedExceptionally());
    shop.run(65);
    assertThat(holdersOf(old)).isEmpty();
  }

  @Test
  void concurrent_deletions_share_their_writes() {
    List<CheckpointId> ids = new ArrayList<>();
    for (int step = 0; step < 100; step++) {
      Map<String, ShardSource> shards = Map.of("weights", ShardSource.of(new byte[9]));
      ids.add(shop.await(store("n1").save(step, Map.of(), shards, SaveProgress.NONE)).id());
    }
    shop.run(2);
    long sentBytes = shop.simulation.network().sentBytes();

    ids.stream().map(store("n1")::delete).toList().forEach(shop::await);

    assertThat(shop.simulation.network().sentBytes() - sentBytes).isLessThan(2_000_000);
    assertThat(ids).allMatch(id -> holdersOf(id).isEmpty());
  }

  @Test
  void an_archive_does_not_bring_the_checkpoint_back() throws IOException {
    CheckpointArchive archive = new MapArchive();
    CheckpointOptions options = CheckpointOptions.defaults();
    CheckpointStore trainer = CheckpointStore.open(shop.cluster("n1"), "a", options, archive);
    CheckpointStore reader = CheckpointStore.open(shop.cluster("n2"), "a");
    CheckpointId good = save(trainer, 1);
    CheckpointId spoiled = save(trainer, 2);

    shop.await(reader.delete(spoiled));
    assertThat(archive.list()).contains(spoiled);
    assertThat(newestStep(trainer)).isOne();

    shop.await(trainer.delete(spoiled));
    assertThat(archive.list()).containsExactly(good);
  }

  @Test
  void an_archive_that_forbids_deletions_neither_fails_the_call_nor_brings_the_checkpoint_back()
      throws IOException {
    MapArchive archive = new MapArchive();
    archive.forbidsDeletions = true;
    CheckpointStore store =
        CheckpointStore.open(shop.cluster("n1"), "a", CheckpointOptions.defaults(), archive);
    shop.run(10);
    save(store, 1);
    CheckpointId spoiled = save(store, 2);

    shop.await(store.delete(spoiled));

    assertThat(archive.list()).contains(spoiled);
    assertThat(newestStep(store)).isOne();
  }

  @Test
  void a_collected_checkpoint_is_deleted_while_a_holder_is_down() {
    CheckpointId first = save(store("n1"), 0);
    shop.node("n3").stop();
    List.of(1, 2, 3).forEach(step -> save(store("n1"), step));
    shop.await(store("n1").collect());
    shop.run(1);
    assertThat(holdersOf(first)).containsExactly("n3");

    shop.await(store("n1").delete(first));
    shop.restart("n3");
    shop.run(5);

    assertThat(holdersOf(first)).isEmpty();
  }

  @Test
  void a_tombstone_outlasts_thousands_of_others_until_an_absent_holder_has_returned() {
    save(store("n1"), 1);
    CheckpointId spoiled = save(store("n1"), 2);
    shop.node("n3").stop();
    shop.await(store("n1").delete(spoiled));
    deleteUnsaved(100, 2_200);
    int grownBytes = recordBytes();

    shop.restart("n3");
    assertThat(newestStep(store("n3"))).isOne();
    assertThat(holdersOf(spoiled)).isEmpty();

    deleteUnsaved(2_200, 2_201);
    assertThat(recordBytes()).isLessThan(grownBytes / 2);
  }

  private void deleteUnsaved(int from, int to) {
    IntStream.range(from, to)
        .mapToObj(sequence -> store("n1").delete(new CheckpointId(sequence, NodeId.of("n1"))))
        .toList()
        .forEach(shop::await);
    shop.run(15);
  }

  private int recordBytes() {
    String name = new StoreName("c").service("checkpoint-deleted");
    return shop.await(shop.cluster("n1").agreed(name).read()).orElseThrow().value().length;
  }
}
