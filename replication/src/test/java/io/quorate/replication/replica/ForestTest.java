package io.quorate.replication.replica;

import static org.assertj.core.api.Assertions.assertThat;

import io.quorate.core.NodeId;
import io.quorate.core.codec.Codec;
import io.quorate.partitioning.Member;
import io.quorate.partitioning.SlotOptions;
import io.quorate.partitioning.SlotTable;
import io.quorate.replication.Tag;
import io.quorate.replication.local.store.Key;
import io.quorate.replication.quorum.Placement;
import io.quorate.replication.quorum.core.PlacementTopology;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;

/** Tests the trees that a replica keeps for its comparisons with others. */
class ForestTest {
  private static final int KEYS = 300;

  private static Topology topology(int nodes) {
    List<NodeId> ids = IntStream.range(0, nodes).mapToObj(i -> NodeId.of("n" + i)).toList();
    return PlacementTopology.of(
        Placement.of(
            SlotTable.of(Member.all(ids, NodeId::value), SlotOptions.defaults().withReplicas(3))));
  }

  private static Forest forest(Topology topology) {
    NodeId self = NodeId.of("n0");
    Forest forest = new Forest(topology, self);
    int shared = 0;
    for (long i = 0; shared < KEYS; i++) {
      Key key = new Key(Codec.LONG.encode(i));
      if (forest.shares(key)) {
        shared++;
        forest.put(key, Tag.NONE, new Tag(i + 1, self, 1));
      }
    }
    return forest;
  }

  private static long usedBytes() {
    for (int i = 0; i < 3; i++) {
      System.gc();
    }
    return Runtime.getRuntime().totalMemory() - Runtime.getRuntime().freeMemory();
  }

  @org.junit.jupiter.api.Tag("slow")
  @Test
  void repair_memory_follows_the_keys_not_the_number_of_replica_sets() {
    for (int nodes : new int[] {3, 10, 100}) {
      Topology topology = topology(nodes);
      List<Forest> forests = new ArrayList<>(List.of(forest(topology)));
      long before = usedBytes();
      while (forests.size() <= 50) {
        forests.add(forest(topology));
      }

      long bytesEach = (usedBytes() - before) / 50;

      assertThat(bytesEach).as("%s nodes", nodes).isLessThan(500_000);
      assertThat(forests).hasSize(51);
    }
  }

  @Test
  void a_question_about_a_set_that_shares_no_keys_leaves_nothing_behind() {
    Forest forest = forest(topology(10));
    int sets = forest.sets().size();

    assertThat(forest.treeOf(List.of(NodeId.of("n0"), NodeId.of("x"))).root()).isZero();

    assertThat(forest.sets()).hasSize(sets);
  }
}
