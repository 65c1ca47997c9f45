package io.quorate.consensus.sharded;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.quorate.consensus.raft.Raft;
import io.quorate.consensus.store.ConsistentStore;
import io.quorate.core.MemoryBudget;
import io.quorate.core.codec.Codec;
import java.io.ByteArrayInputStream;
import java.io.ByteArrayOutputStream;
import java.time.Duration;
import java.util.Optional;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/** Restores while the memory is full for longer than the timeout of a write. */
class StalledRestoreTest {
  private static final ShardOptions OPTIONS = new ShardOptions(2, 3, Optional.empty());

  @AutoClose private final ShardCluster cluster = new ShardCluster(1, 3).form(3, OPTIONS);
  private final ByteArrayOutputStream archive = new ByteArrayOutputStream();

  /** A backup of shards is a version byte, followed by the backup of a single store. */
  @BeforeEach
  void backUpOneKey() {
    cluster.restartAll(true);
    ConsistentStore<String, Long> source =
        ConsistentStore.open(
            Raft.open(cluster.nodes.get(0).environment()),
            "source",
            cluster.ids.subList(0, 1),
            Codec.STRING,
            Codec.LONG);
    cluster.await(source.put("key", 1L));
    archive.write(1);
    cluster.await(source.backup(archive));
  }

  @Test
  void a_sharded_store_waits_for_memory() {
    fillMemoryFor(Duration.ofSeconds(12));

    restore();

    assertThat(cluster.await(cluster.store(0).get("key"))).isPresent();
  }

  @Test
  void a_shortage_that_lasts_ends_the_restore() {
    fillMemoryFor(Duration.ofHours(1));

    assertThatThrownBy(this::restore).hasMessageContaining("no memory for more data");
  }

  private void restore() {
    ShardContext shards = cluster.shards(OPTIONS);
    ShardBackup backup =
        new ShardBackup(
            cluster.nodes.get(0).environment(),
            "accounts",
            shards,
            new ShardAccess(shards),
            () -> ShardLayout.of(cluster.ids, OPTIONS));
    cluster.await(backup.read(new ByteArrayInputStream(archive.toByteArray())));
  }

  private void fillMemoryFor(Duration time) {
    for (var node : cluster.nodes) {
      MemoryBudget budget = MemoryBudget.of(node.environment());
      MemoryBudget.Account other = budget.account("unwritten changes");
      other.add(budget.limitBytes());
      cluster.simulation.at(time, other::close);
    }
  }
}
