package io.quorate.consensus.sharded;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.quorate.core.AgreedValue;
import io.quorate.core.NodeId;
import io.quorate.core.sim.SimNode;
import java.time.Duration;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.Test;

class AgreedLayoutTest {
  private static final Duration LIMIT = ShardCluster.LIMIT;
  private static final ShardOptions OPTIONS = new ShardOptions(4, 3, Optional.empty());

  @Test
  void nodes_write_the_newer_layout_back_and_a_removal_then_moves_the_shards() {
    try (ShardCluster cluster = new ShardCluster(1, 5).form(3, OPTIONS)) {
      AgreedValue<byte[]> item = cluster.layout();
      byte[] old = cluster.await(item.read()).orElseThrow().value();
      cluster.await(cluster.store(0).addMember(cluster.ids.get(3), LIMIT));
      cluster.await(cluster.store(0).addMember(cluster.ids.get(4), LIMIT));

      cluster.await(item.compareAndSet(cluster.await(item.read()).orElseThrow().version(), old));
      cluster.simulation.run(Duration.ofSeconds(2));

      assertThat(ShardLayout.decode(cluster.await(item.read()).orElseThrow().value()).members())
          .hasSize(5);
      cluster.await(cluster.store(1).removeMember(cluster.ids.get(0), LIMIT));
      cluster.simulation.run(Duration.ofSeconds(5));
      assertThat(cluster.stored(0)).containsExactly("agreed");
    }
  }

  @Test
  void a_change_that_another_layout_replaces_does_not_succeed() {
    try (ShardCluster cluster = new ShardCluster(1, 4).form(4, OPTIONS)) {
      NodeId node = cluster.ids.get(3);
      CompletableFuture<Void> removal = cluster.store(0).removeMember(node, LIMIT);
      cluster.simulation.runUntil(() -> !cluster.store(1).members().contains(node), LIMIT);

      cluster.await(cluster.store(1).addMember(node, LIMIT));

      assertThatThrownBy(() -> cluster.await(removal))
          .hasMessageContaining("has replaced the change");
    }
  }

  @Test
  void shards_keep_their_quorum_if_their_nodes_restart_while_the_layout_is_unreadable() {
    try (ShardCluster cluster = new ShardCluster(1, 6)) {
      cluster.await(cluster.store(0).form(cluster.ids.subList(3, 6), OPTIONS, LIMIT));
      cluster.await(cluster.store(3).put("key", 1L));
      cluster.nodes.subList(0, 3).forEach(SimNode::stop);

      cluster.nodes.subList(4, 6).forEach(SimNode::stop);
      cluster.nodes.subList(4, 6).forEach(SimNode::restart);
      cluster.simulation.run(Duration.ofSeconds(5));

      assertThat(cluster.await(cluster.store(3).get("key"))).isPresent();
    }
  }
}
