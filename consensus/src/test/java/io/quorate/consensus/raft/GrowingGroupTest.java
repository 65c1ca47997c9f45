package io.quorate.consensus.raft;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.quorate.core.NodeId;
import io.quorate.core.OperationException;
import io.quorate.core.RefusedException;
import io.quorate.core.sim.SimNode;
import io.quorate.core.sim.Simulation;
import java.time.Duration;
import java.util.List;
import java.util.SortedSet;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import org.junit.jupiter.api.Test;

/** Members are added, removed and replaced, by one call on any node. */
class GrowingGroupTest {
  private static final Duration TIMEOUT = Duration.ofSeconds(20);
  private static final RaftOptions OPTIONS = RaftOptions.defaults().withSnapshotLogBytes(500);

  @Test
  void a_group_grows_from_one_to_five_and_shrinks_whoever_is_asked() {
    try (CounterCluster cluster = new CounterCluster(Simulation.seeded(3), 1, OPTIONS)) {
      for (int i = 0; i < 40; i++) {
        cluster.add(0, 1);
      }
      for (int i = 1; i < 5; i++) {
        cluster.add(NodeId.of("n" + i), List.of(), OPTIONS);
        // Called on the newest member, which may not lead.
        await(cluster, cluster.counter(i - 1).addMember(NodeId.of("n" + i), TIMEOUT));
        assertThat(cluster.add(i, 1)).isEqualTo(40 + i);
      }
      assertThat(voters(cluster, 0)).hasSize(5);

      NodeId leader = cluster.awaitLeader().id();
      int asked = leader.equals(NodeId.of("n4")) ? 3 : 4;
      await(cluster, cluster.counter(asked).removeMember(leader, TIMEOUT));
      assertThat(voters(cluster, asked)).hasSize(4).doesNotContain(leader);
      // The member has already been removed.
      await(cluster, cluster.counter(asked).removeMember(leader, TIMEOUT));
      assertThat(cluster.add(asked, 1)).isEqualTo(45);
    }
  }

  @Test
  void a_lost_node_is_replaced_by_a_new_one_in_one_change() {
    try (CounterCluster cluster = new CounterCluster(Simulation.seeded(4), 3, OPTIONS)) {
      cluster.add(0, 1);
      NodeId lost = NodeId.of("n2");
      cluster.nodes.get(2).crash();
      cluster.add(NodeId.of("n3"), List.of(), OPTIONS);

      await(cluster, cluster.counter(1).replaceMember(lost, NodeId.of("n3"), TIMEOUT));

      assertThat(voters(cluster, 0))
          .containsExactly(NodeId.of("n0"), NodeId.of("n1"), NodeId.of("n3"));
      assertThat(cluster.add(3, 1)).isEqualTo(2);

      cluster.nodes.get(2).restart();
      CompletableFuture<Long> refused = cluster.counter(2).submit(1L);
      cluster.simulation.runUntil(refused::isDone, TIMEOUT);
      assertThat(refused)
          .isCompletedExceptionally()
          .failsWithin(Duration.ZERO)
          .withThrowableThat()
          .withMessageContaining("n2 is no longer a member of group");
    }
  }

  @Test
  void changes_go_on_while_leaders_change() {
    try (CounterCluster cluster = new CounterCluster(Simulation.seeded(5), 3, OPTIONS)) {
      cluster.add(0, 1);
      cluster.add(NodeId.of("n3"), List.of(), OPTIONS);
      CompletableFuture<Void> added =
          cluster.counter(0).addMember(NodeId.of("n3"), Duration.ofSeconds(60));
      for (int i = 0; i < 5 && !added.isDone(); i++) {
        cluster.leader().ifPresent(leader -> leader.service().counter().resign());
        cluster.simulation.run(Duration.ofMillis(40));
      }

      await(cluster, added);
      assertThat(voters(cluster, 1)).hasSize(4);
    }
  }

  @Test
  void one_that_does_not_run_is_named_and_gets_no_vote() {
    try (CounterCluster cluster = new CounterCluster(Simulation.seeded(6), 3, OPTIONS)) {
      cluster.add(0, 1);
      CompletableFuture<Void> added =
          cluster.counter(1).addMember(NodeId.of("n7"), Duration.ofSeconds(2));
      cluster.simulation.runUntil(added::isDone, TIMEOUT);

      Throwable failure = added.handle((done, error) -> error).join();
      Throwable cause = failure instanceof CompletionException ? failure.getCause() : failure;
      assertThat(cause)
          .isInstanceOf(OperationException.class)
          .hasMessageContaining("[n7] have not caught up");
      assertThat(voters(cluster, 0)).hasSize(3);
    }
  }

  @Test
  void a_learner_that_has_died_gets_no_vote() {
    try (CounterCluster cluster = new CounterCluster(Simulation.seeded(7), 3, OPTIONS)) {
      NodeId learner = NodeId.of("n3");
      cluster.add(0, 1);
      cluster.add(learner, List.of(), OPTIONS);
      await(cluster, cluster.counter(0).setMembers(voters(cluster, 0), List.of(learner), TIMEOUT));
      cluster.simulation.run(Duration.ofSeconds(5));
      cluster.nodes.get(3).crash();
      cluster.simulation.run(Duration.ofSeconds(5));

      assertThatThrownBy(() -> await(cluster, cluster.counter(0).addMember(learner, TIMEOUT)))
          .hasStackTraceContaining("[n3] have not caught up");
      assertThat(voters(cluster, 0)).hasSize(3);
    }
  }

  @Test
  void a_voter_is_not_removed_while_the_others_would_have_no_majority() {
    try (CounterCluster cluster = new CounterCluster(Simulation.seeded(8), 3, OPTIONS)) {
      cluster.add(0, 1);
      cluster.nodes.get(1).crash();
      cluster.simulation.run(Duration.ofSeconds(30));

      assertThatThrownBy(
              () -> await(cluster, cluster.counter(0).removeMember(NodeId.of("n2"), TIMEOUT)))
          .hasRootCauseInstanceOf(RefusedException.class)
          .hasStackTraceContaining("[n0, n1] would have no majority while [n1] do not answer");
      assertThat(cluster.add(0, 1)).isEqualTo(2);

      await(cluster, cluster.counter(0).removeMember(NodeId.of("n1"), TIMEOUT));
      await(cluster, cluster.counter(0).removeMember(NodeId.of("n2"), TIMEOUT));
      assertThat(cluster.add(0, 1)).isEqualTo(3);
    }
  }

  @Test
  void a_voter_is_not_removed_while_the_majority_needs_one_with_a_new_disk_that_lags() {
    try (CounterCluster cluster = new CounterCluster(Simulation.seeded(8), 3, OPTIONS)) {
      for (int i = 0; i < 40; i++) {
        cluster.add(0, 1);
      }
      int leader = cluster.nodes.indexOf(cluster.awaitLeader());
      int emptied = (leader + 1) % 3;
      SimNode<?> node = cluster.nodes.get(emptied);
      node.crash();
      node.wipe();
      cluster.simulation.run(Duration.ofSeconds(1));
      node.restart();
      await(cluster, cluster.counter(emptied).ready());
      cluster.simulation.runUntil(
          () -> cluster.counter(emptied).status().leader().isPresent(), TIMEOUT);
      // The leader gets the first answer, but cannot send the data yet.
      cluster
          .simulation
          .network()
          .clog(cluster.nodes.get(leader).id(), node.id(), Duration.ofSeconds(2));
      cluster.simulation.run(Duration.ofMillis(100));

      NodeId leaving = cluster.nodes.get((leader + 2) % 3).id();
      await(cluster, cluster.counter(leader).removeMember(leaving, TIMEOUT));

      assertThat(cluster.add(emptied, 1)).isEqualTo(41);
    }
  }

  @Test
  void a_removal_right_after_the_loss_of_another_disk_waits_for_that_voter() {
    try (CounterCluster cluster = new CounterCluster(Simulation.seeded(8), 3, OPTIONS)) {
      cluster.add(0, 1);
      int leader = cluster.nodes.indexOf(cluster.awaitLeader());
      SimNode<?> emptied = cluster.nodes.get((leader + 1) % 3);
      NodeId leaving = cluster.nodes.get((leader + 2) % 3).id();
      emptied.crash();
      emptied.wipe();
      cluster.simulation.run(Duration.ofMillis(100));

      CompletableFuture<Void> removed = cluster.counter(leader).removeMember(leaving, TIMEOUT);
      cluster.simulation.run(Duration.ofSeconds(1));
      emptied.restart();
      await(cluster, removed);

      assertThat(voters(cluster, leader)).hasSize(2);
      assertThat(cluster.add(leader, 1)).isEqualTo(2);
    }
  }

  @Test
  void a_removal_is_refused_if_the_remaining_voters_have_no_majority() {
    try (CounterCluster cluster = new CounterCluster(Simulation.seeded(8), 3, OPTIONS)) {
      cluster.add(0, 1);
      int leader = cluster.nodes.indexOf(cluster.awaitLeader());
      cluster.nodes.get((leader + 1) % 3).crash();
      cluster.simulation.run(Duration.ofSeconds(10));
      NodeId leaving = cluster.nodes.get((leader + 2) % 3).id();

      RaftNode<?, ?, ?> node = cluster.counter(leader);
      assertThatThrownBy(() -> await(cluster, node.removeMember(leaving, Duration.ofSeconds(5))))
          .hasRootCauseInstanceOf(RefusedException.class)
          .hasStackTraceContaining("would have no majority");
      assertThat(cluster.add(leader, 1)).isEqualTo(2);
    }
  }

  @Test
  void a_transfer_that_is_refused_names_the_reason() {
    try (CounterCluster cluster = new CounterCluster(Simulation.seeded(8), 3, OPTIONS)) {
      cluster.add(0, 1);
      int leader = cluster.nodes.indexOf(cluster.awaitLeader());
      RaftNode<?, ?, ?> follower = cluster.counter((leader + 1) % 3);
      SimNode<?> dead = cluster.nodes.get((leader + 2) % 3);
      NodeId stranger = NodeId.of("n9");
      dead.crash();

      assertThatThrownBy(() -> await(cluster, follower.resign()))
          .hasStackTraceContaining("this node does not lead");
      assertThatThrownBy(() -> await(cluster, cluster.counter(leader).transferLeadership(stranger)))
          .hasStackTraceContaining("n9 is not one of the other voters");
      assertThatThrownBy(
              () -> await(cluster, cluster.counter(leader).transferLeadership(dead.id())))
          .hasStackTraceContaining(dead.id() + " did not take over in time");
    }
  }

  @Test
  void followers_and_learners_that_are_removed_while_they_run_report_it() {
    try (CounterCluster cluster = new CounterCluster(Simulation.seeded(10), 3, OPTIONS)) {
      NodeId learner = NodeId.of("n3");
      cluster.add(0, 1);
      cluster.add(learner, List.of(), OPTIONS);
      await(cluster, cluster.counter(0).setMembers(voters(cluster, 0), List.of(learner), TIMEOUT));
      assertThat(cluster.add(3, 1)).isEqualTo(2);
      int leader = cluster.nodes.indexOf(cluster.awaitLeader());

      for (int removed : List.of(3, (leader + 1) % 3)) {
        NodeId id = cluster.nodes.get(removed).id();
        await(cluster, cluster.counter(leader).removeMember(id, TIMEOUT));
        cluster.simulation.run(Duration.ofSeconds(10));

        assertThatThrownBy(() -> await(cluster, cluster.counter(removed).submit(1L)))
            .hasStackTraceContaining(id + " is no longer a member of group");
      }

      // The reason remains while the voters do not answer.
      cluster.simulation.network().isolate(learner);
      assertThatThrownBy(() -> await(cluster, cluster.counter(3).submit(1L)))
          .hasStackTraceContaining("n3 is no longer a member of group");
    }
  }

  @Test
  void removed_founders_with_new_disks_form_no_second_group_while_a_member_answers() {
    try (CounterCluster cluster = new CounterCluster(Simulation.seeded(11), 3, OPTIONS)) {
      cluster.add(0, 1);
      await(cluster, cluster.counter(0).setMembers(List.of(NodeId.of("n0")), List.of(), TIMEOUT));
      for (int i = 1; i < 3; i++) {
        cluster.nodes.get(i).stop();
        cluster.nodes.get(i).wipe();
      }
      cluster.nodes.forEach(SimNode::restart);
      cluster.simulation.run(Duration.ofSeconds(10));

      assertThatThrownBy(() -> await(cluster, cluster.counter(1).submit(1L)))
          .hasRootCauseInstanceOf(RefusedException.class);
      assertThat(cluster.add(0, 1)).isEqualTo(2);

      await(cluster, cluster.counter(0).addMember(NodeId.of("n1"), TIMEOUT));
      assertThat(cluster.add(1, 1)).isEqualTo(3);
    }
  }

  @Test
  void a_survivor_told_to_go_on_alone_says_when_it_does() {
    try (CounterCluster cluster = new CounterCluster(Simulation.seeded(9), 3, OPTIONS)) {
      cluster.add(0, 5);
      cluster.simulation.run(Duration.ofSeconds(1));
      cluster.nodes.get(1).wipe();
      cluster.nodes.get(2).wipe();

      await(
          cluster,
          cluster.counter(0).unsafeForceMembers(Configuration.of(List.of(NodeId.of("n0")))));

      assertThat(cluster.add(0, 1)).isEqualTo(6);
    }
  }

  private static void await(CounterCluster cluster, CompletableFuture<?> future) {
    cluster.simulation.await(future, Duration.ofSeconds(90));
  }

  private static SortedSet<NodeId> voters(CounterCluster cluster, int node) {
    cluster.simulation.run(Duration.ofSeconds(1));
    return cluster.counter(node).status().configuration().voters();
  }
}
