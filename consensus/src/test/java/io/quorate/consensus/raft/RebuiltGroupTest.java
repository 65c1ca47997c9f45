package io.quorate.consensus.raft;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.quorate.core.Environment;
import io.quorate.core.NodeId;
import io.quorate.core.codec.Codec;
import io.quorate.core.sim.SimNode;
import io.quorate.core.sim.Simulation;
import java.io.IOException;
import java.io.InputStream;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Groups that are created a second time, and clients of the first group. */
class RebuiltGroupTest {
  private static final Duration LIMIT = Duration.ofSeconds(30);
  private static final NodeId N0 = NodeId.of("n0");

  private final Simulation simulation = Simulation.seeded(3);

  @AfterEach
  void close() {
    simulation.close();
  }

  /** Returns the identity of the log of each command. */
  private static final class Tells implements StateMachine<Long, Long> {
    private Applied restored = new Applied(0, 0, 0);

    @Override
    public Long apply(Applied at, Long command) {
      return at.logId();
    }

    @Override
    public Frozen freeze() {
      return out -> {};
    }

    @Override
    public void restore(InputStream in) throws IOException {
      in.readAllBytes();
    }

    @Override
    public void restored(Applied at) {
      restored = at;
    }
  }

  private RaftClient<Long, Long> client(String id) {
    return simulation
        .node(
            NodeId.of(id),
            environment -> {
              environment.transport().setPeer(N0, SimNode.addressOf(N0));
              return RaftClient.open(environment, "counter", List.of(N0), Codec.LONG, Codec.LONG);
            })
        .service();
  }

  private <T> T await(CompletableFuture<T> future) {
    return simulation.await(future, LIMIT);
  }

  @Test
  void an_old_session_never_passes_for_the_new_session_of_another_client() {
    SimNode<RaftNode<Long, Long, Counter>> server =
        simulation.node(
            N0,
            environment ->
                Raft.open(environment)
                    .group("counter")
                    .members(N0)
                    .open(new Counter(), Codec.LONG, Codec.LONG));
    RaftClient<Long, Long> first = client("first");
    RaftClient<Long, Long> second = client("second");
    await(first.submit(1L));
    for (int i = 0; i < 5; i++) {
      await(second.submit(1L));
    }
    server.stop();
    server.wipe();
    server.restart();

    // The second client's new session gets the id of the first client's old session.
    List<Long> results = new ArrayList<>();
    for (int i = 0; i < 4; i++) {
      for (RaftClient<Long, Long> client : List.of(second, first, first)) {
        CompletableFuture<Long> sum = client.submit(1L);
        simulation.runUntil(sum::isDone, LIMIT);
        if (!sum.isCompletedExceptionally()) {
          results.add(sum.join());
        }
      }
    }

    // The first command of each client may fail, since its connection has broken.
    assertThat(results).hasSizeGreaterThanOrEqualTo(10).doesNotContainNull();
    assertThat(results).isSorted().doesNotHaveDuplicates();
  }

  @Test
  void a_group_that_is_founded_again_has_a_log_with_a_greater_identity() {
    SimNode<RaftNode<Long, Long, Tells>> server =
        simulation.node(
            N0,
            environment ->
                Raft.open(environment)
                    .group("log")
                    .members(N0)
                    .open(new Tells(), Codec.LONG, Codec.LONG));
    long first = await(server.service().submit(1L));
    assertThat(first).isPositive();
    await(server.service().snapshot());
    server.stop();
    server.restart();

    assertThat(await(server.service().submit(1L))).isEqualTo(first);
    assertThat(server.service().status().logId()).isEqualTo(first);
    Applied restored = await(server.service().read(machine -> machine.restored, Read.LINEARIZABLE));
    assertThat(restored.logId()).isEqualTo(first);
    assertThat(restored.index()).isPositive();

    server.stop();
    server.wipe();
    server.restart();
    assertThat(await(server.service().submit(1L))).isGreaterThan(first);
  }

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void a_node_with_the_snapshot_of_another_group_does_not_become_a_voter(boolean older) {
    try (Simulation apart = Simulation.seeded(1)) {
      Duration limit = Duration.ofMinutes(1);
      SimNode<RaftNode<Long, Long, Counter>> first = alone(apart, "a");
      apart.run(limit);
      SimNode<RaftNode<Long, Long, Counter>> second = alone(apart, "b");
      SimNode<RaftNode<Long, Long, Counter>> foreign = older ? first : second;
      RaftNode<Long, Long, Counter> group = (older ? second : first).service();
      for (int i = 0; i < 30; i++) {
        apart.await(foreign.service().submit(1L), limit);
      }
      apart.node(NodeId.of("c"), node -> counter(node, List.of()));
      apart.await(foreign.service().replaceMember(foreign.id(), NodeId.of("c"), limit), limit);
      apart.node(NodeId.of("c")).stop();
      apart.await(foreign.service().snapshot(), limit);
      foreign.stop();
      foreign.restart();

      assertThatThrownBy(
              () -> apart.await(group.addMember(foreign.id(), limit.dividedBy(4)), limit))
          .hasMessageContaining("have not caught up");
      assertThat(foreign.service().failure().orElseThrow()).hasMessageContaining("Raft.delete");
      assertThat(apart.await(group.submit(1L), limit)).isEqualTo(1);
    }
  }

  private static SimNode<RaftNode<Long, Long, Counter>> alone(Simulation in, String name) {
    return in.node(NodeId.of(name), node -> counter(node, List.of(node.self())));
  }

  private static RaftNode<Long, Long, Counter> counter(Environment node, List<NodeId> members) {
    return Raft.open(node).group("c").members(members).open(new Counter(), Codec.LONG, Codec.LONG);
  }

  @Test
  void a_group_that_has_lost_its_majority_goes_on_in_another_log() {
    try (CounterCluster cluster =
        new CounterCluster(Simulation.seeded(9), 3, RaftOptions.defaults())) {
      cluster.add(0, 5);
      cluster.simulation.run(Duration.ofSeconds(1));
      long before = cluster.counter(0).status().logId();
      cluster.nodes.get(1).wipe();
      cluster.nodes.get(2).wipe();

      cluster.counter(0).unsafeForceMembers(Configuration.of(List.of(N0)));

      assertThat(cluster.add(0, 1)).isEqualTo(6);
      assertThat(cluster.counter(0).status().logId()).isGreaterThan(before);
    }
  }
}
