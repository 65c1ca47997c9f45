package io.quorate.examples.stores;

import static org.assertj.core.api.Assertions.assertThat;

import io.quorate.consensus.cluster.Cluster;
import io.quorate.consensus.store.ConsistentStore;
import io.quorate.core.codec.Codec;
import io.quorate.replication.quorum.PlacementRegister;
import io.quorate.replication.quorum.QuorumOptions;
import io.quorate.replication.quorum.QuorumStore;
import java.util.List;
import org.junit.jupiter.api.Test;

/** A quorum store that keeps its placement in a Raft group of the application. */
class PlacementGroupTest {
  private static QuorumStore<String, String> open(Cluster cluster) {
    ConsistentStore<String, byte[]> placements =
        ConsistentStore.open(cluster.raft(), "placements", List.of(), Codec.STRING, Codec.BYTES);
    cluster.follow(placements.node());
    PlacementRegister register = PlacementRegister.on(placements.item("towns"));
    return QuorumStore.open(
        cluster, "towns", Codec.STRING, Codec.STRING, QuorumOptions.in("towns"), register);
  }

  @Test
  void a_node_reads_the_placement_while_it_joins_and_until_it_has_left() {
    try (var fleet = new Fleet<>(1, "a b c", PlacementGroupTest::open).ready()) {
      fleet.await(fleet.on("a").put("ada", "London"));

      fleet.await(fleet.add("d"));
      fleet.await(fleet.remove("a"));
      fleet.node("a").wipe();

      assertThat(fleet.await(fleet.on("d").get("ada")).value()).contains("London");
      assertThat(fleet.await(fleet.on("d").placement()).current().nodes())
          .containsExactlyInAnyOrderElementsOf(Fleet.ids("b", "c", "d"));
    }
  }
}
