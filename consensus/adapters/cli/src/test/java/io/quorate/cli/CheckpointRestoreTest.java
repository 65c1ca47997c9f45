package io.quorate.cli;

import static org.assertj.core.api.Assertions.assertThat;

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
