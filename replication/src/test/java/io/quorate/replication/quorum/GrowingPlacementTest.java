package io.quorate.replication.quorum;

import static org.assertj.core.api.Assertions.assertThat;

import io.quorate.core.NodeId;
import io.quorate.partitioning.Member;
import io.quorate.partitioning.SlotOptions;
import io.quorate.partitioning.SlotTable;
import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Tests that the work of a node follows its own keys and not the size of the cluster. */
@Tag("slow")
class GrowingPlacementTest {
  private static Placement slots(int nodes) {
    return slots(nodes, SlotOptions.defaults());
  }

  private static Placement slots(int nodes, SlotOptions options) {
    return Placement.of(
        SlotTable.of(Member.all(QuorumCluster.ids(nodes), NodeId::value), options.withReplicas(3)));
  }

  private static void put(QuorumCluster cluster, int keys, String value) {
    for (int i = 0; i < keys; i++) {
      cluster.put(0, "key-" + i, value, Consistency.QUORUM);
    }
  }

  /** A node with 11 peers shares 55 sets of replicas with them, ten with each. */
  @Test
  void a_round_of_repair_asks_each_peer_once_however_little_it_shares() {
    QuorumOptions options = QuorumCluster.options().withRepairInterval(Duration.ofHours(1));
    try (QuorumCluster cluster = new QuorumCluster(1, 12, slots(12), options).ready()) {
      put(cluster, 200, "v");
      cluster.run(3_000);
      // The first round after a change also asks for the generations of the peers' directories.
      cluster.simulation.await(cluster.store(3).repair(), QuorumCluster.PATIENCE);
      cluster.run(3_000);
      int[] arrivals = {0};
      cluster.simulation.trace(line -> arrivals[0] += line.contains("NETWORK") ? 1 : 0);

      assertThat(cluster.simulation.await(cluster.store(3).repair(), QuorumCluster.PATIENCE))
          .isZero();

      assertThat(arrivals[0]).as("questions and answers").isEqualTo(2 * 11);
    }
  }

  @Test
  void repair_continues_after_a_change_of_the_placement() {
    QuorumOptions options =
        QuorumCluster.options().withLimits(new QuorumOptions.Limits(1_000, 1_000, 1));
    try (QuorumCluster cluster = QuorumCluster.changing(2, 7, slots(6), options).ready()) {
      put(cluster, 30, "old");
      cluster.change(0, PlacementChange.add(cluster.ids.get(6)));
      cluster.isolate(4);
      put(cluster, 30, "new");
      cluster.run(3_000);
      cluster.heal();

      cluster.run(10_000);

      // A difference that is left would count as an exchanged value.
      assertThat(cluster.simulation.await(cluster.store(4).repair(), QuorumCluster.PATIENCE))
          .isZero();
    }
  }

  @Test
  void a_dead_node_that_gains_no_keys_does_not_delay_a_joining_node() {
    try (QuorumCluster cluster =
        QuorumCluster.changing(3, 11, slots(10), QuorumCluster.options()).ready()) {
      put(cluster, 100, "v");
      cluster.nodes.get(7).kill();
      long startNanos = cluster.simulation.nowNanos();

      cluster.change(0, PlacementChange.add(cluster.ids.get(10)));

      assertThat(Duration.ofNanos(cluster.simulation.nowNanos() - startNanos))
          .isLessThan(Duration.ofSeconds(3));
      for (int i = 0; i < 100; i++) {
        assertThat(cluster.get(10, "key-" + i, Consistency.QUORUM).value()).contains("v");
      }
    }
  }

  @Test
  void nodes_whose_keys_stay_have_no_part_in_a_change() {
    Placement few = slots(30, SlotOptions.defaults().withSlots(64));
    QuorumOptions options = QuorumCluster.options().withRepairInterval(Duration.ofHours(1));
    try (QuorumCluster cluster = QuorumCluster.changing(4, 31, few, options).ready()) {
      put(cluster, 20, "v");
      cluster.run(3_000);
      Map<String, Integer> arrivals = new TreeMap<>();
      cluster.simulation.trace(line -> {
        String[] words = line.split(" ", 5);
        if (words[2].equals("NETWORK")) {
          arrivals.merge(words[3], 1, Integer::sum);
        }
      });

      cluster.change(0, PlacementChange.add(cluster.ids.get(30)));

      assertThat(arrivals)
          .as("messages to nodes that own one of the moving slots")
          .hasSizeLessThan(20);
      arrivals.remove("n31");
      assertThat(arrivals.values()).allMatch(count -> count <= 30);
    }
  }

  @Test
  void a_placement_is_sent_only_to_nodes_with_an_older_one() {
    try (QuorumCluster cluster =
        QuorumCluster.changing(6, 11, slots(10), QuorumCluster.options()).ready()) {
      cluster.register.deafen(cluster.ids.get(7));
      cluster.change(0, PlacementChange.add(cluster.ids.get(10)));

      cluster.simulation.runUntil(
          () -> cluster.status(7).placementEpoch() == 3, QuorumCluster.PATIENCE);

      cluster.register.heal();
      cluster.run(10_000);
      int reads = cluster.register.reads();
      cluster.run(60_000);
      assertThat(cluster.register.reads()).isEqualTo(reads);
    }
  }

  @Test
  void a_node_that_hears_late_of_a_change_that_gives_it_no_keys_continues_to_serve() {
    try (QuorumCluster cluster =
        QuorumCluster.changing(5, 11, slots(10), QuorumCluster.options()).ready()) {
      put(cluster, 100, "v");
      cluster.register.deafen(cluster.ids.get(7));
      cluster.change(0, PlacementChange.add(cluster.ids.get(10)));
      cluster.register.heal();

      cluster.simulation.runUntil(
          () -> {
            assertThat(cluster.status(7).caughtUp()).isTrue();
            return cluster.status(7).placementEpoch() == 3;
          },
          QuorumCluster.PATIENCE);
    }
  }

  @Test
  void two_dead_nodes_of_1000_leave_few_keys_without_a_quorum() {
    Placement placement = slots(1_000);
    Map<List<NodeId>, Integer> pairs = new HashMap<>();
    int keys = 20_000;
    for (int i = 0; i < keys; i++) {
      List<NodeId> replicas = placement.replicasOf(("key-" + i).getBytes());
      pairs.merge(List.of(replicas.get(0), replicas.get(1)), 1, Integer::sum);
      pairs.merge(List.of(replicas.get(0), replicas.get(2)), 1, Integer::sum);
      pairs.merge(List.of(replicas.get(1), replicas.get(2)), 1, Integer::sum);
    }
    int most = pairs.values().stream().mapToInt(Integer::intValue).max().orElseThrow();

    assertThat((double) most / keys).isLessThan(0.001);
  }
}
