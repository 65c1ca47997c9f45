package io.quorate.consensus.cluster;

import static org.assertj.core.api.Assertions.assertThat;

import io.quorate.consensus.raft.RaftStatus;
import io.quorate.consensus.raft.client.ClientService;
import io.quorate.consensus.raft.client.NodeQueryClient;
import io.quorate.core.NodeId;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class PartialPartitionTest {
  private static final List<String> NAMES = List.of("a", "b", "c", "d");

  @ParameterizedTest
  @CsvSource({"true, true", "true, false", "false, true", "false, false"})
  void all_nodes_serve_although_one_cannot_reach_the_leader(boolean votes, boolean bothWays) {
    try (Nodes nodes = new Nodes(1, "a", "b", "c")) {
      nodes.run("a", "b", "c");
      nodes.add("a", "d");
      nodes.pass(10);
      NodeId leader = status(nodes).leader().orElseThrow();
      NodeId cutOff =
          NAMES.stream()
              .filter(name -> nodes.voters("a").contains(name) == votes)
              .map(NodeId::of)
              .filter(node -> !node.equals(leader))
              .findFirst()
              .orElseThrow();

      nodes.simulation.network().block(leader, cutOff);
      if (bothWays) {
        nodes.simulation.network().block(cutOff, leader);
      }
      nodes.pass(10);

      assertThat(NAMES).allMatch(name -> nodes.succeeds(nodes.prices(name).put("mug", 1L)));
      assertStableLeader(nodes);
    }
  }

  @Test
  void a_former_leader_declines_transfers_until_its_link_works_again() {
    try (Nodes nodes = new Nodes(1, "a", "b", "c")) {
      nodes.run("a", "b", "c");
      NodeId former = status(nodes).leader().orElseThrow();
      List<String> others =
          nodes.voters("a").stream().filter(name -> !name.equals(former.value())).toList();
      NodeQueryClient bridge = new NodeQueryClient(nodes.on(others.get(0)).environment());
      long group = ClientService.idOf("coordination");
      nodes.simulation.network().partition(List.of(former), List.of(NodeId.of(others.get(1))));
      nodes.pass(10);
      assertThat(status(nodes).leader()).contains(NodeId.of(others.get(0)));
      assertThat(nodes.await(bridge.canSucceed(group, former))).isFalse();

      nodes.simulation.network().heal();
      nodes.pass(10);
      // This question makes the former leader test its link.
      nodes.await(bridge.canSucceed(group, former));
      nodes.pass(1);

      assertThat(nodes.await(bridge.canSucceed(group, former))).isTrue();
    }
  }

  @Test
  void the_leadership_settles_if_no_node_reaches_all_others() {
    try (Nodes nodes = new Nodes(1, "a", "b", "c", "d", "e")) {
      nodes.run("a", "b", "c", "d", "e");
      nodes.simulation.network().majoritiesRing();
      nodes.pass(60);

      assertThat(NAMES).anyMatch(name -> nodes.succeeds(nodes.prices(name).put("mug", 1L)));
      assertStableLeader(nodes);
    }
  }

  private static void assertStableLeader(Nodes nodes) {
    long term = status(nodes).term();
    nodes.pass(60);
    assertThat(status(nodes).term()).isEqualTo(term);
  }

  private static RaftStatus status(Nodes nodes) {
    return nodes.on("a").coordination().node().status();
  }
}
