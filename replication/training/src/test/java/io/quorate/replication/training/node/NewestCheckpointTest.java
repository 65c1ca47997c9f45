package io.quorate.replication.training.node;

import static org.assertj.core.api.Assertions.assertThat;

import io.quorate.core.NodeId;
import io.quorate.core.sim.Simulation;
import io.quorate.replication.checkpoint.CheckpointInfo;
import io.quorate.replication.checkpoint.CheckpointOptions;
import io.quorate.replication.checkpoint.CheckpointStore;
import io.quorate.replication.checkpoint.SaveProgress;
import io.quorate.replication.checkpoint.ShardSource;
import io.quorate.replication.training.TrainingOptions;
import io.quorate.replication.training.core.JobDescription;
import java.time.Duration;
import java.util.Map;
import org.junit.jupiter.api.Test;

class NewestCheckpointTest {
  private static final Duration TIMEOUT = Duration.ofMinutes(1);

  @Test
  void a_job_finds_its_own_checkpoint_before_a_newer_one_of_no_job() {
    try (Simulation simulation = Simulation.seeded(40)) {
      CheckpointStore store =
          simulation
              .node(
                  NodeId.of("trainer"),
                  environment -> CheckpointStore.open(environment, CheckpointOptions.in("models")))
              .service();
      Map<String, ShardSource> shards = Map.of("w", ShardSource.of(new byte[1]));
      String job = "first " + JobDescription.of(TrainingOptions.of("first", "v1", 1, 1));
      simulation.await(store.save(2, Map.of("job", job), shards, SaveProgress.NONE), TIMEOUT);
      simulation.await(store.save(9, Map.of(), shards, SaveProgress.NONE), TIMEOUT);

      CheckpointInfo own =
          simulation.await(StateShardCodec.newestOf(store, "first"), TIMEOUT).orElseThrow();
      CheckpointInfo other =
          simulation.await(StateShardCodec.newestOf(store, "second"), TIMEOUT).orElseThrow();

      assertThat(own.step()).isEqualTo(2);
      assertThat(StateShardCodec.jobOf(own)).contains("first");
      assertThat(other.step()).isEqualTo(9);
    }
  }
}
