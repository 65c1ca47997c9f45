package io.quorate.consensus.sharded;

import static org.assertj.core.api.Assertions.assertThat;

import io.quorate.core.codec.Codec;
import io.quorate.core.sim.SimNode;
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
    assertThat(cluster.storedItems(OPTIONS, StoredKey::isLock)).isNotEmpty();
    if (restart) {
      cluster.nodes.forEach(SimNode::crash);
      cluster.nodes.forEach(SimNode::restart);
      cluster.await(cluster.store(0).ready());
    }

    cluster.simulation.run(Duration.ofSeconds(3));

    assertThat(cluster.storedItems(OPTIONS, StoredKey::isLock)).isEmpty();
    assertThat(cluster.storedItems(OPTIONS, StoredKey::isValue))
        .isNotEmpty()
        .satisfies(
            all ->
                assertThat(all.stream().mapToLong(item -> Codec.LONG.decode(item.value())).sum())
                    .isZero());
  }

  @Test
  void the_locks_of_a_slow_caller_stay_while_it_is_alive() {
    Transactions transactions =
        new Transactions(
            cluster.shards(OPTIONS), new SplittableRandom(1), cluster.nodes.get(0).clock());
    Footprint footprint = Footprint.empty();
    for (int i = 0; i < 6; i++) {
      footprint.writes().put(Codec.STRING.encode("key-" + i), Write.of(Codec.LONG.encode(7L)));
    }
    HeldLocks hold = cluster.await(transactions.hold(footprint));
    footprint.held().putAll(hold.locks());

    cluster.simulation.run(Duration.ofSeconds(10));

    assertThat(cluster.await(transactions.commit(footprint, hold))).isTrue();
    assertThat(cluster.await(cluster.store(1).forEach(item -> {}))).isEqualTo(6);
  }
}
