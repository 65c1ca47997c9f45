package io.quorate.consensus.cluster;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.quorate.core.NodeId;
import io.quorate.core.RefusedException;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/** A cluster that begins with the single node a, and grows to three. */
class GrowthFromOneNodeTest {
  private static final Duration MINUTE = Duration.ofMinutes(1);

  private final Nodes nodes = new Nodes(1, "a");

  @BeforeEach
  void start() {
    nodes.run("a");
    nodes.await(nodes.prices("a").put("mug", 250L));
  }

  @AfterEach
  void close() {
    nodes.close();
  }

  private void grow() {
    nodes.node("a").kill();
    nodes.peers = List.of("p", "q");
    nodes.run("a");
    nodes.add("a", "p", "q");
    nodes.pass(5);
    assertThat(nodes.voters("a")).containsExactly("a", "p", "q");
  }

  private void stopInOrder(String name) {
    nodes.node(name).closeGradually();
    nodes.node(name).stop();
    nodes.pass(40);
  }

  @Test
  void growth_is_refused_until_the_initial_member_names_its_peers() {
    nodes.start("p");
    List<NodeId> both = List.of(NodeId.of("a"), NodeId.of("p"));

    for (CompletableFuture<Void> change :
        List.of(
            nodes.on("a").nodes().add(NodeId.of("p"), MINUTE),
            nodes.on("a").nodes().set(both, MINUTE))) {
      assertThatThrownBy(() -> nodes.await(change))
          .hasCauseInstanceOf(RefusedException.class)
          .hasMessageContaining("Restart a with the addresses of the new nodes in withPeers");
    }
    assertThat(nodes.await(nodes.on("a").nodes().current())).containsExactly(NodeId.of("a"));
  }

  @Test
  void the_initial_member_waits_on_a_new_disk_while_the_others_are_unreachable() {
    grow();
    nodes.node("a").kill();
    nodes.node("a").wipe();
    nodes.simulation.network().isolate(NodeId.of("a"));
    nodes.start("a");
    nodes.pass(1);
    CompletableFuture<Void> ready = nodes.on("a").ready();
    nodes.pass(30);
    assertThat(ready).isNotDone();

    nodes.simulation.network().heal();
    nodes.await(ready);

    assertThat(nodes.price("a", "mug")).isEqualTo(250);
  }

  @Test
  void two_orderly_stops_leave_no_single_voter_and_the_refusal_names_remove() {
    grow();
    stopInOrder("q");
    stopInOrder("p");

    assertThat(nodes.voters("a")).hasSize(3);
    assertThatThrownBy(() -> nodes.await(nodes.prices("a").put("mug", 1L)))
        .hasCauseInstanceOf(RefusedException.class)
        .hasMessageContaining("remove nodes before they stop");
  }

  @Test
  void removed_nodes_leave_a_single_node_that_serves() {
    grow();
    for (String name : List.of("q", "p")) {
      nodes.await(nodes.on("a").nodes().remove(NodeId.of(name), MINUTE));
      stopInOrder(name);
    }

    assertThat(nodes.succeeds(nodes.prices("a").put("mug", 1L))).isTrue();
  }
}
