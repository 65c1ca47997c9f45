package io.quorate.consensus.sharded;

import static org.assertj.core.api.Assertions.assertThat;

import io.quorate.consensus.raft.RaftOptions;
import io.quorate.consensus.store.ConsistentStore;
import io.quorate.core.codec.Codec;
import io.quorate.core.sim.SimNode;
import io.quorate.core.sim.Simulation;
import java.time.Duration;
import java.util.Optional;
import java.util.SplittableRandom;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class LockSweeperTest {
  private static final ShardOptions OPTIONS = new ShardOptions(8, 3, Optional.empty());

  private final ShardCluster cluster = new ShardCluster(5, 3).form(3, OPTIONS);

  @AfterEach
  void close() {
    cluster.close();
  }

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void transactions_end_in_all_shards_within_3_s_of_their_callers_death(boolean restart) {
    SimNode<ShardedStore<String, Long>> caller = cluster.client("caller");
    cluster.await(caller.service().ready());
    for (int i = 0; i < 150; i++) {
      ShardCluster.transfer(caller.service(), "from-" + i, "to-" + i);
      cluster.simulation.run(Duration.ofNanos(200_000));
    }
    caller.crash();
    assertThat(cluster.storedItems(OPTIONS, ShardKeyFormat::isLock)).isNotEmpty();
    if (restart) {
      cluster.nodes.forEach(SimNode::crash);
      cluster.nodes.forEach(SimNode::restart);
      cluster.await(cluster.store(0).ready());
    }

    cluster.simulation.run(Duration.ofSeconds(3));

    assertThat(cluster.storedItems(OPTIONS, ShardKeyFormat::isLock)).isEmpty();
    assertThat(cluster.storedItems(OPTIONS, ShardKeyFormat::isValue))
        .isNotEmpty()
        .satisfies(all ->
            assertThat(all.stream().mapToLong(item -> Codec.LONG.decode(item.value())).sum())
                .isZero());
  }

  /** Stores the lock of a caller that has died, and returns its shard. */
  private static ConsistentStore<byte[], byte[]> abandonLock(ShardCluster cluster) {
    byte[] key = Codec.STRING.encode("key");
    ShardContext shards = cluster.shards(OPTIONS);
    ShardLock lock = new ShardLock(new byte[ShardLock.ID_BYTES], 0, Optional.empty());
    ConsistentStore<byte[], byte[]> shard = shards.get(shards.shardOf(key));
    cluster.await(shard.put(ShardKeyFormat.lock(key), ShardLock.CODEC.encode(lock)));
    return shard;
  }

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void replicas_on_disk_find_the_locks_in_their_snapshot(boolean takenOnDisk) {
    RaftOptions small = RaftOptions.defaults().withSnapshotLogBytes(64 << 10);
    try (ShardCluster disks = new ShardCluster(Simulation.seeded(5), 3, small).form(3, OPTIONS)) {
      disks.restartAll(takenOnDisk);
      ConsistentStore<byte[], byte[]> shard = abandonLock(disks);
      disks.await(shard.put(ShardKeyFormat.value(new byte[] {1}), new byte[100_000]));
      disks.simulation.run(Duration.ofSeconds(2));

      disks.restartAll(true);
      disks.simulation.run(Duration.ofSeconds(65));

      assertThat(disks.storedItems(OPTIONS, ShardKeyFormat::isLock)).isEmpty();
    }
  }

  @Test
  void the_locks_of_a_slow_caller_stay_while_it_is_alive() {
    TransactionCommitter transactions =
        new TransactionCommitter(
            cluster.shards(OPTIONS), new SplittableRandom(1), cluster.nodes.get(0).clock());
    TransactionFootprint footprint = TransactionFootprint.empty();
    for (int i = 0; i < 6; i++) {
      footprint.writes().put(Codec.STRING.encode("key-" + i), ShardWrite.of(Codec.LONG.encode(7L)));
    }
    PessimisticLocks pessimisticLocks = cluster.await(transactions.hold(footprint));
    footprint.held().putAll(pessimisticLocks.locks());

    cluster.simulation.run(Duration.ofSeconds(10));

    assertThat(cluster.await(transactions.commit(footprint, pessimisticLocks))).isTrue();
    assertThat(cluster.await(cluster.store(1).forEach(item -> {}))).isEqualTo(6);
  }
}
