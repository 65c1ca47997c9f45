package io.quorate.life;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.quorate.consensus.cluster.Cluster;
import io.quorate.consensus.cluster.ClusterOptions;
import io.quorate.core.NodeId;
import io.quorate.core.codec.Codec;
import io.quorate.core.sim.SimNode;
import io.quorate.core.sim.Simulation;
import io.quorate.core.sim.SimulationOptions;
import io.quorate.replication.checkpoint.CheckpointOptions;
import io.quorate.replication.checkpoint.CheckpointStore;
import io.quorate.replication.checkpoint.SaveProgress;
import io.quorate.replication.checkpoint.ShardSource;
import io.quorate.replication.eventual.EventualOptions;
import io.quorate.replication.eventual.EventualStore;
import io.quorate.replication.quorum.QuorumOptions;
import io.quorate.replication.quorum.QuorumStore;
import java.time.Duration;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/** Stores whose options change between two starts. */
class StoreDirectoriesTest {
  private static final NodeId A = NodeId.of("a");

  private final Simulation simulation =
      Simulation.of(SimulationOptions.seeded(1).withBuggify(false));
  private final SimNode<Cluster> node =
      simulation.node(
          A,
          environment ->
              Cluster.open(environment, ClusterOptions.of("a", "a=" + SimNode.addressOf(A))));

  @BeforeEach
  void start() {
    await(node.service().ready());
  }

  @AfterEach
  void close() {
    simulation.close();
  }

  private <T> T await(CompletableFuture<T> future) {
    return simulation.await(future, Duration.ofMinutes(1));
  }

  private void restart() {
    node.crash();
    node.restart();
    start();
  }

  private QuorumStore<String, Long> prices(QuorumOptions options) {
    return QuorumStore.open(node.service(), "prices", Codec.STRING, Codec.LONG, options);
  }

  private EventualStore<String, Long> seen(EventualOptions options) {
    return EventualStore.open(node.service(), "seen", Codec.STRING, Codec.LONG, options);
  }

  @Test
  void default_options_find_the_data_of_a_store_that_was_opened_by_its_name() {
    await(QuorumStore.open(node.service(), "prices", Codec.STRING, Codec.LONG).put("tea", 450L));
    await(EventualStore.open(node.service(), "seen", Codec.STRING, Codec.LONG).put("tea", 1L));
    restart();

    assertThat(await(prices(QuorumOptions.defaults().withOnDisk(true)).get("tea")).value())
        .contains(450L);
    assertThat(await(seen(EventualOptions.defaults()).get("tea")).value()).contains(1L);
  }

  @Test
  void another_directory_is_refused_and_the_former_one_still_works() {
    await(prices(QuorumOptions.in("shop")).put("tea", 450L));
    await(seen(EventualOptions.defaults()).put("tea", 1L));
    restart();

    assertThatThrownBy(() -> await(prices(QuorumOptions.defaults()).get("tea")))
        .hasStackTraceContaining("in the directory shop/cells, but its options name prices/cells");
    restart();
    assertThatThrownBy(() -> await(seen(EventualOptions.in("other")).get("tea")))
        .hasStackTraceContaining("in the directory seen, but its options name other");
    restart();
    assertThat(await(prices(QuorumOptions.in("shop")).get("tea")).value()).contains(450L);
  }

  @Test
  void another_directory_of_checkpoints_is_refused() {
    Map<String, ShardSource> shards = Map.of("weights", ShardSource.of(new byte[1]));
    CheckpointStore first = CheckpointStore.open(node.service(), "m", CheckpointOptions.defaults());
    await(first.save(1, Map.of(), shards, SaveProgress.NONE));
    restart();

    assertThatThrownBy(() -> CheckpointStore.open(node.service(), "m", CheckpointOptions.in("n")))
        .hasMessageContaining("in the directory m, but its options name n");
    assertThat(await(CheckpointStore.open(node.service(), "m").latest())).isPresent();
  }
}
