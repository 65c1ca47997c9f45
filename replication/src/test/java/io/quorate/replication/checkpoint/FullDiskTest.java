package io.quorate.replication.checkpoint;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.quorate.core.NodeId;
import io.quorate.core.sim.DiskOptions;
import io.quorate.core.sim.SimNode;
import io.quorate.core.sim.Simulation;
import io.quorate.core.sim.SimulationOptions;
import io.quorate.core.storage.Storage;
import io.quorate.core.storage.StorageFile;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;

/** Saves on a disk with room for three checkpoints. */
class FullDiskTest {
  private static final Duration TIMEOUT = Duration.ofMinutes(5);
  private static final int SHARD_BYTES = 1 << 20;

  private final Simulation simulation =
      Simulation.of(
          SimulationOptions.seeded(1)
              .withDisk(DiskOptions.defaults().withCapacityBytes(SHARD_BYTES * 7L / 2)));
  private final SimNode<CheckpointStore> node =
      simulation.node(
          NodeId.of("trainer"),
          environment ->
              CheckpointStore.open(environment, CheckpointOptions.in("c").withKeepLast(10)));

  @AfterEach
  void close() {
    simulation.close();
  }

  private CheckpointInfo save(String job, long step, int bytes) {
    Map<String, ShardSource> shards = Map.of("w", ShardSource.of(new byte[bytes]));
    return simulation.await(
        node.service().save(step, Map.of("job", job), shards, SaveProgress.NONE), TIMEOUT);
  }

  private List<Long> steps() {
    return simulation.await(node.service().list(), TIMEOUT).stream()
        .map(CheckpointInfo::step)
        .toList();
  }

  @Test
  void the_oldest_checkpoints_make_room_for_a_new_one() {
    for (int step = 1; step <= 6; step++) {
      save("a", step, SHARD_BYTES);
    }

    assertThat(steps()).containsExactly(6L, 5L, 4L);
    assertThat(simulation.await(node.service().latest(), TIMEOUT).orElseThrow().step())
        .isEqualTo(6);
  }

  @Test
  void pinned_checkpoints_and_the_last_one_of_each_job_stay() {
    CheckpointInfo pinned = save("a", 1, SHARD_BYTES);
    simulation.await(node.service().pin(pinned.id()), TIMEOUT);
    save("a", 2, SHARD_BYTES);
    save("b", 3, SHARD_BYTES);

    assertThatThrownBy(() -> save("b", 4, SHARD_BYTES)).hasStackTraceContaining("no space left");
    assertThat(steps()).containsExactly(3L, 2L, 1L);
  }

  @Test
  void the_last_intact_checkpoint_stays_though_newer_ones_are_damaged() {
    save("a", 1, SHARD_BYTES);
    CheckpointInfo intact = save("a", 2, SHARD_BYTES);
    CheckpointInfo damaged = save("a", 3, SHARD_BYTES);
    Storage storage = node.environment().storage();
    try (StorageFile file = storage.open("c/" + damaged.id() + "/shard-w")) {
      file.write(5, ByteBuffer.wrap(new byte[] {1}));
    }

    assertThatThrownBy(() -> save("a", 4, 2 * SHARD_BYTES))
        .hasStackTraceContaining("no space left");
    assertThat(steps()).containsExactly(3L, 2L);
    assertThat(simulation.await(node.service().latest(), TIMEOUT)).contains(intact);
  }
}
