package io.quorate.replication.checkpoint;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatCode;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.quorate.core.NodeId;
import io.quorate.core.sim.SimNode;
import io.quorate.core.sim.Simulation;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.OutputStream;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.function.BiFunction;
import org.assertj.core.api.ThrowableAssert.ThrowingCallable;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;

/** A pin in an archive outlives the disk of the node that has set it. */
class ArchivePinsTest {
  private final Simulation simulation = Simulation.seeded(1);
  private final MemoryArchive memory = new MemoryArchive();
  private CheckpointArchive archive = memory;
  private final SimNode<CheckpointStore> trainer =
      simulation.node(
          NodeId.of("trainer"),
          node -> CheckpointStore.open(node, CheckpointOptions.in("checkpoints"), archive));

  @AfterEach
  void close() {
    simulation.close();
  }

  private <T> T await(CompletableFuture<T> future) {
    return simulation.await(future, Duration.ofMinutes(5));
  }

  private CheckpointStore store() {
    return trainer.service();
  }

  private CheckpointId save() {
    Map<String, ShardSource> shards = Map.of("w", ShardSource.of(new byte[] {7}));
    CheckpointId id = await(store().save(1, Map.of(), shards, SaveProgress.NONE)).id();
    await(store().whenArchived());
    return id;
  }

  private List<CheckpointId> archivedAfterMoreSaves() throws IOException {
    for (int i = 0; i < 4; i++) {
      save();
    }
    return archive.list();
  }

  private void replaceMachine() {
    await(store().whenArchived());
    trainer.wipe();
    trainer.restart();
  }

  @Test
  void a_new_machine_keeps_fetches_and_unpins_a_pinned_checkpoint() throws IOException {
    CheckpointId good = save();
    await(store().pin(good));
    replaceMachine();
    assertThat(archivedAfterMoreSaves()).contains(good).hasSize(4);
    assertThat(await(store().fetch(good)).id()).isEqualTo(good);

    replaceMachine();
    await(store().unpin(good));
    assertThat(archivedAfterMoreSaves()).doesNotContain(good);
    assertThat(memory.objects.keySet()).noneMatch(name -> name.startsWith(good.toString()));
    assertThatThrownBy(() -> await(store().unpin(good))).hasMessageContaining(good.toString());
  }

  @Test
  void the_shards_of_a_pin_keep_their_names_and_bytes() {
    CheckpointId good = save();
    await(store().pin(good, "best"));
    await(store().whenArchived());
    await(store().unpin(good));
    await(store().whenArchived());

    assertThat(memory.objects.entrySet())
        .filteredOn(object -> object.getKey().contains("pin"))
        .extracting(object ->
            object.getKey().replaceAll(".*/|\\..*", "")
                + "="
                + new String(object.getValue(), StandardCharsets.UTF_8))
        .containsExactlyInAnyOrder(
            "quorate-pin-1-claim-0-2=1 000000000001-trainer 1 claim-0-2",
            "quorate-pin-1-claim-1-2=1 000000000001-trainer 1 claim-1-2",
            "quorate-pin-1-claim-2-0=1 000000000001-trainer 1 claim-2-0",
            "quorate-pin-1-claim-3-2=1 000000000001-trainer 1 claim-3-2",
            "quorate-pin-1-claim-4-1=1 000000000001-trainer 1 claim-4-1",
            "quorate-pin-1-claim-5-2=1 000000000001-trainer 1 claim-5-2",
            "quorate-pin-1-1=1 000000000001-trainer 1 1",
            "quorate-pin-1-6e4296ee777f4e36=1 000000000001-trainer 1 holder best",
            "quorate-pin-1-2=1 000000000001-trainer 1 2");
  }

  @Test
  void the_files_of_changes_that_the_archive_lacks_keep_their_names() {
    CheckpointId good = save();
    memory.isDown = true;
    await(store().unpin(good));
    await(store().pin(good, "best"));

    assertThat(trainer.environment().storage().list("checkpoints/pin-changes"))
        .containsExactlyInAnyOrder(
            "all-000000000001-trainer", "8f4375ec65c2c409-000000000001-trainer");
  }

  @Test
  void a_holder_finds_and_removes_only_its_own_pins() throws IOException {
    CheckpointId own = save();
    await(store().pin(own, "best"));
    CheckpointId taken = save();
    await(store().pin(taken, "best"));
    await(store().whenArchived());
    await(store().pin(taken));
    replaceMachine();
    assertThat(await(store().pinnedBy("best"))).containsExactly(own);
    assertThat(await(store().pinnedBy("other"))).isEmpty();

    await(store().fetch(taken));
    await(store().pin(taken, "best"));
    await(store().unpin(taken, "best"));
    await(store().unpin(own, "best"));
    assertThat(await(store().pinnedBy("best"))).isEmpty();
    assertThat(archivedAfterMoreSaves()).contains(taken).doesNotContain(own);
  }

  @Test
  void the_last_of_many_changes_counts_even_without_the_right_to_delete() throws IOException {
    memory.keepsManifests = true;
    CheckpointId id = save();
    ArchivePinTable pins = table();
    for (int i = 0; i < 21; i++) {
      await(i % 2 == 0 ? store().pin(id) : store().unpin(id));
      await(store().whenArchived());
      assertThat(pins.isPinned(id, Set.of())).isEqualTo(i % 2 == 0);
    }
  }

  private ArchivePinTable table() {
    return new ArchivePinTable(
        memory, new ArchiveShardTransfer(memory, trainer.environment().clock()));
  }

  /** Runs {@code action} before write number {@code write}, from 0 on, reaches the archive. */
  private void beforeWrite(int write, ThrowingCallable action) {
    int[] writes = {0};
    memory.beforeWrite =
        () -> {
          if (writes[0]++ == write) {
            assertThatCode(action).doesNotThrowAnyException();
          }
        };
  }

  private void assertSeparatePins(CheckpointId id, String one, String other) throws IOException {
    ArchivePinTable pins = table();
    assertThat(pins.isPinnedBy(id, one)).isTrue();
    pins.unpin(id, Set.of(one));
    assertThat(pins.isPinnedBy(id, other)).isTrue();
    assertThat(pins.isPinned(id, Set.of())).isTrue();
    pins.unpin(id, Set.of(other));
    assertThat(pins.isPinned(id, Set.of())).isFalse();
  }

  @Test
  void a_holder_that_pins_during_the_first_pin_of_another_gets_a_pin_of_its_own()
      throws IOException {
    for (int write = 0; write < 8; write++) {
      CheckpointId id = CheckpointId.parse("00000000010" + write + "-trainer");
      beforeWrite(write, () -> table().pin(id, "evaluation", true));
      table().pin(id, "release", true);

      assertSeparatePins(id, "release", "evaluation");
    }
  }

  @Test
  void holders_find_their_pins_behind_a_slot_that_none_has_won() throws IOException {
    CheckpointId id = save();
    int[] writes = {0};
    memory.beforeWrite = () -> memory.isDown = ++writes[0] == 3;
    assertThatThrownBy(() -> table().pin(id, "best", true)).isInstanceOf(IOException.class);
    memory.isDown = false;
    table().pin(id, "evaluation", true);
    table().pin(id, "best", true);

    assertThat(memory.objects)
        .anySatisfy((name, content) -> {
          assertThat(name).startsWith(id + "/quorate-pin-1-skipped.");
          assertThat(content).asString(StandardCharsets.UTF_8).isEqualTo("1 " + id + " 1 skipped");
        });
    assertSeparatePins(id, "best", "evaluation");
  }

  @Test
  void one_unpin_removes_the_simultaneous_pins_of_one_holder_on_two_nodes() throws IOException {
    for (int write = 0; write < 8; write++) {
      CheckpointId id = CheckpointId.parse("00000000010" + write + "-trainer");
      beforeWrite(
          write,
          () -> {
            table().pin(id, "evaluation", true);
            table().pin(id, "release", true);
          });
      table().pin(id, "release", true);

      assertSeparatePins(id, "release", "evaluation");
    }
  }

  @Test
  void the_pins_of_an_earlier_release_reach_the_archive_when_the_store_opens() throws IOException {
    CheckpointId good = save();
    new CheckpointFiles(trainer.environment().storage(), "checkpoints").pin(good, "");
    trainer.stop();
    simulation.run(Duration.ofSeconds(5));
    trainer.restart();
    simulation.run(Duration.ofSeconds(5));
    trainer.wipe();
    trainer.restart();

    assertThat(archivedAfterMoreSaves()).contains(good);
  }

  @Test
  void changes_during_an_outage_follow_it() throws IOException {
    CheckpointId former = save();
    await(store().pin(former, "best"));
    CheckpointId better = save();
    memory.isDown = true;
    await(store().pin(better, "best"));
    await(store().unpin(former, "best"));
    assertThat(await(store().pinnedBy("best"))).containsExactly(better);
    simulation.run(Duration.ofMinutes(10));
    memory.isDown = false;
    replaceMachine();

    assertThat(archivedAfterMoreSaves()).contains(better).doesNotContain(former);
  }

  @Test
  void an_unpin_during_an_outage_outlasts_a_restart() throws IOException {
    CheckpointId former = save();
    await(store().pin(former));
    save();
    memory.isDown = true;
    await(store().unpin(former));
    trainer.crash();
    memory.isDown = false;
    trainer.restart();

    assertThat(archivedAfterMoreSaves()).doesNotContain(former);
    assertThat(trainer.environment().storage().list("checkpoints/pin-changes")).isEmpty();
  }

  @Test
  void a_throttled_read_is_no_missing_pin() throws IOException {
    CheckpointId good = save();
    await(store().pin(good));
    replaceMachine();
    memory.throttledPinReads = 3;

    assertThat(archivedAfterMoreSaves()).contains(good).hasSize(4);
  }

  @Test
  void an_archive_that_wraps_each_failure_is_cleaned_and_keeps_pins() throws IOException {
    memory.hidesMissingObjects = true;
    CheckpointId good = save();
    await(store().pin(good));
    save();
    replaceMachine();

    assertThat(archivedAfterMoreSaves()).contains(good).hasSize(4);
  }

  @Test
  void a_pin_outlasts_the_pin_and_unpin_of_a_reader() throws IOException {
    CheckpointId best = save();
    await(store().pin(best, "best"));
    await(store().whenArchived());
    CheckpointStore reader =
        CheckpointStore.open(
            simulation.environment(NodeId.of("reader")), CheckpointOptions.in("read"), archive);
    await(reader.fetch(best));
    await(reader.pin(best));
    await(reader.whenArchived());
    await(reader.unpin(best));
    await(reader.whenArchived());
    replaceMachine();

    assertThat(archivedAfterMoreSaves()).contains(best);
  }

  private CheckpointStore reader() {
    return CheckpointStore.open(
        simulation.environment(NodeId.of("reader")), CheckpointOptions.in("read"), archive);
  }

  @Test
  void a_second_holders_pin_outlasts_its_machine_and_the_first_pin() throws IOException {
    CheckpointId release = save();
    CheckpointStore reader = reader();
    await(reader.fetch(release));
    await(reader.pin(release, "evaluation"));
    await(reader.whenArchived());
    await(store().pin(release, "release"));
    replaceMachine();
    await(reader.unpin(release, "evaluation"));
    await(reader.whenArchived());
    assertThat(archivedAfterMoreSaves()).contains(release);

    await(store().unpin(release, "release"));
    assertThat(archivedAfterMoreSaves()).doesNotContain(release);
  }

  @Test
  void an_anonymous_pin_is_renewed_after_the_anonymous_pin_of_a_reader() throws IOException {
    CheckpointId good = save();
    await(store().pin(good));
    await(store().whenArchived());
    CheckpointStore reader = reader();
    await(reader.fetch(good));
    await(reader.pin(good));
    await(reader.unpin(good));
    await(reader.whenArchived());
    replaceMachine();

    assertThat(archivedAfterMoreSaves()).contains(good);
  }

  @Test
  void a_nightly_job_on_a_temporary_disk_rotates_its_pin() throws IOException {
    for (int night = 0; night < 8; night++) {
      CheckpointId result = save();
      List<CheckpointId> former = await(store().pinnedBy("current"));
      await(store().pin(result, "current"));
      former.forEach(id -> await(store().unpin(id, "current")));
      replaceMachine();
    }

    assertThat(archive.list()).hasSize(3);
  }

  @Test
  void an_unpin_frees_an_archive_that_refuses_every_write() throws IOException {
    CheckpointId old = save();
    await(store().pin(old));
    save();
    memory.refusesPins = true;
    memory.maxObjects = 4;
    await(store().unpin(old));

    assertThat(List.of(save())).isSubsetOf(archive.list());
    assertThat(archive.list()).doesNotContain(old);
  }

  @Test
  void a_node_that_has_missed_an_unpin_does_not_restore_the_pin() throws IOException {
    CheckpointId former = save();
    await(store().pin(former, "best"));
    await(store().whenArchived());
    trainer.crash();
    CheckpointStore other = reader();
    await(other.unpin(former, "best"));
    await(other.whenArchived());
    trainer.restart();
    replaceMachine();

    assertThat(archivedAfterMoreSaves()).doesNotContain(former);
  }

  @Test
  void the_changes_of_several_holders_during_an_outage_outlast_a_restart() throws IOException {
    CheckpointId again = save();
    await(store().pin(again, "best"));
    CheckpointId former = save();
    await(store().pin(former, "best"));
    await(store().unpin(again, "best"));
    await(store().whenArchived());
    memory.isDown = true;
    await(store().pin(again, "best"));
    await(store().unpin(former, "best"));
    await(store().unpin(former, "other"));
    trainer.crash();
    memory.isDown = false;
    trainer.restart();
    replaceMachine();

    assertThat(archivedAfterMoreSaves()).contains(again).doesNotContain(former);
  }

  @Test
  void own_pins_are_listed_during_a_long_upload() {
    memory.beforeWrite = () -> simulation.takeTime(Duration.ofHours(1));
    Map<String, ShardSource> shards = Map.of("w", ShardSource.of(new byte[] {7}));
    CheckpointId id = await(store().save(1, Map.of(), shards, SaveProgress.NONE)).id();
    await(store().pin(id, "best"));

    assertThat(await(store().pinnedBy("best"))).containsExactly(id);
  }

  @Test
  void a_full_archive_keeps_the_pins_of_a_lost_machine() throws IOException {
    CheckpointId good = save();
    await(store().pin(good));
    replaceMachine();
    memory.maxObjects = 6;

    assertThat(archivedAfterMoreSaves()).contains(good).hasSize(3);
  }

  @Test
  void a_save_reads_only_some_of_many_pins_again() throws IOException {
    for (int i = 0; i < 60; i++) {
      await(store().pin(save()));
    }
    replaceMachine();
    assertThat(archivedAfterMoreSaves()).hasSize(63);
    memory.pinReads = 0;
    save();

    assertThat(memory.pinReads).isLessThan(40);
    assertThat(archive.list()).hasSize(63);
  }

  @Test
  void a_refused_pin_ends_no_wait_for_good_and_is_repeated() throws IOException {
    CheckpointId good = save();
    memory.refusesPins = true;
    await(store().pin(good));
    await(store().whenArchived());
    memory.refusesPins = false;
    simulation.run(Duration.ofMinutes(1));
    replaceMachine();

    assertThat(archivedAfterMoreSaves()).contains(good);
  }

  @Test
  void an_archive_that_ignores_the_names_of_shards_loses_no_checkpoint() throws IOException {
    useArchive((id, shard) -> id.toString());
    CheckpointId good = save();
    await(store().pin(good));

    assertThat(archivedAfterMoreSaves()).contains(good).hasSize(4);
    replaceMachine();
    assertThat(await(store().fetch(good)).id()).isEqualTo(good);
  }

  @Test
  void an_archive_that_throws_any_exception_for_a_missing_shard_keeps_pins() throws IOException {
    useArchive((id, shard) -> id + "/" + shard.name());
    CheckpointId good = save();
    await(store().pin(good));
    replaceMachine();

    assertThat(archivedAfterMoreSaves()).contains(good).hasSize(4);
  }

  @Test
  void an_archive_that_stores_shards_by_their_hash_keeps_pins_apart() throws IOException {
    useArchive((id, shard) -> shard.sha256());
    CheckpointId good = save();
    await(store().pin(good));
    replaceMachine();

    assertThat(archivedAfterMoreSaves()).contains(good).hasSize(4);
  }

  /** Switches to a user's archive that was written without pins in mind. */
  private void useArchive(BiFunction<CheckpointId, ShardInfo, String> key) {
    Map<CheckpointId, byte[]> manifests = new TreeMap<>();
    Map<String, byte[]> shards = new TreeMap<>();
    archive =
        new CheckpointArchive() {
          @Override
          public List<CheckpointId> list() {
            return List.copyOf(manifests.keySet());
          }

          @Override
          public void writeShard(CheckpointId id, ShardInfo shard, ShardSource source)
              throws IOException {
            ByteArrayOutputStream out = new ByteArrayOutputStream();
            source.writeTo(out);
            shards.put(key.apply(id, shard), out.toByteArray());
          }

          @Override
          public boolean writeManifest(CheckpointId id, byte[] manifest) {
            return manifests.putIfAbsent(id, manifest) == null;
          }

          @Override
          public byte[] readManifest(CheckpointId id) {
            return manifests.get(id);
          }

          @Override
          public void readShard(CheckpointId id, ShardInfo shard, OutputStream out)
              throws IOException {
            out.write(shards.get(key.apply(id, shard)));
          }

          @Override
          public void delete(CheckpointId id) {
            manifests.remove(id);
          }
        };
    replaceMachine();
  }
}
