package io.quorate.life;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.quorate.consensus.raft.RaftOptions;
import io.quorate.consensus.sharded.ShardOptions;
import io.quorate.core.codec.Codec;
import io.quorate.replication.eventual.EventualStore;
import io.quorate.replication.quorum.Consistency;
import io.quorate.replication.quorum.QuorumStore;
import io.quorate.replication.quorum.ReadOptions;
import io.quorate.replication.quorum.WriteOptions;
import java.time.Duration;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

class TestClusterTest {
  private static final Duration TIMEOUT = Duration.ofMinutes(1);

  @Test
  void one_node_has_every_kind_of_store() {
    useEveryStore(1);
  }

  @Test
  @Tag("slow")
  void three_nodes_share_every_kind_of_store() {
    useEveryStore(3);
  }

  private static void useEveryStore(int size) {
    RaftOptions raft = RaftOptions.defaults().withOperationTimeout(TIMEOUT);
    ReadOptions read = ReadOptions.at(Consistency.QUORUM).withTimeout(TIMEOUT);
    try (TestCluster cluster = TestCluster.start(size, options -> options.withRaft(raft))) {
      var strong = cluster.open(node -> node.store("a", Codec.STRING, Codec.LONG));
      var sharded =
          cluster.open(
              node -> node.sharded("b", Codec.STRING, Codec.LONG, ShardOptions.forNodes(size)));
      var quorum = cluster.open(node -> QuorumStore.open(node, "c", Codec.STRING, Codec.LONG));
      var eventual = cluster.open(node -> EventualStore.open(node, "d", Codec.STRING, Codec.LONG));
      strong.get(0).put("key", 1L).join();
      sharded.get(0).put("key", 2L).join();
      quorum.get(0).put("key", 3L, patient(Consistency.QUORUM)).join();
      eventual.get(0).put("key", 4L, patient(Consistency.ONE)).join();

      assertThat(strong.get(size - 1).get("key").join().orElseThrow().value()).isEqualTo(1);
      assertThat(sharded.get(size - 1).get("key").join().orElseThrow().value()).isEqualTo(2);
      assertThat(quorum.get(size - 1).get("key", read).join().value()).contains(3L);
      assertThat(eventual.get(0).get("key").join().value()).contains(4L);
      assertThat(cluster.node(0).environment().storage().locate("cluster-id")).isEmpty();
    }
  }

  private static WriteOptions patient(Consistency level) {
    return WriteOptions.at(level).withTimeout(TIMEOUT);
  }

  @Test
  void a_wrong_size_is_named() {
    assertThatThrownBy(() -> TestCluster.start(0)).hasMessage("size must be 1 to 32, was 0");
  }
}
