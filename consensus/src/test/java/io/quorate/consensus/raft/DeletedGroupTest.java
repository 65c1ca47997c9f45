package io.quorate.consensus.raft;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.quorate.core.NodeId;
import io.quorate.core.codec.Codec;
import io.quorate.core.sim.SimNode;
import io.quorate.core.sim.Simulation;
import java.time.Duration;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Tests the deletion of a group's data. */
class DeletedGroupTest {
  private static final Duration LIMIT = CounterCluster.LIMIT;

  @Test
  void a_group_that_is_deleted_on_all_nodes_begins_again_without_data() {
    try (CounterCluster cluster = cluster(1)) {
      cluster.add(0, 5);
      for (int i = 0; i < 3; i++) {
        cluster.simulation.await(cluster.counter(i).ready(), LIMIT);
        cluster.counter(i).close();
      }
      for (int i = 0; i < 3; i++) {
        delete(cluster, i);
      }

      RaftNode<Long, Long, Counter> first = open(cluster, 0);
      open(cluster, 1);
      open(cluster, 2);
      assertThat(cluster.simulation.await(first.submit(1L), LIMIT)).isEqualTo(1);
    }
  }

  @Test
  void deleting_a_group_called_log_keeps_the_log_of_other_groups() {
    try (CounterCluster cluster = cluster(1)) {
      cluster.add(0, 5);
      for (SimNode<?> node : cluster.nodes) {
        Raft raft = Raft.open(node.environment());
        RaftNode<Long, Long, Counter> alone =
            raft.group("log").members(node.id()).open(new Counter(), Codec.LONG, Codec.LONG);
        cluster.simulation.await(alone.submit(1L), LIMIT);
        cluster.simulation.await(alone.snapshot(), LIMIT);
        assertThat(cluster.simulation.await(raft.stored(), LIMIT)).contains("log");
        alone.close();
        cluster.simulation.await(raft.delete("log"), LIMIT);
        assertThat(cluster.simulation.await(raft.stored(), LIMIT)).doesNotContain("log");
      }
      cluster.nodes.forEach(SimNode::stop);
      cluster.nodes.forEach(SimNode::restart);

      assertThat(cluster.simulation.await(cluster.counter(0).submit(1L), LIMIT)).isEqualTo(6);
    }
  }

  @Test
  void a_group_is_deleted_although_the_disk_has_no_free_byte() {
    try (CounterCluster cluster = cluster(1)) {
      cluster.add(0, 5);
      cluster.simulation.await(cluster.counter(0).snapshot(), LIMIT);
      cluster.counter(0).close();
      cluster.simulation.run(Duration.ofSeconds(1));
      cluster.nodes.get(0).disk().freeBytes(0);

      delete(cluster, 0);

      assertThat(cluster.nodes.get(0).disk().paths()).noneMatch(path -> path.contains("snapshot"));
    }
  }

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void a_deleted_replica_that_is_created_again_has_no_vote_until_it_has_caught_up(
      boolean snapshot) {
    try (CounterCluster cluster = cluster(2)) {
      cluster.add(0, 1);
      cluster.simulation.run(Duration.ofSeconds(1));
      // The last command is on n0 and n1 alone.
      cluster.nodes.get(2).stop();
      cluster.add(0, 1);
      if (snapshot) {
        cluster.simulation.await(cluster.counter(0).snapshot(), LIMIT);
      }
      cluster.nodes.get(1).stop();
      cluster.counter(0).close();
      delete(cluster, 0);

      cluster.nodes.get(2).restart();
      RaftNode<Long, Long, Counter> again = open(cluster, 0);
      cluster.simulation.run(Duration.ofSeconds(10));
      assertThat(again.status().leader()).as("a leader without the last command").isEmpty();
      assertThat(cluster.counter(2).status().leader()).isEmpty();

      cluster.nodes.get(1).restart();
      assertThat(cluster.simulation.await(again.submit(1L), LIMIT)).isEqualTo(3);
      // It counts again once it has caught up, and after a restart as well.
      cluster.simulation.run(Duration.ofSeconds(2));
      cluster.nodes.get(0).stop();
      cluster.nodes.get(0).restart();
      cluster.simulation.run(Duration.ofSeconds(2));
      cluster.nodes.get(1).stop();
      assertThat(cluster.add(0, 1)).isEqualTo(4);
    }
  }

  @Test
  void a_member_that_begins_empty_gets_the_data_of_a_group_that_rests() {
    try (CounterCluster cluster = cluster(4)) {
      cluster.add(0, 5);
      cluster.simulation.run(Duration.ofSeconds(2));
      int member = cluster.leader().orElseThrow() == cluster.nodes.get(0) ? 1 : 0;
      cluster.counter(member).close();
      delete(cluster, member);
      cluster.simulation.run(Duration.ofSeconds(3));
      assertThat(cluster.leader().orElseThrow().service().raft().restingGroups()).isOne();

      // Without members it does not know whom to ask.
      RaftNode<Long, Long, Counter> again = open(cluster, member, List.of());
      cluster.simulation.run(Duration.ofSeconds(15));

      assertThat(cluster.simulation.await(again.read(Counter::value, Read.LOCAL), LIMIT))
          .isEqualTo(5);
    }
  }

  @Test
  void a_group_that_is_open_is_not_deleted() {
    try (CounterCluster cluster = cluster(3)) {
      cluster.add(0, 5);

      assertThatThrownBy(() -> cluster.nodes.get(0).service().raft().delete("counter"))
          .isInstanceOf(IllegalStateException.class)
          .hasMessageContaining("group counter is open on node n0: close it first");

      assertThat(cluster.read(0, Read.LINEARIZABLE)).isEqualTo(5);
    }
  }

  private static CounterCluster cluster(long seed) {
    return new CounterCluster(Simulation.seeded(seed), 3, RaftOptions.defaults());
  }

  private static void delete(CounterCluster cluster, int node) {
    cluster.simulation.await(cluster.nodes.get(node).service().raft().delete("counter"), LIMIT);
  }

  private static RaftNode<Long, Long, Counter> open(CounterCluster cluster, int node) {
    return open(cluster, node, cluster.ids);
  }

  private static RaftNode<Long, Long, Counter> open(
      CounterCluster cluster, int node, List<NodeId> members) {
    return cluster
        .nodes
        .get(node)
        .service()
        .raft()
        .group("counter")
        .members(members)
        .open(new Counter(), Codec.LONG, Codec.LONG);
  }
}
