package io.quorate.consensus.cluster;

import static org.assertj.core.api.Assertions.assertThat;

import io.quorate.core.NodeId;
import io.quorate.core.rights.PeerAuthorizer;
import java.time.Duration;
import java.util.List;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/** The members of a cluster with TLS and without an access control file. */
class AgreedMembersTest {
  private static final NodeId D = NodeId.of("d");

  private final Nodes nodes = new Nodes(1, "a", "b", "c");

  @BeforeEach
  void start() {
    nodes.preparation =
        node ->
            node.shared(
                PeerAuthorizer.class, () -> new PeerAuthorizer(node.self(), node.clock(), true));
    nodes.run("a", "b", "c");
  }

  @AfterEach
  void close() {
    nodes.close();
  }

  private PeerAuthorizer rights(String name) {
    return PeerAuthorizer.of(nodes.on(name).environment());
  }

  @Test
  void a_removed_node_in_the_settings_regains_no_rights_during_an_election() {
    nodes.add("a", "d");
    nodes.node("d").kill();
    nodes.await(nodes.on("a").nodes().remove(D, Nodes.LONG));
    nodes.pass(15);
    String follower = nodes.follower();
    String leader = nodes.leader();
    rights(follower).configure(D);
    // The removed node can learn of its removal from no other node.
    for (String other : List.of("a", "b", "c")) {
      if (!other.equals(follower)) {
        nodes.simulation.network().block(D, NodeId.of(other));
      }
    }
    nodes.start("d");
    nodes.pass(1);
    assertThat(nodes.on("d").coordination().node().status().configuration().members()).contains(D);

    // Slow disks make the election last for several rounds of queries.
    List.of("a", "b", "c").forEach(name -> nodes.node(name).disk().stall(Duration.ofSeconds(3)));
    nodes.node(leader).kill();
    nodes.pass(2);

    assertThat(rights(follower).mayLackMembers()).isTrue();
    assertThat(rights(follower).isMember(D)).isFalse();
  }

  @Test
  void a_member_whose_known_members_have_left_learns_the_present_ones_through_its_settings() {
    nodes.node("c").kill();
    nodes.add("a", "d", "e", "f");
    for (String name : List.of("a", "b")) {
      nodes.await(nodes.on("d").nodes().remove(NodeId.of(name), Nodes.LONG));
      nodes.node(name).kill();
    }
    nodes.pass(15);
    NodeId leader = nodes.on("d").coordination().node().status().leader().orElseThrow();
    // The simulated transport checks no rights, so the test refuses the unknown leader.
    nodes.simulation.network().block(leader, NodeId.of("c"));
    nodes.start("c");
    nodes.pass(15);
    assertThat(rights("c").isMember(leader)).isFalse();

    rights("c").configure(leader.equals(D) ? NodeId.of("e") : D);
    nodes.pass(15);

    assertThat(rights("c").isMember(leader)).isTrue();
  }
}
