package io.quorate.consensus.raft;

import static org.assertj.core.api.Assertions.assertThat;

import io.quorate.core.Environment;
import io.quorate.core.NodeId;
import io.quorate.core.RefusedException;
import io.quorate.core.codec.Codec;
import io.quorate.core.sim.NetworkOptions;
import io.quorate.core.sim.SimCluster;
import io.quorate.core.sim.SimNode;
import io.quorate.core.sim.Simulation;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;

/** Operations that time out explain why there is no leader, as far as this node can tell. */
class NoLeaderTest {
  private static final List<NodeId> IDS = List.of(NodeId.of("a"), NodeId.of("b"), NodeId.of("c"));
  private static final Duration LIMIT = Duration.ofSeconds(30);

  private final Simulation simulation = Simulation.seeded(2);

  @AfterEach
  void close() {
    simulation.close();
  }

  /** Starts a node that knows the addresses of {@code known}. */
  private RaftNode<Long, Long, Counter> start(
      String name, List<NodeId> known, List<NodeId> voters) {
    SimNode<RaftNode<Long, Long, Counter>> node =
        simulation.node(NodeId.of(name), environment -> open(environment, known, voters));
    return node.service();
  }

  private static RaftNode<Long, Long, Counter> open(
      Environment environment, List<NodeId> known, List<NodeId> voters) {
    SimCluster.connect(environment, known);
    return Raft.open(environment)
        .group("counter")
        .members(voters)
        .open(new Counter(), Codec.LONG, Codec.LONG);
  }

  private String whyNot(RaftNode<Long, Long, Counter> node) {
    CompletableFuture<Long> vain = node.submit(1L);
    simulation.runUntil(vain::isDone, LIMIT);
    Throwable failure = vain.handle((value, error) -> error).join();
    Throwable cause = failure instanceof CompletionException ? failure.getCause() : failure;
    assertThat(cause).isInstanceOf(RefusedException.class);
    return cause.getMessage();
  }

  @Test
  void one_that_nobody_has_added_yet_waits_for_that() {
    RaftNode<Long, Long, Counter> newcomer = start("d", IDS, List.of());

    assertThat(whyNot(newcomer)).contains("d waits to be added to group counter");
  }

  @Test
  void a_group_without_members_first_advises_to_start_the_initial_members() {
    assertThat(whyNot(start("a", IDS, List.of())))
        .containsSubsequence("start all initial members", "NodeList.add", "Cluster.follow");
  }

  @Test
  void one_that_lists_others_alone_is_no_member() {
    RaftNode<Long, Long, Counter> stranger = start("d", IDS, IDS);

    assertThat(whyNot(stranger))
        .contains("d is not a member of group counter")
        .contains("[a, b, c]");
  }

  @Test
  void nodes_whose_addresses_are_not_known_here_cannot_be_reached() {
    RaftNode<Long, Long, Counter> lonely = start("a", List.of(), IDS);

    assertThat(whyNot(lonely)).contains("no leader; cannot reach [b, c]");
  }

  @Test
  void nodes_that_do_not_know_this_ones_address_are_named() {
    // The others run and are reached, but look for this node in the wrong place.
    for (String other : List.of("b", "c")) {
      simulation.node(
          NodeId.of(other),
          environment -> {
            RaftNode<Long, Long, Counter> node = open(environment, List.of(), IDS);
            environment
                .transport()
                .setPeer(NodeId.of("a"), SimNode.addressOf(NodeId.of("nowhere")));
            return node;
          });
    }
    RaftNode<Long, Long, Counter> unheard = start("a", IDS, IDS);

    assertThat(whyNot(unheard)).contains("no messages from [b, c]").contains("the address of a");
  }

  @Test
  void nodes_that_have_fallen_silent_are_named() {
    List<SimNode<RaftNode<Long, Long, Counter>>> nodes =
        IDS.stream()
            .map(id -> simulation.node(id, environment -> open(environment, IDS, IDS)))
            .toList();
    simulation.await(nodes.get(0).service().submit(1L), LIMIT);
    nodes.get(1).crash();
    nodes.get(2).crash();
    simulation.run(Duration.ofSeconds(5));

    assertThat(whyNot(nodes.get(0).service())).contains("[b, c]");
  }

  @Test
  void a_majority_that_has_lost_its_directories_is_named() {
    List<RaftNode<Long, Long, Counter>> nodes =
        IDS.stream().map(id -> start(id.value(), IDS, IDS)).toList();
    simulation.await(nodes.get(0).submit(1L), LIMIT);
    simulation.run(Duration.ofSeconds(2));
    List<SimNode<?>> lost = List.of(simulation.node(IDS.get(1)), simulation.node(IDS.get(2)));
    lost.forEach(SimNode::crash);
    lost.forEach(SimNode::wipe);
    lost.forEach(SimNode::restart);
    simulation.run(Duration.ofSeconds(5));

    assertThat(whyNot(nodes.get(0))).contains("[b, c] have new directories", "unsafeForceMembers");
  }

  @Test
  void a_network_that_is_too_slow_for_the_election_timeout_is_named() {
    simulation
        .network()
        .options(NetworkOptions.lan().withLatency(Duration.ofMillis(400), Duration.ofMillis(50)));
    List<RaftNode<Long, Long, Counter>> nodes =
        IDS.stream().map(id -> start(id.value(), IDS, IDS)).toList();
    simulation.run(Duration.ofSeconds(10));

    assertThat(whyNot(nodes.get(0))).contains("election time-out is too short");
  }

  @Test
  void a_leader_that_this_node_alone_cannot_reach_is_named() {
    List<RaftNode<Long, Long, Counter>> nodes =
        IDS.stream().map(id -> start(id.value(), IDS, IDS)).toList();
    simulation.await(nodes.get(0).submit(1L), LIMIT);
    NodeId leader = nodes.get(0).status().leader().orElseThrow();
    int other = IDS.indexOf(leader) == 0 ? 1 : 0;
    simulation.network().block(leader, IDS.get(other));
    // The call ends before the leadership moves to the third node.
    simulation.run(Duration.ofSeconds(1));

    assertThat(whyNot(nodes.get(other))).contains("[" + leader + "]");
  }
}
