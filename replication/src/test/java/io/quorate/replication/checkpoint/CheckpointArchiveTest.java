package io.quorate.replication.checkpoint;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.quorate.core.Environment;
import io.quorate.core.EnvironmentOptions;
import io.quorate.core.EventLoop;
import io.quorate.core.MetricsRegistry;
import io.quorate.core.NodeId;
import io.quorate.core.RefusedException;
import io.quorate.core.lifecycle.Scope;
import io.quorate.core.sim.SimNode;
import io.quorate.core.sim.Simulation;
import io.quorate.core.storage.StorageException;
import java.io.ByteArrayOutputStream;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Nested;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Tests checkpoints that are copied to an archive outside the cluster. */
class CheckpointArchiveTest {
  private static final Duration TIMEOUT = Duration.ofMinutes(5);

  private final MemoryArchive archive = new MemoryArchive();

  @Nested
  class Memory extends CheckpointArchiveConformance {
    @Override
    protected CheckpointArchive open() {
      return new MemoryArchive();
    }
  }

  private SimNode<CheckpointStore> node(Simulation simulation, String id) {
    return simulation.node(
        NodeId.of(id),
        environment ->
            CheckpointStore.open(environment, CheckpointOptions.in("checkpoints"), archive));
  }

  private static CheckpointInfo save(
      Simulation simulation, SimNode<CheckpointStore> node, long step) {
    return save(simulation, node, step, SaveProgress.NONE);
  }

  private static CheckpointInfo save(
      Simulation simulation, SimNode<CheckpointStore> node, long step, SaveProgress progress) {
    Map<String, ShardSource> shards = Map.of("w", ShardSource.of(new byte[] {(byte) step}));
    return simulation.await(node.service().save(step, Map.of(), shards, progress), TIMEOUT);
  }

  @Test
  void jobs_that_share_a_directory_or_an_archive_delete_only_their_own_checkpoints() {
    try (Simulation simulation = Simulation.seeded(1)) {
      SimNode<CheckpointStore> node = node(simulation, "trainer");
      Map<String, ShardSource> shards = Map.of("w", ShardSource.of(new byte[1]));
      List<CheckpointInfo> archived = new ArrayList<>();
      SaveProgress progress =
          new SaveProgress() {
            @Override
            public void archived(CheckpointInfo info) {
              archived.add(info);
            }
          };
      for (int step = 0; step < 8; step++) {
        // One save of the first job, then many of the second one.
        String job = step == 0 ? "first model=a" : "second model=a seed=" + step;
        simulation.await(node.service().save(step, Map.of("job", job), shards, progress), TIMEOUT);
        int saved = step + 1;
        simulation.runUntil(() -> archived.size() == saved, TIMEOUT);
        simulation.await(node.service().collect(), TIMEOUT);
      }

      assertThat(simulation.await(node.service().list(), TIMEOUT))
          .extracting(CheckpointInfo::step)
          .containsExactly(7L, 6L, 5L, 0L);
      assertThat(archive.objects.keySet().stream().filter(name -> name.endsWith("/manifest")))
          .hasSize(4);
    }
  }

  private static byte[] read(
      Simulation simulation, SimNode<CheckpointStore> node, CheckpointInfo info) {
    ByteArrayOutputStream out = new ByteArrayOutputStream();
    simulation.await(node.service().read(info, "w", out), TIMEOUT);
    return out.toByteArray();
  }

  @Test
  void a_node_that_lost_its_disk_and_one_elsewhere_go_on_from_the_archive() {
    try (Simulation simulation = Simulation.seeded(1)) {
      SimNode<CheckpointStore> trainer = node(simulation, "trainer");
      List<CheckpointInfo> archived = new ArrayList<>();
      CheckpointInfo info =
          save(
              simulation,
              trainer,
              7,
              new SaveProgress() {
                @Override
                public void archived(CheckpointInfo info) {
                  archived.add(info);
                }
              });
      simulation.run(Duration.ofSeconds(1));
      assertThat(archived).containsExactly(info);

      SimNode<CheckpointStore> evaluator = node(simulation, "evaluator");
      trainer.wipe();
      trainer.restart();
      for (SimNode<CheckpointStore> each : List.of(evaluator, trainer)) {
        assertThat(simulation.await(each.service().latest(), TIMEOUT)).contains(info);
        assertThat(read(simulation, each, info)).containsExactly(7);
      }
      assertThat(save(simulation, trainer, 8).id()).isGreaterThan(info.id());
    }
  }

  @Test
  void saving_does_not_wait_for_an_archive_that_is_down_and_the_newest_follows() {
    try (Simulation simulation = Simulation.seeded(2)) {
      SimNode<CheckpointStore> trainer = node(simulation, "trainer");
      simulation.run(Duration.ofSeconds(1));
      archive.isDown = true;
      for (int step = 1; step <= 5; step++) {
        save(simulation, trainer, step);
      }
      assertThatThrownBy(() -> simulation.await(trainer.service().latest(), TIMEOUT))
          .hasCauseInstanceOf(RefusedException.class)
          .hasMessageContaining("the archive is down");
      simulation.run(Duration.ofMinutes(1));
      archive.isDown = false;
      simulation.run(Duration.ofMinutes(2));

      assertThat(simulation.await(trainer.service().latest(), TIMEOUT).orElseThrow().step())
          .isEqualTo(5);
      assertThat(archive.objects.keySet().stream().filter(name -> name.endsWith("/manifest")))
          .hasSize(1);
    }
  }

  @Test
  void the_archive_keeps_the_newest_few() {
    try (Simulation simulation = Simulation.seeded(3)) {
      SimNode<CheckpointStore> trainer = node(simulation, "trainer");
      for (int step = 1; step <= 6; step++) {
        save(simulation, trainer, step);
        simulation.run(Duration.ofSeconds(1));
      }

      assertThat(archive.objects).hasSize(6);
    }
  }

  @Test
  void what_was_saved_before_the_archive_could_be_reached_is_there_after_the_next_start() {
    try (Simulation simulation = Simulation.seeded(4)) {
      archive.isDown = true;
      SimNode<CheckpointStore> trainer = node(simulation, "trainer");
      CheckpointInfo last = save(simulation, trainer, 9);
      trainer.kill();
      archive.isDown = false;
      trainer.restart();
      simulation.run(Duration.ofSeconds(5));

      assertThat(archive.objects.keySet()).contains(last.id() + "/manifest");
    }
  }

  @Test
  void a_reader_that_is_overtaken_by_later_checkpoints_finds_the_newest() {
    try (Simulation simulation = Simulation.seeded(6)) {
      SimNode<CheckpointStore> trainer = node(simulation, "trainer");
      CheckpointInfo first = save(simulation, trainer, 1);
      simulation.run(Duration.ofSeconds(1));
      Map<String, byte[]> before = new TreeMap<>(archive.objects);
      CheckpointInfo second = save(simulation, trainer, 2);
      simulation.run(Duration.ofSeconds(1));
      Map<String, byte[]> after = new TreeMap<>(archive.objects);
      archive.objects.clear();
      archive.objects.putAll(before);
      archive.beforeRead =
          () -> {
            archive.objects.putAll(after);
            archive.objects.keySet().removeIf(name -> name.startsWith(first.id() + "/"));
          };

      CompletableFuture<java.util.Optional<CheckpointInfo>> found =
          node(simulation, "evaluator").service().latest();
      assertThat(simulation.await(found, TIMEOUT)).contains(second);
    }
  }

  @Test
  void an_archived_checkpoint_that_is_damaged_gives_way_to_an_older_one() {
    try (Simulation simulation = Simulation.seeded(5)) {
      SimNode<CheckpointStore> trainer = node(simulation, "trainer");
      CheckpointInfo older = save(simulation, trainer, 1);
      simulation.run(Duration.ofSeconds(1));
      CheckpointInfo newer = save(simulation, trainer, 2);
      simulation.run(Duration.ofSeconds(1));
      archive.objects.replaceAll(
          (name, bytes) -> name.startsWith(newer.id() + "/w") ? new byte[] {99} : bytes);

      CompletableFuture<java.util.Optional<CheckpointInfo>> found =
          node(simulation, "evaluator").service().latest();
      assertThat(simulation.await(found, TIMEOUT)).contains(older);
    }
  }

  private long manifests() {
    return archive.objects.keySet().stream().filter(name -> name.endsWith("/manifest")).count();
  }

  /** Saves and archives steps 1 to {@code count}. */
  private List<CheckpointInfo> archiveSteps(Simulation simulation, int count) {
    SimNode<CheckpointStore> trainer = node(simulation, "trainer");
    List<CheckpointInfo> saved = new ArrayList<>();
    for (int step = 1; step <= count; step++) {
      saved.add(save(simulation, trainer, step));
      simulation.run(Duration.ofSeconds(1));
    }
    return saved;
  }

  @Test
  void an_archived_checkpoint_without_one_of_its_shards_gives_way_to_an_older_one() {
    try (Simulation simulation = Simulation.seeded(7)) {
      List<CheckpointInfo> saved = archiveSteps(simulation, 2);
      archive.objects.keySet().removeIf(name -> name.startsWith(saved.get(1).id() + "/w"));

      assertThat(simulation.await(node(simulation, "evaluator").service().latest(), TIMEOUT))
          .contains(saved.get(0));
    }
  }

  @Test
  void an_archived_checkpoint_with_a_damaged_manifest_gives_way_to_an_older_one() {
    try (Simulation simulation = Simulation.seeded(8)) {
      List<CheckpointInfo> saved = archiveSteps(simulation, 2);
      archive.objects.put(saved.get(1).id() + "/manifest", new byte[] {1, 2, 3});

      assertThat(simulation.await(node(simulation, "evaluator").service().latest(), TIMEOUT))
          .contains(saved.get(0));
    }
  }

  @Test
  void an_archive_in_which_all_checkpoints_are_damaged_does_not_pass_for_an_empty_one() {
    try (Simulation simulation = Simulation.seeded(9)) {
      CheckpointInfo only = archiveSteps(simulation, 1).get(0);
      archive.objects.keySet().removeIf(name -> !name.endsWith("/manifest"));

      CheckpointStore evaluator = node(simulation, "evaluator").service();
      assertThatThrownBy(() -> simulation.await(evaluator.latest(), TIMEOUT))
          .hasCauseInstanceOf(RefusedException.class)
          .hasMessageContaining("all its checkpoints are damaged")
          .hasMessageContaining(only.id().toString());
    }
  }

  @Test
  void checkpoints_are_reported_while_deletions_fail_and_the_deletions_continue_later() {
    try (Simulation simulation = Simulation.seeded(10)) {
      SimNode<CheckpointStore> trainer = node(simulation, "trainer");
      List<Long> archived = new ArrayList<>();
      SaveProgress progress =
          new SaveProgress() {
            @Override
            public void archived(CheckpointInfo info) {
              archived.add(info.step());
            }
          };
      archive.refusesDeletions = true;
      for (int step = 1; step <= 9; step++) {
        save(simulation, trainer, step, progress);
        simulation.run(Duration.ofSeconds(1));
      }
      assertThat(archived).containsExactly(1L, 2L, 3L, 4L, 5L, 6L, 7L, 8L, 9L);
      assertThat(archive.objects).hasSizeGreaterThan(6);

      archive.refusesDeletions = false;
      save(simulation, trainer, 10);
      simulation.run(Duration.ofSeconds(1));
      assertThat(manifests()).isEqualTo(3);
      assertThat(archive.objects).hasSize(6);
    }
  }

  @Test
  void an_archive_that_is_down_is_tried_equally_often_after_one_save_and_after_many() {
    try (Simulation simulation = Simulation.seeded(11)) {
      SimNode<CheckpointStore> trainer = node(simulation, "trainer");
      simulation.run(Duration.ofSeconds(1));
      archive.isDown = true;
      for (int step = 1; step <= 12; step++) {
        save(simulation, trainer, step);
        simulation.run(Duration.ofSeconds(2));
      }
      simulation.run(Duration.ofSeconds(20));
      archive.attempts = 0;
      simulation.run(Duration.ofSeconds(48));

      assertThat(archive.attempts).isBetween(2, 4);
    }
  }

  @Test
  void each_job_has_its_newest_checkpoint_in_the_archive_after_an_outage() {
    try (Simulation simulation = Simulation.seeded(12)) {
      archive.isDown = true;
      SimNode<CheckpointStore> node = node(simulation, "trainer");
      Map<String, ShardSource> shards = Map.of("w", ShardSource.of(new byte[1]));
      List<CheckpointInfo> saved = new ArrayList<>();
      for (String job : List.of("first", "first", "second", "third", "third")) {
        saved.add(
            simulation.await(
                node.service().save(1, Map.of("job", job), shards, SaveProgress.NONE), TIMEOUT));
      }
      archive.isDown = false;
      simulation.run(Duration.ofMinutes(1));
      assertThat(archive.objects.keySet())
          .contains(
              saved.get(1).id() + "/manifest",
              saved.get(2).id() + "/manifest",
              saved.get(4).id() + "/manifest");

      // The same after a restart, from what is on the disk.
      archive.objects.clear();
      node.kill();
      archive.isDown = true;
      node.restart();
      simulation.run(Duration.ofMinutes(1));
      archive.isDown = false;
      simulation.run(Duration.ofMinutes(1));
      assertThat(manifests()).isEqualTo(3);
    }
  }

  @Test
  void a_checkpoint_that_the_archive_refuses_does_not_keep_other_jobs_from_it() {
    try (Simulation simulation = Simulation.seeded(13)) {
      archive.isDown = true;
      SimNode<CheckpointStore> node = node(simulation, "trainer");
      Map<String, ShardSource> shards = Map.of("w", ShardSource.of(new byte[1]));
      List<CheckpointInfo> saved = new ArrayList<>();
      for (String job : List.of("first", "second")) {
        saved.add(
            simulation.await(
                node.service().save(1, Map.of("job", job), shards, SaveProgress.NONE), TIMEOUT));
      }
      archive.refusedId = saved.get(0).id().toString();
      archive.isDown = false;
      simulation.run(Duration.ofMinutes(2));

      assertThat(manifests()).isEqualTo(1);
    }
  }

  @Test
  void a_save_on_an_empty_disk_during_an_outage_becomes_the_newest_in_the_archive() {
    try (Simulation simulation = Simulation.seeded(14)) {
      archiveSteps(simulation, 5);
      archive.isDown = true;
      CheckpointInfo during = save(simulation, node(simulation, "replacement"), 50);
      archive.isDown = false;
      simulation.run(Duration.ofMinutes(1));

      assertThat(simulation.await(node(simulation, "evaluator").service().latest(), TIMEOUT))
          .contains(during);
    }
  }

  @Test
  void a_download_that_is_damaged_in_transit_is_repeated() {
    try (Simulation simulation = Simulation.seeded(15)) {
      List<CheckpointInfo> saved = archiveSteps(simulation, 2);
      archive.damagedDownloads = 1;

      assertThat(simulation.await(node(simulation, "evaluator").service().latest(), TIMEOUT))
          .contains(saved.get(1));
    }
  }

  @Test
  void a_pinned_checkpoint_stays_in_the_archive_until_it_is_unpinned() {
    try (Simulation simulation = Simulation.seeded(16)) {
      SimNode<CheckpointStore> trainer = node(simulation, "trainer");
      CheckpointId best = save(simulation, trainer, 1).id();
      simulation.await(trainer.service().pin(best), TIMEOUT);
      simulation.run(Duration.ofSeconds(1));
      // The pin also survives a repair from the archive.
      new CheckpointFiles(trainer.environment().storage(), "checkpoints")
          .writeChunk(best, "w", 0, new byte[] {99});
      assertThat(simulation.await(trainer.service().latest(), TIMEOUT)).isPresent();
      for (int step = 2; step <= 6; step++) {
        simulation.run(Duration.ofSeconds(1));
        save(simulation, trainer, step);
      }
      simulation.run(Duration.ofSeconds(1));
      assertThat(archive.objects).containsKey(best + "/manifest");
      assertThat(manifests()).isEqualTo(4);

      simulation.await(trainer.service().unpin(best), TIMEOUT);
      save(simulation, trainer, 7);
      simulation.run(Duration.ofSeconds(1));
      assertThat(manifests()).isEqualTo(3);
    }
  }

  @Test
  void latest_waits_for_another_store_that_downloads_into_the_same_directory() {
    try (Simulation simulation = Simulation.seeded(18)) {
      CheckpointInfo saved = archiveSteps(simulation, 1).get(0);
      SimNode<CheckpointStore> evaluator = node(simulation, "evaluator");
      CheckpointFiles other = new CheckpointFiles(evaluator.environment().storage(), "checkpoints");
      other.prepare(saved.id());

      var found = evaluator.service().latest();
      simulation.run(Duration.ofSeconds(5));
      assertThat(found).isNotDone();
      other.writeChunk(saved.id(), "w", 0, new byte[] {1});
      other.commit(saved);

      assertThat(simulation.await(found, TIMEOUT)).contains(saved);
      assertThat(archive.downloads).isZero();
    }
  }

  @Test
  void an_earlier_save_that_ends_last_does_not_replace_a_later_one_that_waits_for_its_upload() {
    try (Simulation simulation = Simulation.seeded(19)) {
      archive.isDown = true;
      SimNode<CheckpointStore> trainer = node(simulation, "trainer");
      CheckpointStore store = trainer.service();
      Map<String, ShardSource> many = new TreeMap<>();
      for (int i = 0; i < 50; i++) {
        many.put("w" + i, ShardSource.of(new byte[1]));
      }
      var earlier = store.save(1, Map.of(), many, SaveProgress.NONE);
      var later = store.save(2, Map.of(), Map.of("w", many.get("w0")), SaveProgress.NONE);
      CheckpointInfo newest = simulation.await(later, TIMEOUT);
      assertThat(earlier).isNotDone();
      assertThat(simulation.await(earlier, TIMEOUT).id()).isLessThan(newest.id());
      archive.isDown = false;
      simulation.run(Duration.ofMinutes(1));

      assertThat(archive.objects).containsKey(newest.id() + "/manifest");
      assertThat(gauge(trainer, "checkpoint_newest_step")).isEqualTo(2);
    }
  }

  @Test
  void an_old_checkpoint_is_deleted_even_if_its_manifest_was_unreadable_once() {
    try (Simulation simulation = Simulation.seeded(20)) {
      SimNode<CheckpointStore> trainer = node(simulation, "trainer");
      String manifest = save(simulation, trainer, 1).id() + "/manifest";
      simulation.runUntil(() -> archive.objects.containsKey(manifest), TIMEOUT);
      byte[] intact = archive.objects.put(manifest, new byte[] {1, 2, 3});
      simulation.run(Duration.ofMinutes(1));
      archive.objects.put(manifest, intact);

      for (int step = 2; step <= 4; step++) {
        save(simulation, trainer, step);
        simulation.run(Duration.ofSeconds(1));
      }
      assertThat(archive.objects).doesNotContainKey(manifest);
    }
  }

  @Test
  void a_checkpoint_is_not_reported_as_archived_if_the_server_alters_or_discards_it() {
    try (Simulation simulation = Simulation.seeded(21)) {
      SimNode<CheckpointStore> trainer = node(simulation, "trainer");
      List<Long> archived = new ArrayList<>();
      SaveProgress progress =
          new SaveProgress() {
            @Override
            public void archived(CheckpointInfo info) {
              archived.add(info.step());
            }
          };
      archive.storedManifest = manifest -> new byte[] {1, 2, 3};
      save(simulation, trainer, 1, progress);
      simulation.run(Duration.ofSeconds(5));
      archive.storedManifest = manifest -> null;
      save(simulation, trainer, 2, progress);
      simulation.run(Duration.ofSeconds(5));
      assertThat(archived).isEmpty();

      archive.storedManifest = manifest -> manifest;
      simulation.run(Duration.ofMinutes(2));
      assertThat(archived).containsExactly(2L);
    }
  }

  @Test
  void a_manifest_that_cannot_be_read_does_not_prevent_the_deletion_of_other_checkpoints() {
    try (Simulation simulation = Simulation.seeded(22)) {
      archive.forbiddenId = "000000000001";
      archiveSteps(simulation, 7);

      assertThat(manifests()).isEqualTo(4);
    }
  }

  @Test
  void a_checkpoint_that_is_pinned_after_a_failed_deletion_stays_in_the_archive() {
    try (Simulation simulation = Simulation.seeded(23)) {
      archive.keepsManifests = true;
      SimNode<CheckpointStore> trainer = node(simulation, "trainer");
      CheckpointId best = save(simulation, trainer, 1).id();
      for (int step = 2; step <= 4; step++) {
        simulation.run(Duration.ofSeconds(1));
        save(simulation, trainer, step);
      }
      simulation.run(Duration.ofSeconds(1));
      simulation.await(trainer.service().pin(best), TIMEOUT);
      archive.keepsManifests = false;
      save(simulation, trainer, 5);
      simulation.run(Duration.ofSeconds(1));

      assertThat(archive.objects).containsKey(best + "/manifest");
    }
  }

  @Test
  void a_pin_survives_a_failed_repair_and_a_restart() {
    try (Simulation simulation = Simulation.seeded(24)) {
      SimNode<CheckpointStore> trainer = node(simulation, "trainer");
      CheckpointId best = save(simulation, trainer, 1).id();
      simulation.await(trainer.service().pin(best), TIMEOUT);
      simulation.run(Duration.ofSeconds(1));
      filesOf(trainer).writeChunk(best, "w", 0, new byte[] {99});
      archive.beforeRead = () -> archive.isDown = true;
      assertThatThrownBy(() -> simulation.await(trainer.service().latest(), TIMEOUT))
          .hasMessageContaining("the archive is down");
      trainer.kill();
      archive.isDown = false;
      trainer.restart();

      assertThat(simulation.await(trainer.service().latest(), TIMEOUT)).isPresent();
      assertThat(filesOf(trainer).pinned(best)).isTrue();

      filesOf(trainer).abandonDownload(best);
      simulation.await(trainer.service().unpin(best), TIMEOUT);
      assertThat(filesOf(trainer).pinned(best)).isFalse();
    }
  }

  private static CheckpointFiles filesOf(SimNode<CheckpointStore> node) {
    return new CheckpointFiles(node.environment().storage(), "checkpoints");
  }

  @Test
  void a_download_keeps_its_lock_after_the_store_is_closed_until_it_ends() {
    try (Simulation simulation = Simulation.seeded(25)) {
      CheckpointInfo saved = archiveSteps(simulation, 1).get(0);
      SimNode<CheckpointStore> evaluator = node(simulation, "evaluator");
      CheckpointFiles closing = filesOf(evaluator);
      closing.prepareDownload(saved);
      closing.close(Set.of());

      assertThatThrownBy(() -> filesOf(evaluator).prepareDownload(saved))
          .isInstanceOf(StorageException.class);
      closing.delete(saved.id());
      assertThat(filesOf(evaluator).prepareDownload(saved)).isTrue();
    }
  }

  @Test
  void a_checkpoint_of_an_earlier_run_is_archived_even_if_a_read_fails_at_the_start() {
    try (Simulation simulation = Simulation.seeded(26)) {
      SimNode<CheckpointStore> trainer = node(simulation, "trainer");
      Map<String, ShardSource> shards = Map.of("w", ShardSource.of(new byte[1]));
      archive.refusedId = "000000000001";
      for (String job : List.of("first", "second")) {
        simulation.await(
            trainer.service().save(1, Map.of("job", job), shards, SaveProgress.NONE), TIMEOUT);
      }
      simulation.run(Duration.ofMinutes(1));
      trainer.kill();
      archive.refusedId = "none";
      archive.forbiddenId = "000000000002";
      trainer.restart();
      simulation.run(Duration.ofSeconds(5));
      archive.forbiddenId = "none";
      simulation.run(Duration.ofMinutes(1));

      assertThat(manifests()).isEqualTo(2);
    }
  }

  @Test
  void a_save_after_latest_has_a_larger_id_than_a_damaged_checkpoint_in_the_archive() {
    try (Simulation simulation = Simulation.seeded(27)) {
      SimNode<CheckpointStore> standby = node(simulation, "standby");
      simulation.run(Duration.ofSeconds(1));
      CheckpointId damaged = archiveSteps(simulation, 2).get(1).id();
      archive.objects.keySet().removeIf(name -> name.startsWith(damaged + "/w"));
      simulation.await(standby.service().latest(), TIMEOUT);

      assertThat(save(simulation, standby, 2).id().sequence()).isGreaterThan(damaged.sequence());
    }
  }

  @Test
  void a_manifest_that_is_damaged_in_transit_is_not_taken_for_that_of_another_writer() {
    try (Simulation simulation = Simulation.seeded(28)) {
      CompletableFuture<CheckpointInfo> archived = new CompletableFuture<>();
      archive.damagedManifests = 3;
      // A repeated upload must not depend on the right to list either.
      archive.refusesLists = true;
      CheckpointInfo saved =
          save(
              simulation,
              node(simulation, "trainer"),
              1,
              new SaveProgress() {
                @Override
                public void archived(CheckpointInfo info) {
                  archived.complete(info);
                }
              });
      simulation.run(Duration.ofMinutes(1));

      assertThat(archived).isCompletedWithValue(saved);
    }
  }

  @Test
  void a_checkpoint_that_is_listed_twice_counts_once() {
    try (Simulation simulation = Simulation.seeded(29)) {
      archive.listsTwice = true;
      archiveSteps(simulation, 4);

      assertThat(manifests()).isEqualTo(3);
    }
  }

  private List<Long> archivedSequences() {
    return archive.objects.keySet().stream()
        .filter(name -> name.endsWith("/manifest"))
        .map(name -> Long.valueOf(name.substring(0, name.indexOf('-'))))
        .toList();
  }

  private static void saveSteps(
      Simulation simulation, SimNode<CheckpointStore> node, int first, int last) {
    for (int step = first; step <= last; step++) {
      save(simulation, node, step);
      simulation.run(Duration.ofSeconds(10));
    }
  }

  @Test
  void a_full_archive_deletes_its_oldest_checkpoint_that_is_not_pinned() {
    try (Simulation simulation = Simulation.seeded(30)) {
      archive.maxObjects = 6;
      SimNode<CheckpointStore> trainer = node(simulation, "trainer");
      simulation.await(trainer.service().pin(save(simulation, trainer, 1).id()), TIMEOUT);
      simulation.run(Duration.ofSeconds(1));
      saveSteps(simulation, trainer, 2, 6);

      assertThat(archivedSequences()).containsExactly(1L, 5L, 6L);
      assertThat(archive.downloads).isZero();
    }
  }

  @Test
  void an_archive_that_stays_full_keeps_the_newest_intact_one() {
    try (Simulation simulation = Simulation.seeded(31)) {
      archiveSteps(simulation, 3);
      archive.maxObjects = 0;
      archive.objects.replaceAll(
          (name, bytes) -> name.startsWith("000000000003-trainer/w") ? new byte[] {99} : bytes);
      save(simulation, node(simulation, "replacement"), 4);
      simulation.run(Duration.ofHours(1));

      assertThat(archivedSequences()).containsExactly(2L, 3L);
    }
  }

  @Test
  void a_full_archive_has_five_minutes_to_count_freed_space() {
    try (Simulation simulation = Simulation.seeded(32)) {
      SimNode<CheckpointStore> trainer = node(simulation, "trainer");
      saveSteps(simulation, trainer, 1, 3);
      archive.maxObjects = 0;
      save(simulation, trainer, 4);
      simulation.run(Duration.ofMinutes(4));
      assertThat(archivedSequences()).containsExactly(2L, 3L);

      simulation.run(Duration.ofHours(1));
      assertThat(archivedSequences()).containsExactly(3L);
    }
  }

  @Test
  void unfinished_uploads_are_deleted_from_a_full_archive_before_any_checkpoint() {
    try (Simulation simulation = Simulation.seeded(33)) {
      SimNode<CheckpointStore> trainer = node(simulation, "trainer");
      saveSteps(simulation, trainer, 1, 2);
      archive.objects.put("000000000002-preempted/w", new byte[1]);
      archive.maxObjects = 6;
      saveSteps(simulation, trainer, 3, 3);

      assertThat(archivedSequences()).containsExactly(1L, 2L, 3L);
    }
  }

  @Test
  void a_checkpoint_that_was_deleted_in_the_archive_is_not_uploaded_again() {
    try (Simulation simulation = Simulation.seeded(34)) {
      SimNode<CheckpointStore> trainer = node(simulation, "trainer");
      saveSteps(simulation, trainer, 1, 3);
      SimNode<CheckpointStore> evaluator = node(simulation, "evaluator");
      simulation.await(evaluator.service().latest(), TIMEOUT);
      archive.objects.keySet().removeIf(name -> name.startsWith("000000000003"));
      for (SimNode<CheckpointStore> each : List.of(trainer, evaluator)) {
        each.kill();
        each.restart();
      }
      simulation.run(Duration.ofMinutes(1));

      assertThat(archivedSequences()).containsExactly(1L, 2L);

      // An empty archive gets the checkpoint only from the node that saved it.
      archive.objects.clear();
      evaluator.kill();
      evaluator.restart();
      simulation.run(Duration.ofMinutes(1));
      assertThat(archive.objects).isEmpty();

      simulation.await(evaluator.service().whenArchived(), TIMEOUT);
      assertThat(archivedSequences()).containsExactly(3L);
    }
  }

  @Test
  void a_reader_replaces_a_deleted_checkpoint_when_a_later_save_takes_its_id() {
    try (Simulation simulation = Simulation.seeded(36)) {
      SimNode<CheckpointStore> trainer = node(simulation, "trainer");
      saveSteps(simulation, trainer, 1, 2);
      SimNode<CheckpointStore> evaluator = node(simulation, "evaluator");
      CheckpointId deleted = simulation.await(evaluator.service().latest(), TIMEOUT).get().id();
      archive.objects.keySet().removeIf(name -> name.startsWith(deleted + "/"));
      trainer.wipe();
      trainer.restart();
      CheckpointInfo again = save(simulation, trainer, 20);
      simulation.run(Duration.ofSeconds(1));

      assertThat(again.id()).isEqualTo(deleted);
      assertThat(simulation.await(evaluator.service().latest(), TIMEOUT)).contains(again);
      assertThat(read(simulation, evaluator, again)).containsExactly(20);
    }
  }

  @Test
  void a_checkpoint_that_is_pinned_during_an_outage_is_uploaded_although_newer_ones_follow() {
    for (boolean restarts : new boolean[] {false, true}) {
      try (Simulation simulation = Simulation.seeded(35)) {
        archive.objects.clear();
        SimNode<CheckpointStore> trainer = node(simulation, "trainer");
        saveSteps(simulation, trainer, 1, 1);
        archive.isDown = true;
        CheckpointId formerBest = save(simulation, trainer, 2).id();
        simulation.await(trainer.service().pin(formerBest), TIMEOUT);
        simulation.await(trainer.service().pin(save(simulation, trainer, 3).id()), TIMEOUT);
        simulation.await(trainer.service().unpin(formerBest), TIMEOUT);
        saveSteps(simulation, trainer, 4, 5);
        simulation.run(Duration.ofMinutes(1));
        if (restarts) {
          trainer.kill();
          trainer.restart();
        }
        archive.isDown = false;
        simulation.run(Duration.ofMinutes(1));

        assertThat(archivedSequences()).containsExactly(1L, 3L, 5L);
      }
    }
  }

  @Test
  void a_job_can_wait_for_the_upload_of_its_last_save_or_of_a_newer_one() {
    try (Simulation simulation = Simulation.seeded(37)) {
      SimNode<CheckpointStore> trainer = node(simulation, "trainer");
      simulation.await(trainer.service().whenArchived(), TIMEOUT);
      archive.isDown = true;
      save(simulation, trainer, 1);
      CompletableFuture<Void> archived = trainer.service().whenArchived();
      saveSteps(simulation, trainer, 2, 2);
      assertThat(archived).isNotDone();
      archive.isDown = false;

      simulation.await(archived, TIMEOUT);
      assertThat(archivedSequences()).containsExactly(2L);
    }
  }

  @Test
  void the_wait_for_the_archive_includes_the_checkpoint_of_an_earlier_run() {
    try (Simulation simulation = Simulation.seeded(38)) {
      archive.isDown = true;
      SimNode<CheckpointStore> trainer = node(simulation, "trainer");
      save(simulation, trainer, 1);
      trainer.kill();
      trainer.restart();
      CompletableFuture<Void> archived = trainer.service().whenArchived();
      simulation.run(Duration.ofMinutes(1));
      archive.isDown = false;

      simulation.await(archived, TIMEOUT);
      assertThat(manifests()).isEqualTo(1);
    }
  }

  @Test
  void the_wait_for_the_archive_includes_running_saves_and_checkpoints_from_other_stores() {
    try (Simulation simulation = Simulation.seeded(41)) {
      SimNode<CheckpointStore> trainer = node(simulation, "trainer");
      Map<String, ShardSource> shards = Map.of("w", ShardSource.of(new byte[1]));
      var running = trainer.service().save(1, Map.of(), shards, SaveProgress.NONE);
      simulation.await(trainer.service().whenArchived(), TIMEOUT);
      assertThat(archivedSequences()).containsExactly(1L);

      // Written like a peer's copy, without a save of this store.
      CheckpointId copy = new CheckpointId(2, NodeId.of("peer"));
      CheckpointFiles files = filesOf(trainer);
      files.prepare(copy);
      files.writeChunk(copy, "w", 0, new byte[1]);
      files.commit(
          new CheckpointInfo(
              copy, 2, 0, new TreeMap<>(), simulation.await(running, TIMEOUT).shards()));
      simulation.await(trainer.service().whenArchived(), TIMEOUT);
      assertThat(archivedSequences()).containsExactly(1L, 2L);
    }
  }

  @Test
  void the_wait_for_the_archive_fails_if_the_checkpoint_is_damaged_on_this_node() {
    try (Simulation simulation = Simulation.seeded(42)) {
      archive.isDown = true;
      SimNode<CheckpointStore> trainer = node(simulation, "trainer");
      filesOf(trainer).writeChunk(save(simulation, trainer, 1).id(), "w", 0, new byte[] {99});
      archive.isDown = false;
      assertThatThrownBy(() -> simulation.await(trainer.service().whenArchived(), TIMEOUT))
          .hasMessageContaining("save again");

      archive.isDown = true;
      CheckpointId incomplete = save(simulation, trainer, 2).id();
      trainer.environment().storage().delete("checkpoints/" + incomplete + "/shard-w");
      archive.isDown = false;
      assertThatThrownBy(() -> simulation.await(trainer.service().whenArchived(), TIMEOUT))
          .hasMessageContaining(incomplete.toString());
    }
  }

  @Test
  void the_wait_for_the_archive_fails_if_the_id_is_taken_or_the_store_is_closed() {
    try (Simulation simulation = Simulation.seeded(39)) {
      SimNode<CheckpointStore> trainer = node(simulation, "trainer");
      simulation.run(Duration.ofSeconds(1));
      CheckpointId id = new CheckpointId(1, NodeId.of("trainer"));
      List<ShardInfo> shards = List.of(new ShardDigest().finish("w"));
      archive.objects.put(
          id + "/manifest",
          ManifestCodec.INSTANCE.encode(new CheckpointInfo(id, 9, 0, new TreeMap<>(), shards)));
      save(simulation, trainer, 1);
      trainer.kill();
      trainer.restart();
      CheckpointStore store = trainer.service();
      assertThatThrownBy(() -> simulation.await(store.whenArchived(), TIMEOUT))
          .hasCauseInstanceOf(RefusedException.class)
          .hasMessageContaining("save again");
      save(simulation, trainer, 1);
      simulation.await(store.whenArchived(), TIMEOUT);

      archive.isDown = true;
      save(simulation, trainer, 2);
      CompletableFuture<Void> archived = store.whenArchived();
      store.close();
      assertThatThrownBy(() -> simulation.await(archived, TIMEOUT))
          .hasCauseInstanceOf(RefusedException.class);
    }
  }

  /** Returns a trainer whose next transfer waits for a deletion that takes {@code duration}. */
  private SimNode<CheckpointStore> delayedTrainer(Simulation simulation, Duration duration) {
    SimNode<CheckpointStore> trainer = node(simulation, "trainer");
    saveSteps(simulation, trainer, 1, 3);
    archive.beforeDelete = () -> simulation.takeTime(duration);
    save(simulation, trainer, 4);
    simulation.run(Duration.ofMillis(200));
    archive.beforeDelete = () -> {};
    return trainer;
  }

  @Test
  void an_upload_does_not_run_long_after_close_and_follows_when_the_store_is_opened_again() {
    try (Simulation simulation = Simulation.seeded(41)) {
      SimNode<CheckpointStore> trainer = delayedTrainer(simulation, Duration.ofSeconds(10));
      CheckpointId id = save(simulation, trainer, 5).id();
      trainer.service().close();
      simulation.run(TIMEOUT);
      assertThat(archive.objects).doesNotContainKey(id + "/manifest");

      CheckpointStore reopened =
          CheckpointStore.open(trainer.environment(), CheckpointOptions.in("checkpoints"), archive);
      simulation.await(reopened.whenArchived(), TIMEOUT);
      assertThat(archive.objects).containsKey(id + "/manifest");
    }
  }

  @Test
  void an_upload_may_still_end_shortly_after_close() {
    try (Simulation simulation = Simulation.seeded(42)) {
      SimNode<CheckpointStore> trainer = delayedTrainer(simulation, Duration.ofSeconds(1));
      CheckpointId id = save(simulation, trainer, 5).id();
      assertThat(archive.objects).doesNotContainKey(id + "/manifest");
      trainer.service().close();
      simulation.run(TIMEOUT);

      assertThat(archive.objects).containsKey(id + "/manifest");
    }
  }

  @Test
  void a_download_does_not_run_long_after_close_and_leaves_no_files() {
    try (Simulation simulation = Simulation.seeded(43)) {
      SimNode<CheckpointStore> trainer = delayedTrainer(simulation, Duration.ofSeconds(10));
      CheckpointId id = save(simulation, node(simulation, "other"), 5).id();
      trainer.service().latest();
      simulation.run(Duration.ofSeconds(1));
      trainer.service().close();
      simulation.run(TIMEOUT);

      assertThat(archive.downloads).isZero();
      assertThat(trainer.environment().storage().list("checkpoints")).doesNotContain(id.toString());
    }
  }

  @Test
  void a_job_finds_its_own_newest_checkpoint_in_an_archive_that_it_shares() {
    try (Simulation simulation = Simulation.seeded(40)) {
      CheckpointStore trainer = node(simulation, "trainer").service();
      SimNode<CheckpointStore> readerNode = node(simulation, "reader");
      CheckpointStore reader = readerNode.service();
      Map<String, ShardSource> shards = Map.of("w", ShardSource.of(new byte[1]));
      for (int step = 1; step <= 2; step++) {
        for (String job : List.of("first", "second")) {
          String settings = job + " settings";
          simulation.await(
              trainer.save(step, Map.of("job", settings), shards, SaveProgress.NONE), TIMEOUT);
        }
        simulation.await(trainer.whenArchived(), TIMEOUT);

        CheckpointInfo found = simulation.await(reader.latestOf("first"), TIMEOUT).orElseThrow();
        assertThat(found.metadata()).containsEntry("job", "first settings");
        assertThat(found.step()).isEqualTo(step);

        filesOf(readerNode).writeChunk(found.id(), "w", 0, new byte[] {99});
        assertThat(simulation.await(reader.latestOf("first"), TIMEOUT)).contains(found);
        assertThat(read(simulation, readerNode, found)).containsExactly(0);
      }
      assertThat(simulation.await(reader.latestOf("third"), TIMEOUT)).isEmpty();

      // The newest checkpoint belongs to no job.
      simulation.await(trainer.save(9, Map.of(), shards, SaveProgress.NONE), TIMEOUT);
      assertThat(simulation.await(trainer.latestOf("first"), TIMEOUT).get().step()).isEqualTo(2);
    }
  }

  @Test
  void a_checkpoint_that_is_pinned_after_its_deletion_in_the_archive_is_uploaded_again() {
    try (Simulation simulation = Simulation.seeded(43)) {
      SimNode<CheckpointStore> trainer = node(simulation, "trainer");
      saveSteps(simulation, trainer, 1, 5);
      simulation.await(trainer.service().pin(new CheckpointId(1, NodeId.of("trainer"))), TIMEOUT);
      simulation.run(Duration.ofSeconds(1));

      assertThat(archivedSequences()).containsExactly(1L, 3L, 4L, 5L);
    }
  }

  @Test
  void the_wait_for_the_archive_fails_until_a_damaged_pinned_checkpoint_is_unpinned() {
    try (Simulation simulation = Simulation.seeded(44)) {
      archive.isDown = true;
      SimNode<CheckpointStore> trainer = node(simulation, "trainer");
      CheckpointId best = save(simulation, trainer, 1).id();
      simulation.await(trainer.service().pin(best), TIMEOUT);
      save(simulation, trainer, 2);
      filesOf(trainer).writeChunk(best, "w", 0, new byte[] {99});
      archive.isDown = false;
      assertThatThrownBy(() -> simulation.await(trainer.service().whenArchived(), TIMEOUT))
          .hasMessageContaining(best.toString());

      simulation.await(trainer.service().unpin(best), TIMEOUT);
      simulation.await(trainer.service().whenArchived(), TIMEOUT);
    }
  }

  @Test
  void the_wait_for_the_archive_includes_the_deletion_of_old_checkpoints() {
    try (Simulation simulation = Simulation.seeded(45)) {
      SimNode<CheckpointStore> trainer = node(simulation, "trainer");
      saveSteps(simulation, trainer, 1, 3);
      archive.beforeWrite = () -> simulation.takeTime(Duration.ofSeconds(1));
      archive.beforeDelete = () -> simulation.takeTime(Duration.ofMinutes(1));
      save(simulation, trainer, 4);
      CompletableFuture<Void> archived = trainer.service().whenArchived();
      simulation.run(Duration.ofSeconds(30));
      assertThat(archived).isNotDone();

      simulation.await(archived, TIMEOUT);
      assertThat(archivedSequences()).containsExactly(2L, 3L, 4L);
    }
  }

  @Test
  void the_wait_for_the_archive_repairs_a_checkpoint_of_an_earlier_run_and_reads_it_once() {
    try (Simulation simulation = Simulation.seeded(46)) {
      SimNode<CheckpointStore> trainer = node(simulation, "trainer");
      CheckpointInfo saved = save(simulation, trainer, 1);
      simulation.await(trainer.service().whenArchived(), TIMEOUT);
      assertThat(archive.downloads).isZero();
      archive.objects.keySet().removeIf(name -> !name.endsWith("/manifest"));
      trainer.kill();
      trainer.restart();
      simulation.await(trainer.service().whenArchived(), TIMEOUT);
      simulation.await(trainer.service().whenArchived(), TIMEOUT);

      CheckpointStore reader = node(simulation, "reader").service();
      assertThat(simulation.await(reader.latest(), TIMEOUT)).contains(saved);
      simulation.await(reader.whenArchived(), TIMEOUT);
      assertThat(archive.downloads).isEqualTo(2);
    }
  }

  @Test
  void a_save_is_reported_as_archived_even_if_a_comparison_finds_it_on_the_disk_first() {
    try (Simulation simulation = Simulation.seeded(47)) {
      SimNode<CheckpointStore> trainer = node(simulation, "trainer");
      CheckpointInfo info = save(simulation, trainer, 1);
      simulation.await(trainer.service().whenArchived(), TIMEOUT);
      archive.objects.clear();
      archive.beforeWrite = () -> simulation.takeTime(Duration.ofSeconds(10));
      Environment environment = trainer.environment();
      EventLoop loop = environment.eventLoop("checkpoints");
      Scope scope = new Scope(loop, environment.clock(), "other");
      ArchiveScheduler archiver =
          new ArchiveScheduler(
              environment, CheckpointOptions.in("other"), scope, archive, filesOf(trainer));
      List<CheckpointInfo> archived = new ArrayList<>();
      SaveProgress progress =
          new SaveProgress() {
            @Override
            public void archived(CheckpointInfo info) {
              archived.add(info);
            }
          };
      simulation.run(Duration.ofSeconds(5));
      loop.execute(() -> archiver.saved(info, progress));
      simulation.run(Duration.ofMinutes(1));

      assertThat(archived).containsExactly(info);
    }
  }

  @Test
  void an_interrupted_upload_is_resumed_although_newer_saves_follow_unless_a_caller_waits() {
    for (boolean waits : new boolean[] {false, true}) {
      try (Simulation simulation = Simulation.seeded(50)) {
        archive.objects.clear();
        SimNode<CheckpointStore> trainer = node(simulation, "trainer");
        simulation.run(Duration.ofSeconds(1));
        archive.isDown = true;
        for (int step = 1; step <= 5; step++) {
          save(simulation, trainer, step);
          simulation.run(Duration.ofSeconds(1));
          simulation.await(trainer.service().collect(), TIMEOUT);
        }
        archive.isDown = false;
        if (waits) {
          trainer.service().whenArchived();
        }
        simulation.run(Duration.ofMinutes(1));

        assertThat(archivedSequences()).isEqualTo(waits ? List.of(5L) : List.of(1L, 5L));
      }
    }
  }

  @Test
  void an_upload_that_waits_for_its_retry_leaves_its_disk_space_to_a_save() {
    try (Simulation simulation = Simulation.seeded(51)) {
      SimNode<CheckpointStore> trainer = node(simulation, "trainer");
      simulation.run(Duration.ofSeconds(1));
      trainer.disk().capacityBytes(250_000);
      archive.isDown = true;
      Map<String, ShardSource> shards = Map.of("w", ShardSource.of(new byte[100_000]));
      for (int step = 1; step <= 4; step++) {
        simulation.await(
            trainer.service().save(step, Map.of(), shards, SaveProgress.NONE), TIMEOUT);
        simulation.run(Duration.ofSeconds(5));
      }
      archive.isDown = false;
      simulation.run(Duration.ofMinutes(1));

      assertThat(archivedStep(trainer)).isEqualTo(4);
    }
  }

  @Test
  void a_reader_that_may_not_upload_repeats_a_verification_that_has_failed() {
    try (Simulation simulation = Simulation.seeded(52)) {
      archiveSteps(simulation, 1);
      SimNode<CheckpointStore> reader = node(simulation, "reader");
      simulation.await(reader.service().latest(), TIMEOUT);
      reader.kill();
      reader.restart();
      archive.refusedId = "0";
      archive.beforeRead = () -> archive.isDown = true;
      CompletableFuture<Void> archived = reader.service().whenArchived();
      simulation.run(Duration.ofSeconds(10));
      archive.isDown = false;

      simulation.await(archived, TIMEOUT);
    }
  }

  private static long archivedStep(SimNode<CheckpointStore> node) {
    return gauge(node, "checkpoint_archived_step");
  }

  private static long gauge(SimNode<CheckpointStore> node, String name) {
    return ((MetricsRegistry) node.environment().metrics()).value(name, "directory", "checkpoints");
  }

  @Test
  void the_archived_step_stays_behind_during_an_outage_and_then_is_that_of_the_last_save() {
    try (Simulation simulation = Simulation.seeded(48)) {
      SimNode<CheckpointStore> trainer = node(simulation, "trainer");
      assertThat(archivedStep(trainer)).isZero();
      saveSteps(simulation, trainer, 1, 2);
      archive.isDown = true;
      saveSteps(simulation, trainer, 3, 3);
      // The uploads of these jobs end in another order than their saves.
      Map<String, ShardSource> shards = Map.of("w", ShardSource.of(new byte[1]));
      int step = 10;
      for (String job : List.of("c", "a", "d", "b")) {
        simulation.await(
            trainer.service().save(step++, Map.of("job", job), shards, SaveProgress.NONE), TIMEOUT);
      }
      assertThat(archivedStep(trainer)).isEqualTo(2);

      archive.isDown = false;
      simulation.await(trainer.service().whenArchived(), TIMEOUT);
      assertThat(archivedStep(trainer)).isEqualTo(13);
    }
  }

  @Test
  void a_job_whose_only_checkpoint_is_damaged_never_looks_like_a_new_job() {
    try (Simulation simulation = Simulation.seeded(49)) {
      SimNode<CheckpointStore> trainer = node(simulation, "trainer");
      CheckpointStore store = trainer.service();
      Map<String, ShardSource> shards = Map.of("w", ShardSource.of(new byte[1]));
      archive.refusedId = "0";
      CheckpointId id =
          simulation
              .await(store.save(1, Map.of("job", "first"), shards, SaveProgress.NONE), TIMEOUT)
              .id();
      filesOf(trainer).writeChunk(id, "w", 0, new byte[] {99});
      for (int start = 0; start < 2; start++) {
        assertThatThrownBy(() -> simulation.await(store.latestOf("first"), TIMEOUT))
            .hasCauseInstanceOf(UnreadableCheckpointsException.class);
      }
      assertThat(simulation.await(store.latestOf("second"), TIMEOUT)).isEmpty();

      // A damaged manifest may belong to any job.
      trainer.environment().storage().replace("checkpoints/" + id + "/manifest", new byte[1]);
      assertThatThrownBy(() -> simulation.await(store.latestOf("first"), TIMEOUT))
          .hasCauseInstanceOf(UnreadableCheckpointsException.class);
    }
  }

  @Test
  void latest_does_not_wait_for_an_upload_to_a_thread_safe_archive(@TempDir Path directory)
      throws Exception {
    CompletableFuture<Void> began = new CompletableFuture<>();
    CompletableFuture<Void> mayEnd = new CompletableFuture<>();
    archive.isThreadSafe = true;
    archive.beforeWrite =
        () -> {
          began.complete(null);
          mayEnd.join();
        };
    EnvironmentOptions options =
        EnvironmentOptions.of(NodeId.of("trainer"), "test").withDataDirectory(directory);
    try (Environment environment = Environment.real(options);
        CheckpointStore store =
            CheckpointStore.open(environment, CheckpointOptions.in("checkpoints"), archive)) {
      try {
        Map<String, ShardSource> shards = Map.of("w", ShardSource.of(new byte[1]));
        CheckpointInfo saved = store.save(1, Map.of(), shards, SaveProgress.NONE).join();
        began.get(1, TimeUnit.MINUTES);

        assertThat(store.latest().get(1, TimeUnit.MINUTES)).contains(saved);
      } finally {
        mayEnd.complete(null);
      }
    }
  }
}
