package io.quorate.consensus.sharded;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.quorate.core.NodeId;
import io.quorate.core.codec.MalformedException;
import java.util.HexFormat;
import java.util.List;
import org.junit.jupiter.api.Test;

class ShardLayoutTest {
  private static final List<NodeId> NODES = List.of(NodeId.of("a"), NodeId.of("b"), NodeId.of("c"));
  private static final ShardLayout LAYOUT =
      ShardLayout.of(NODES, ShardOptions.forNodes(4).withReplicas(2).groupedBy('/'));

  @Test
  void golden_bytes() {
    byte[] bytes = LAYOUT.encode();

    // Version, number, forming, separator, replicas, length of the table.
    assertThat(HexFormat.of().formatHex(bytes))
        .isEqualTo("0101012f029101" + HexFormat.of().formatHex(LAYOUT.table().encode()));
    assertThat(ShardLayout.decode(bytes).encode()).isEqualTo(bytes);
  }

  @Test
  void each_shard_has_as_many_owners_as_replicas_and_the_nodes_lead_equally_many() {
    int[] led = new int[NODES.size()];
    for (int shard = 0; shard < LAYOUT.shards(); shard++) {
      assertThat(LAYOUT.owners(shard)).hasSize(2).doesNotHaveDuplicates();
      led[NODES.indexOf(LAYOUT.owners(shard).get(0))]++;
    }
    assertThat(led).containsExactlyInAnyOrder(5, 5, 6);
  }

  @Test
  void a_store_that_grows_from_one_node_gets_its_replicas() {
    ShardLayout one = ShardLayout.of(NODES.subList(0, 1), ShardOptions.forNodes(3));
    assertThat(one.owners(0)).hasSize(1);

    ShardLayout three = one.with(NODES.get(1)).with(NODES.get(2));
    assertThat(three.owners(0)).hasSize(3);
    assertThat(three.isAfter(one)).isTrue();
    assertThat(three.with(NODES.get(0))).isSameAs(three);
    assertThat(three.without(NODES.get(0)).owners(0)).hasSize(2);
    assertThatThrownBy(() -> one.without(NODES.get(0))).hasMessage("node a is the last member");
  }

  @Test
  void keys_with_the_same_text_before_the_separator_share_a_shard() {
    int shard = LAYOUT.shardOf("ada/balance".getBytes());

    assertThat(LAYOUT.shardOf("ada/".getBytes())).isEqualTo(shard);
    assertThat(LAYOUT.shardOf("ada/limit/2".getBytes())).isEqualTo(shard);
    assertThat(LAYOUT.hasGroup("ada/".getBytes())).isTrue();
    assertThat(LAYOUT.hasGroup("ada".getBytes())).isFalse();
  }

  @Test
  void a_layout_of_another_version_is_refused() {
    byte[] bytes = LAYOUT.encode();
    bytes[0] = 2;

    assertThatThrownBy(() -> ShardLayout.decode(bytes))
        .isInstanceOf(MalformedException.class)
        .hasMessageContaining("layout of shards of version 2, 1 expected");
  }

  @Test
  void options_out_of_range_are_refused_by_name() {
    assertThatThrownBy(() -> ShardOptions.forNodes(3).withReplicas(8))
        .hasMessage("replicas must be 1 to 7, was 8");
    assertThatThrownBy(() -> ShardOptions.forNodes(0)).hasMessage("nodes must be 1 to 1024, was 0");
    assertThatThrownBy(() -> ShardOptions.forNodes(3).groupedBy('é'))
        .hasMessage("separator must be an ASCII character, was é");
  }

  @Test
  void removed_nodes_are_remembered_until_they_are_added_again() {
    NodeId a = NodeId.of("a");
    NodeId b = NodeId.of("b");
    ShardLayout layout =
        ShardLayout.of(List.of(a, b, NodeId.of("c")), ShardOptions.forNodes(1))
            .without(b)
            .without(a);

    assertThat(layout.encode()).endsWith(2, 1, 'b', 1, 'a');
    assertThat(ShardLayout.decode(layout.encode()).removed()).containsExactly(b, a);
    assertThat(layout.with(b).removed()).containsExactly(a);
  }
}
