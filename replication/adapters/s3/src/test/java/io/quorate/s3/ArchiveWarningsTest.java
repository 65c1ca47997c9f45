package io.quorate.s3;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.quorate.core.NodeId;
import io.quorate.core.sim.SimNode;
import io.quorate.core.sim.Simulation;
import io.quorate.replication.checkpoint.CheckpointArchive;
import io.quorate.replication.checkpoint.CheckpointId;
import io.quorate.replication.checkpoint.CheckpointOptions;
import io.quorate.replication.checkpoint.CheckpointStore;
import io.quorate.replication.checkpoint.SaveProgress;
import io.quorate.replication.checkpoint.ShardInfo;
import io.quorate.replication.checkpoint.ShardSource;
import java.io.ByteArrayOutputStream;
import java.io.OutputStream;
import java.io.PrintStream;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/** Tests the warnings of a store with an archive, on virtual time. */
class ArchiveWarningsTest {
  private static final Duration TIMEOUT = Duration.ofHours(5);

  private final PrintStream original = System.err;
  private final ByteArrayOutputStream logged = new ByteArrayOutputStream();
  private final Simulation simulation = Simulation.seeded(1);
  private final SlowArchive archive = new SlowArchive();

  /** Keeps manifests only. Each call takes the time that {@link #durations} has for it. */
  private final class SlowArchive implements CheckpointArchive {
    final Map<String, Duration> durations = new TreeMap<>();
    Runnable beforeRead = () -> {};
    private final Map<CheckpointId, byte[]> manifests = new TreeMap<>();

    private void call(String name) {
      simulation.takeTime(durations.getOrDefault(name, Duration.ofMillis(1)));
    }

    @Override
    public List<CheckpointId> list() {
      call("list");
      return List.copyOf(manifests.keySet());
    }

    @Override
    public void writeShard(CheckpointId id, ShardInfo shard, ShardSource source) {
      call("writeShard");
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
    public void readShard(CheckpointId id, ShardInfo shard, OutputStream out) {
      beforeRead.run();
    }

    @Override
    public void delete(CheckpointId id) {
      manifests.remove(id);
    }

    @Override
    public void deleteUnfinished() {
      call("deleteUnfinished");
    }
  }

  @BeforeEach
  void captureLog() {
    System.setErr(new PrintStream(logged, true, StandardCharsets.UTF_8));
  }

  @AfterEach
  void close() {
    System.setErr(original);
    simulation.close();
  }

  private String log() {
    return logged.toString(StandardCharsets.UTF_8);
  }

  private SimNode<CheckpointStore> node(String id) {
    return simulation.node(
        NodeId.of(id),
        environment ->
            CheckpointStore.open(environment, CheckpointOptions.in("checkpoints"), archive));
  }

  private void saveAndWait(CheckpointStore store) {
    saveAndWait(store, "job");
  }

  private void saveAndWait(CheckpointStore store, String job) {
    store.save(1, Map.of("job", job), Map.of("w", ShardSource.of(new byte[0])), SaveProgress.NONE);
    simulation.await(store.whenArchived(), TIMEOUT);
  }

  @Test
  void an_upload_is_logged_once_if_it_takes_more_than_an_hour() {
    CheckpointStore store = node("trainer").service();
    archive.durations.put("writeShard", Duration.ofMinutes(59));
    saveAndWait(store);
    simulation.run(Duration.ofHours(2));
    assertThat(log()).isEmpty();

    archive.durations.put("writeShard", Duration.ofMinutes(61));
    saveAndWait(store);
    assertThat(log()).containsOnlyOnce("task=upload of 000000000002-trainer").contains("time-out");
  }

  @Test
  void other_calls_are_logged_too_if_they_take_more_than_an_hour() {
    CheckpointStore store = node("trainer").service();
    archive.durations.put("deleteUnfinished", Duration.ofMinutes(61));
    saveAndWait(store);
    assertThat(log()).contains("task=deletion");

    archive.durations.put("list", Duration.ofMinutes(61));
    simulation.await(store.latest(), TIMEOUT);
    assertThat(log()).contains("task=download");
    simulation.await(store.whenArchived(), TIMEOUT);
    assertThat(log()).contains("task=comparison");
  }

  @Test
  void a_checkpoint_that_is_collected_during_a_comparison_causes_no_warning() {
    SimNode<CheckpointStore> trainer = node("trainer");
    saveAndWait(trainer.service(), "first");
    saveAndWait(trainer.service(), "first");
    saveAndWait(trainer.service(), "second");
    trainer.kill();
    trainer.restart();
    archive.beforeRead =
        () -> trainer.environment().storage().delete("checkpoints/000000000001-trainer/manifest");
    simulation.await(trainer.service().whenArchived(), TIMEOUT);

    assertThat(log()).isEmpty();
  }

  @Test
  void a_save_that_is_older_than_that_of_another_writer_is_logged_and_the_next_one_is_newer() {
    CheckpointStore replacement = node("replacement").service();
    simulation.run(Duration.ofSeconds(1));
    CheckpointStore former = node("former").service();
    saveAndWait(former);
    saveAndWait(former);
    assertThat(log()).isEmpty();

    saveAndWait(replacement);
    saveAndWait(replacement);
    assertThat(log())
        .containsOnlyOnce("another node")
        .contains("id=000000000001-replacement newest=000000000002-former");
  }

  @Test
  void latest_logs_once_that_the_archive_has_a_different_checkpoint_with_the_same_id() {
    SimNode<CheckpointStore> trainer = node("trainer");
    saveAndWait(trainer.service());
    CheckpointStore offline =
        CheckpointStore.open(trainer.environment(), CheckpointOptions.in("earlier"));
    Map<String, ShardSource> shards = Map.of("w", ShardSource.of(new byte[1]));
    var unsent = simulation.await(offline.save(7, Map.of(), shards, SaveProgress.NONE), TIMEOUT);
    offline.close();
    CheckpointStore store =
        CheckpointStore.open(trainer.environment(), CheckpointOptions.in("earlier"), archive);

    for (int call = 0; call < 2; call++) {
      assertThat(simulation.await(store.latest(), TIMEOUT)).contains(unsent);
    }
    assertThat(log()).containsOnlyOnce("id=000000000001-trainer step=7 archivedStep=1");
  }

  @Test
  void a_checkpoint_that_is_not_deleted_because_of_its_damaged_manifest_is_logged_once() {
    CheckpointStore store = node("trainer").service();
    archive.manifests.put(CheckpointId.parse("000000000001-former"), new byte[7]);
    for (int save = 0; save < 5; save++) {
      saveAndWait(store);
    }

    assertThat(archive.manifests).hasSize(4);
    assertThat(log()).containsOnlyOnce("000000000001-former").contains("delete the manifest");
  }

  @Test
  void a_damaged_manifest_does_not_make_latest_call_the_checkpoints_of_other_jobs_damaged() {
    saveAndWait(node("trainer").service(), "first");
    archive.manifests.put(CheckpointId.parse("000000000001-former"), new byte[7]);
    CheckpointStore store = node("newcomer").service();

    assertThatThrownBy(() -> simulation.await(store.latestOf("second"), TIMEOUT))
        .hasMessageContaining("no intact checkpoint of this job")
        .hasMessageContaining("000000000001-former")
        .hasMessageNotContaining("all its checkpoints");
  }

  @Test
  void a_download_that_waits_for_another_store_is_logged_once() {
    saveAndWait(node("trainer").service());
    SimNode<CheckpointStore> reader = node("reader");
    String directory = "checkpoints/000000000001-trainer";
    reader.environment().storage().createDirectories(directory);
    reader.environment().storage().lock(directory + "/saving");
    var latest = reader.service().latest();
    simulation.run(Duration.ofMinutes(1));

    assertThat(latest).isNotDone();
    assertThat(log()).containsOnlyOnce("download waits for another store").contains(directory);
  }
}
