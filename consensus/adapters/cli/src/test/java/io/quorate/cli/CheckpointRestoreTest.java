package io.quorate.cli;

import static org.assertj.core.api.Assertions.assertThat;

import io.quorate.core.AgreedValue;
import io.quorate.core.catalog.ComponentId;
import io.quorate.core.catalog.JobRecord;
import io.quorate.core.catalog.Phase;
import io.quorate.core.codec.Codec;
import io.quorate.core.maintenance.CatalogAccess;
import io.quorate.replication.checkpoint.CheckpointInfo;
import io.quorate.replication.checkpoint.CheckpointStore;
import io.quorate.replication.checkpoint.SaveProgress;
import io.quorate.replication.checkpoint.ShardSource;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

@Tag("slow")
class CheckpointRestoreTest {
  @Test
  void replace_reverts_the_record_of_an_open_job_and_keeps_other_agreed_values(
      @TempDir Path directory) {
    Path archive = directory.resolve("archive");
    List<AgreedValue<JobRecord>> jobs = new ArrayList<>();
    List<AgreedValue<Long>> epochs = new ArrayList<>();
    try (Simulated cluster =
        new Simulated(
            1,
            3,
            node -> {
              jobs.add(CatalogAccess.of(node).job(new ComponentId("training", "ranker")));
              epochs.add(node.store("layout", Codec.STRING, Codec.LONG).item("epoch"));
            })) {
      JobRecord saved = new JobRecord(Phase.SUCCEEDED, new byte[] {1});
      set(cluster, jobs.get(0), saved);
      set(cluster, epochs.get(0), 1L);
      cluster.quorate("backup " + archive).text();
      set(cluster, jobs.get(0), new JobRecord(Phase.SUCCEEDED, new byte[] {2}));
      set(cluster, epochs.get(0), 2L);

      cluster.quorate("restore " + archive + " --replace --execute").text();

      assertThat(cluster.await(jobs.get(0).read()).map(AgreedValue.Version::value)).contains(saved);
      assertThat(cluster.await(epochs.get(0).read()).map(AgreedValue.Version::value)).contains(2L);
    }
  }

  private static <V> void set(Simulated cluster, AgreedValue<V> item, V value) {
    long version = cluster.await(item.read()).map(AgreedValue.Version::version).orElse(0L);
    assertThat(cluster.await(item.compareAndSet(version, value))).isTrue();
  }

  @Test
  void retention_does_not_delete_a_checkpoint_that_is_being_restored(@TempDir Path directory) {
    Path archive = directory.resolve("archive");
    List<CheckpointStore> stores = new ArrayList<>();
    try (Simulated cluster =
        new Simulated(1, 3, node -> stores.add(CheckpointStore.open(node, "ranker")))) {
      CheckpointStore models = stores.get(0);
      Map<String, ShardSource> shards = Map.of("weights", ShardSource.of(new byte[1]));
      for (long step = 1; step <= 10; step++) {
        cluster.await(models.save(step, Map.of(), shards, SaveProgress.NONE));
        if (step == 3) {
          cluster.quorate("backup " + archive).text();
        }
      }
      cluster.simulation.every(Duration.ofMillis(2), models::collect);

      cluster
          .quorate("restore " + archive + " --replace --only checkpoints/ranker --execute")
          .text();

      assertThat(cluster.await(models.latest()).map(CheckpointInfo::step)).contains(3L);
    }
  }
}
