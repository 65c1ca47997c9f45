package io.quorate.replication.parameters;

import static io.quorate.replication.parameters.SimulatedTables.LINE;
import static io.quorate.replication.parameters.SimulatedTables.STEPS;
import static io.quorate.replication.parameters.SimulatedTables.WIDE;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.quorate.core.RefusedException;
import io.quorate.core.sim.SimNode;
import io.quorate.core.storage.StorageFile;
import io.quorate.replication.checkpoint.CheckpointId;
import io.quorate.replication.checkpoint.CheckpointInfo;
import io.quorate.replication.checkpoint.CheckpointStore;
import io.quorate.replication.checkpoint.SaveProgress;
import io.quorate.replication.checkpoint.ShardSource;
import io.quorate.replication.training.MemoryBucket;
import io.quorate.replication.training.SyncPolicy;
import java.io.ByteArrayOutputStream;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.stream.LongStream;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** An archived checkpoint of a job with tables has the rows and their optimizer's state. */
@Tag("slow")
class ArchivedRowsTest {
  private static final Duration LIMIT = Duration.ofMinutes(10);
  private static final String FIRST_ROWS = "quorate-rows-1";

  /** The digest of a run that is never interrupted. It depends on the state of Adagrad. */
  private static int expected;

  private final MemoryBucket bucket = new MemoryBucket();

  @BeforeAll
  static void trainWithoutInterruption() {
    try (var job =
        new SimulatedTables(1, new SyncPolicy.FullSync(), 3, SimulatedTables.options())) {
      job.finish();
      expected = job.digest();
    }
  }

  /** Starts the job on new machines with empty disks. */
  private SimulatedTables start(long seed, int nodes, long steps) {
    return start(seed, nodes, steps, SimulatedTables.options());
  }

  private SimulatedTables start(long seed, int nodes, long steps, ParameterOptions options) {
    bucket.beforeRead = _ -> {};
    bucket.beforeWrite = _ -> {};
    return new SimulatedTables(
        seed, new SyncPolicy.FullSync(), nodes, options, Optional.of(bucket), steps);
  }

  private static void archive(SimulatedTables job) {
    job.sim.await(job.checkpoints.whenArchived(), LIMIT);
  }

  private void trainAndArchive(long steps) {
    try (SimulatedTables job = start(1, 3, steps)) {
      job.finish();
      archive(job);
    }
  }

  /** Finishes the job on new machines, and compares its rows with those of an unbroken run. */
  private void assertResumesFrom(long step, int nodes) {
    try (SimulatedTables job = start(7, nodes, STEPS)) {
      assertThat(job.sim.await(job.checkpoints.latest(), LIMIT).orElseThrow().step())
          .isEqualTo(step);
      assertThat(failureOf(job)).isEmpty();
      assertThat(job.wrongCounts()).isEmpty();
      assertThat(job.digest()).isEqualTo(expected);
    }
  }

  /** Waits for the present master; returns its failure, or an empty text. */
  private static String failureOf(SimulatedTables job) {
    return job.sim.await(
        job.master
            .service()
            .master()
            .orElseThrow()
            .report()
            .handle((_, failure) -> failure == null ? "" : failure.toString()),
        LIMIT);
  }

  /** Slows the archive down, and runs until it receives the first part of further rows. */
  private void runUntilUpload(SimulatedTables job) {
    List<String> written = new ArrayList<>();
    bucket.beforeWrite =
        name -> {
          written.add(name);
          job.sim.takeTime(Duration.ofSeconds(5));
        };
    job.sim.runUntil(() -> written.contains("quorate-rows-0"), LIMIT);
  }

  private static List<String> export(SimulatedTables job, ParameterTable table) {
    ByteArrayOutputStream out = new ByteArrayOutputStream();
    job.sim.await(job.master.service().store().exportRows(table, out), LIMIT);
    return out.toString(StandardCharsets.UTF_8).lines().sorted().toList();
  }

  @ParameterizedTest
  @ValueSource(ints = {2, 5})
  void a_job_resumes_from_the_archive_alone_on_any_number_of_nodes(int nodes) {
    trainAndArchive(20);

    assertResumesFrom(20, nodes);
  }

  @Test
  void new_machines_serve_and_export_the_archived_rows() {
    List<String> exported;
    try (SimulatedTables job = start(1, 3, STEPS)) {
      job.finish();
      archive(job);
      exported = export(job, LINE);
    }

    try (SimulatedTables job = start(2, 2, STEPS)) {
      job.master.wipe();
      job.servesOnly = true;
      job.master.restart();

      assertThat(job.sim.await(job.served, LIMIT).orElseThrow().step()).isEqualTo(STEPS);
      assertThat(job.digest()).isEqualTo(expected);
      assertThat(export(job, LINE)).hasSizeGreaterThan(100).isEqualTo(exported);
    }
  }

  @Test
  void a_table_beyond_the_memory_of_its_nodes_travels_in_parts_of_8_mib() {
    ParameterOptions options =
        ParameterOptions.of(SimulatedTables.COUNTS, LINE, WIDE)
            .withSlots(4)
            .withMemoryBytes(4 << 20);
    float[] rows;
    try (SimulatedTables job = start(1, 3, STEPS, options)) {
      job.finish();
      archive(job);
      rows = job.rows(WIDE, 1);
    }
    assertThat(bucket.shards.keySet()).anyMatch(key -> key.contains("/quorate-rows-2/"));
    assertThat(bucket.shards.values()).allMatch(shard -> shard.length <= 8 << 20);

    try (SimulatedTables job = start(2, 2, STEPS, options)) {
      assertThat(failureOf(job)).isEmpty();
      assertThat(job.rows(WIDE, 1)).isEqualTo(rows);
    }
  }

  @Test
  void saves_do_not_wait_for_the_upload_of_rows() {
    try (SimulatedTables job = start(1, 3, STEPS)) {
      runUntilUpload(job);
      job.finish();

      assertThat(bucket.list()).isEmpty();
      archive(job);
    }
    assertResumesFrom(STEPS, 2);
  }

  @Test
  void a_trainer_that_dies_during_an_upload_leaves_the_previous_checkpoint_as_the_newest() {
    trainAndArchive(10);
    try (SimulatedTables job = start(2, 3, STEPS)) {
      runUntilUpload(job);
      job.master.crash();
      job.sim.run(Duration.ofMinutes(1));
    }

    assertResumesFrom(10, 3);
  }

  @Test
  void a_restarted_trainer_completes_the_upload() {
    try (SimulatedTables job = start(2, 3, 10)) {
      runUntilUpload(job);
      job.finish();
      job.master.crash();
      job.master.restart();
      archive(job);
    }

    assertResumesFrom(10, 3);
  }

  @ParameterizedTest
  @ValueSource(ints = {0, 1, 2})
  void the_other_copies_complete_an_upload_whose_row_server_dies(int victim) {
    try (SimulatedTables job = start(3 + victim, 3, 10)) {
      runUntilUpload(job);
      job.finish();
      job.nodes.get(victim).wipe();
      archive(job);
    }

    assertResumesFrom(10, 3);
  }

  @Test
  void a_checkpoint_whose_rows_are_away_keeps_its_dense_part_and_fails_the_wait_with_the_remedy() {
    try (SimulatedTables job = start(3, 3, 10)) {
      runUntilUpload(job);
      job.finish();
      job.nodes.subList(0, 2).forEach(SimNode::kill);

      assertThatThrownBy(() -> archive(job))
          .cause()
          .isInstanceOf(RefusedException.class)
          .hasMessageContainingAll("without the rows", "do not have all rows", "delete this");
      assertThat(bucket.list()).hasSize(1);

      job.nodes.subList(0, 2).forEach(SimNode::restart);
      assertThatThrownBy(() -> archive(job)).hasMessageContaining("without the rows");
      bucket.list().forEach(bucket::delete);
      archive(job);
    }

    assertResumesFrom(10, 3);
  }

  @Test
  void a_restarted_trainer_archives_nothing_until_the_nodes_with_the_rows_return() {
    try (SimulatedTables job = start(2, 3, 10)) {
      runUntilUpload(job);
      job.finish();
      job.sim.nodes().forEach(SimNode::kill);
      job.master.restart();
      job.sim.run(Duration.ofMinutes(3));

      assertThatThrownBy(() -> archive(job)).hasMessageContaining("without the rows");
      assertThat(bucket.list()).isEmpty();
      job.nodes.forEach(SimNode::restart);
      job.sim.run(Duration.ofSeconds(5));
      archive(job);
    }

    assertResumesFrom(10, 3);
  }

  @Test
  void a_pinned_checkpoint_of_0_4_0_does_not_fail_the_wait_for_a_newer_one() {
    try (SimulatedTables job = start(1, 3, 20)) {
      job.finish();
      CheckpointId pinned = job.sim.await(job.checkpoints.latest(), LIMIT).orElseThrow().id();
      job.sim.await(job.checkpoints.pin(pinned, "release"), LIMIT);
      archive(job);
      bucket.shards.keySet().removeIf(key -> key.contains("quorate-rows"));
      bucket.manifests.replaceAll((id, _) -> localManifest(job, id));
      job.sim.nodes().forEach(SimNode::kill);
      job.steps = STEPS;
      job.sim.nodes().forEach(SimNode::restart);
      job.finish();

      archive(job);
    }
    assertResumesFrom(STEPS, 2);
  }

  @Test
  void the_newest_checkpoint_of_0_4_0_does_not_fail_the_wait_on_a_node_without_its_job() {
    try (SimulatedTables job = start(1, 3, 10)) {
      job.finish();
      archive(job);
      bucket.shards.keySet().removeIf(key -> key.contains("quorate-rows"));
      bucket.manifests.replaceAll((id, _) -> localManifest(job, id));
      job.master.kill();
      job.servesOnly = true;
      job.master.restart();
      job.sim.await(job.served, LIMIT);
      assertThatThrownBy(() -> archive(job)).hasMessageContaining("without the rows");
      job.sim.await(job.master.service().store().shutdown(), LIMIT);

      archive(job);
    }
  }

  @Test
  void checkpoints_without_rows_do_not_displace_the_newest_one_with_rows() {
    try (SimulatedTables job = start(3, 3, STEPS)) {
      job.finish();
      archive(job);
      CheckpointInfo whole = job.sim.await(job.checkpoints.latest(), LIMIT).orElseThrow();
      job.nodes.forEach(SimNode::kill);
      for (int save = 1; save <= 4; save++) {
        Map<String, ShardSource> shards = Map.of("dense", ShardSource.of(new byte[1]));
        job.sim.await(
            job.checkpoints.save(STEPS + save, whole.metadata(), shards, SaveProgress.NONE), LIMIT);
        assertThatThrownBy(() -> archive(job)).hasMessageContaining("without the rows");
      }
      job.sim.run(Duration.ofSeconds(1));

      assertThat(bucket.list()).contains(whole.id()).hasSize(4);
    }
  }

  @Test
  void servers_load_the_rows_of_each_new_cluster_and_keep_only_the_last_copy() {
    try (SimulatedTables servers = start(9, 2, STEPS)) {
      servers.master.wipe();
      servers.servesOnly = true;
      for (int night = 1; night <= 3; night++) {
        bucket.list().forEach(bucket::delete);
        try (SimulatedTables job = start(night, 3, STEPS)) {
          job.finish();
          archive(job);
        }
        List<String> read = new ArrayList<>();
        bucket.beforeRead = read::add;
        servers.master.restart();
        servers.sim.await(servers.served, LIMIT);
        servers.sim.run(Duration.ofSeconds(1));
        servers.master.wipe();

        assertThat(read).as("night " + night).contains(FIRST_ROWS);
      }
      assertThat(servers.nodes.getFirst().disk().paths())
          .filteredOn(path -> path.contains("/cut-"))
          .hasSize(1);
    }
  }

  @Test
  void a_restore_is_repeated_throughout_an_outage_below_the_step_timeout() {
    trainAndArchive(20);
    try (SimulatedTables job = start(2, 3, STEPS)) {
      long endNanos = job.sim.nowNanos() + Duration.ofSeconds(50).toNanos();
      bucket.beforeRead =
          name -> {
            if (name.equals(FIRST_ROWS) && job.sim.nowNanos() < endNanos) {
              throw new IllegalStateException("503 Slow Down");
            }
          };

      assertThat(failureOf(job)).isEmpty();
    }
  }

  @Test
  void rows_that_are_damaged_during_their_upload_come_from_the_other_copy() {
    try (SimulatedTables job = start(3, 3, 10)) {
      runUntilUpload(job);
      job.finish();
      var storage = job.nodes.getFirst().environment().storage();
      for (String name : storage.list("parameters/job-job")) {
        if (name.startsWith("cut-")) {
          try (StorageFile file = storage.open("parameters/job-job/" + name)) {
            file.write(file.size() / 4, ByteBuffer.allocate((int) file.size() / 2));
          }
        }
      }
      archive(job);
    }

    assertResumesFrom(10, 3);
  }

  @Test
  void the_archive_keeps_the_rows_of_pinned_and_of_the_newest_checkpoints_only() {
    CheckpointId pinned;
    try (SimulatedTables job = start(1, 3, STEPS)) {
      bucket.beforeWrite = _ -> job.sim.takeTime(Duration.ofSeconds(1));
      List<CheckpointInfo> saved = List.of();
      while (saved.size() < 2) {
        saved = job.sim.await(job.checkpoints.list(), LIMIT);
      }
      assertThat(saved.getFirst().step()).isEqualTo(20);
      pinned = saved.getFirst().id();
      CompletableFuture<Void> pin = job.checkpoints.pin(pinned);
      job.finish();
      job.sim.await(pin, LIMIT);
      archive(job);
    }
    try (SimulatedTables job = start(2, 3, 2 * STEPS)) {
      job.finish();
      archive(job);
    }
    assertThat(bucket.list()).contains(pinned).hasSize(4);
    assertThat(bucket.shards.keySet().stream().filter(key -> key.contains(FIRST_ROWS))).hasSize(4);

    bucket.list().stream().filter(id -> !id.equals(pinned)).forEach(bucket::delete);
    assertResumesFrom(20, 2);
  }

  @Test
  void a_restore_outlasts_an_outage_of_the_archive_and_the_death_of_a_node() {
    trainAndArchive(20);
    try (SimulatedTables job = start(2, 3, STEPS)) {
      int[] reads = {0};
      bucket.beforeRead =
          name -> {
            if (name.equals(FIRST_ROWS) && ++reads[0] == 1) {
              throw new IllegalStateException("503 Slow Down");
            }
            job.sim.takeTime(Duration.ofSeconds(name.equals(FIRST_ROWS) ? 100 : 1));
          };
      job.sim.runUntil(() -> reads[0] == 2, LIMIT);
      job.nodes.getFirst().wipe();

      assertThat(failureOf(job)).isEmpty();
      assertThat(job.digest()).isEqualTo(expected);
    }
  }

  @Test
  void nodes_that_return_with_their_rows_within_the_step_timeout_cause_no_download() {
    try (SimulatedTables job = start(1, 4, 20)) {
      job.finish();
      archive(job);
      List<String> read = new ArrayList<>();
      bucket.beforeRead = read::add;
      job.sim.nodes().forEach(SimNode::kill);
      job.steps = STEPS;
      job.master.restart();
      for (SimNode<?> node : job.nodes) {
        job.sim.run(Duration.ofSeconds(20));
        node.restart();
      }

      assertThat(failureOf(job)).isEmpty();
      assertThat(read).doesNotContain(FIRST_ROWS);
    }
  }

  @Test
  void damaged_rows_in_the_archive_fail_the_job_with_the_reason() {
    trainAndArchive(10);
    bucket.shards.forEach((key, bytes) -> bytes[0] += (byte) (key.contains(FIRST_ROWS) ? 1 : 0));

    try (SimulatedTables job = start(2, 2, STEPS)) {
      List<String> read = new ArrayList<>();
      bucket.beforeRead = read::add;

      assertThat(failureOf(job)).contains(FIRST_ROWS, "is damaged", "delete this checkpoint");
      assertThat(read).filteredOn(FIRST_ROWS::equals).hasSize(2);
      for (SimNode<?> node : job.nodes) {
        var storage = node.environment().storage();
        for (String path : node.disk().paths()) {
          if (path.contains("from-master")) {
            try (StorageFile file = storage.openToRead(path)) {
              assertThat(file.size()).isZero();
            }
          }
        }
      }
    }
  }

  /** Archives the steps 10, 20 and 30, each after a run of its own; returns their ids. */
  private List<CheckpointId> archiveThreeCheckpoints() {
    LongStream.of(10, 20, 30).forEach(this::trainAndArchive);
    assertThat(bucket.list()).hasSize(3);
    return bucket.list();
  }

  private void damage(CheckpointId id, String shard) {
    bucket.shards.forEach(
        (key, bytes) -> bytes[0] += (byte) (key.startsWith(id + "/" + shard + "/") ? 1 : 0));
  }

  /** Finishes the job on new machines; returns the number of checkpoints whose rows it reads. */
  private long finishOnNewMachines() {
    try (SimulatedTables job = start(7, 2, STEPS)) {
      List<String> read = new ArrayList<>();
      bucket.beforeRead = read::add;
      assertThat(failureOf(job)).isEmpty();
      assertThat(job.wrongCounts()).isEmpty();
      assertThat(job.digest()).isEqualTo(expected);
      archive(job);
      return read.stream().filter("quorate-rows-0"::equals).count();
    }
  }

  @Test
  void a_job_resumes_from_the_previous_checkpoint_if_the_newest_rows_are_damaged() {
    damage(archiveThreeCheckpoints().getLast(), FIRST_ROWS);

    assertThat(finishOnNewMachines()).isEqualTo(2);
    assertResumesFrom(STEPS, 2);
  }

  @ParameterizedTest
  @ValueSource(strings = {FIRST_ROWS, "parameters"})
  void a_job_skips_further_damaged_checkpoints(String shard) {
    List<CheckpointId> ids = archiveThreeCheckpoints();
    damage(ids.get(2), FIRST_ROWS);
    damage(ids.get(1), shard);

    assertThat(finishOnNewMachines()).isEqualTo(shard.equals(FIRST_ROWS) ? 3 : 2);
  }

  @Test
  void a_job_resumes_from_the_previous_checkpoint_if_the_newest_is_archived_without_rows() {
    trainAndArchive(10);
    try (SimulatedTables job = start(2, 3, 20)) {
      job.finish();
      archive(job);
      CheckpointId newest = bucket.list().getLast();
      bucket.manifests.put(newest, localManifest(job, newest));
    }

    assertThat(finishOnNewMachines()).isEqualTo(1);
  }

  @Test
  void a_master_does_not_list_the_checkpoint_that_it_has_skipped() {
    damage(archiveThreeCheckpoints().getLast(), FIRST_ROWS);

    try (SimulatedTables job = start(7, 2, STEPS)) {
      job.master.wipe();
      job.servesOnly = true;
      job.master.restart();
      assertThatThrownBy(() -> job.sim.await(job.served, LIMIT));
      CheckpointStore led = job.master.service().store().lead(9, job.checkpoints);

      assertThat(job.sim.await(led.latest(), LIMIT).orElseThrow().step()).isEqualTo(20);
      assertThat(job.sim.await(led.list(), LIMIT))
          .extracting(CheckpointInfo::step)
          .containsExactly(20L);

      List<CheckpointId> ids = bucket.list();
      ids.subList(1, 3).forEach(id -> job.sim.await(led.pin(id, "best of job"), LIMIT));
      assertThat(job.sim.await(led.pinnedBy("best of job"), LIMIT)).containsExactly(ids.get(1));
    }
  }

  @Test
  void nodes_that_return_within_the_step_timeout_prevent_a_fallback_from_damaged_rows() {
    trainAndArchive(10);
    try (SimulatedTables job = start(2, 2, 20)) {
      job.finish();
      archive(job);
      damage(bucket.list().getLast(), FIRST_ROWS);
      job.sim.nodes().forEach(SimNode::kill);
      job.addNode(2);
      job.addNode(3);
      job.steps = STEPS;
      List<String> read = new ArrayList<>();
      bucket.beforeRead = read::add;
      job.master.restart();
      job.sim.run(Duration.ofSeconds(30));
      job.nodes.forEach(SimNode::restart);

      assertThat(failureOf(job)).isEmpty();
      assertThat(read).containsOnlyOnce("quorate-rows-0");
    }
  }

  @Test
  void a_job_does_not_skip_an_unarchived_checkpoint_that_is_whole_on_the_nodes() {
    trainAndArchive(10);
    try (SimulatedTables job = start(2, 2, 30)) {
      bucket.beforeWrite =
          _ -> {
            throw new IllegalStateException("403 Forbidden");
          };
      job.finish();
      for (SimNode<?> node : job.nodes) {
        var storage = node.environment().storage();
        storage.list("parameters/job-job").stream()
            .filter(name -> name.matches("cut-\\d+-30-0"))
            .forEach(name -> storage.delete("parameters/job-job/" + name));
      }
      job.sim.nodes().forEach(SimNode::kill);
      job.steps = STEPS;
      job.sim.nodes().forEach(SimNode::restart);

      assertThat(failureOf(job)).contains("delete this checkpoint to resume from the previous one");
    }
  }

  @Test
  void damaged_rows_are_not_replaced_by_older_ones_for_serving() {
    damage(archiveThreeCheckpoints().getLast(), FIRST_ROWS);

    try (SimulatedTables job = start(7, 2, STEPS)) {
      job.master.wipe();
      job.servesOnly = true;
      job.master.restart();

      assertThatThrownBy(() -> job.sim.await(job.served, LIMIT)).hasMessageContaining("is damaged");
    }
  }

  @Test
  void a_job_with_other_slots_refuses_the_archived_rows() {
    trainAndArchive(10);

    try (SimulatedTables job = start(2, 2, STEPS, SimulatedTables.options().withSlots(32))) {
      assertThat(failureOf(job)).contains("slots=16 there, slots=32 here");
    }
  }

  @Test
  void an_archive_of_0_4_0_resumes_with_the_rows_on_the_nodes_and_fails_without_them() {
    try (SimulatedTables job = start(1, 3, 20)) {
      job.finish();
      archive(job);
      // That release uploaded the manifests of the node, and no rows.
      bucket.shards.keySet().removeIf(key -> key.contains("quorate-rows"));
      bucket.manifests.replaceAll((id, _) -> localManifest(job, id));
      assertThatThrownBy(() -> archive(job)).hasMessageContainingAll("0.4.0", "delete this");
      try (SimulatedTables empty = start(2, 3, STEPS)) {
        assertThat(failureOf(empty)).contains("cannot be restored", "start the nodes that have");
      }

      job.master.wipe();
      job.nodes.forEach(SimNode::kill);
      job.steps = STEPS;
      job.sim.nodes().forEach(SimNode::restart);
      assertThat(failureOf(job)).isEmpty();
      assertThat(job.digest()).isEqualTo(expected);
      archive(job);
    }
    assertResumesFrom(STEPS, 2);
  }

  private static byte[] localManifest(SimulatedTables job, CheckpointId id) {
    var storage = job.master.environment().storage();
    try (StorageFile file = storage.openToRead("checkpoints/" + id + "/manifest")) {
      ByteBuffer bytes = ByteBuffer.allocate((int) file.size());
      file.read(0, bytes);
      return bytes.array();
    }
  }
}
