package io.quorate.examples.overload;

import static org.assertj.core.api.Assertions.assertThat;

import io.quorate.consensus.cluster.Cluster;
import io.quorate.consensus.cluster.ClusterOptions;
import io.quorate.consensus.raft.RaftStatus;
import io.quorate.core.NodeId;
import io.quorate.core.sim.SimCluster;
import io.quorate.core.sim.SimNode;
import io.quorate.core.sim.Simulation;
import io.quorate.core.sim.SimulationOptions;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.IntStream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** {@code Cluster.store} on twelve simulated nodes, whose callers fill the leader's link. */
@Tag("slow")
class LargeClusterTest {
  private static final byte[] VALUE = new byte[4_000];
  private static final int CALLERS_PER_NODE = 2;

  /** The values that one link carries in a second. */
  private static final int LINK = 625;

  private final Simulation sim =
      Simulation.of(SimulationOptions.seeded(Long.getLong("test.seed", 1)).withBuggify(false));
  private final List<SimNode<Cluster>> nodes = new ArrayList<>();
  private final List<Throwable> failures = new ArrayList<>();
  private RaftStatus before;
  private int succeeded;
  private boolean ended;

  @BeforeEach
  void start() {
    List<NodeId> ids = IntStream.range(10, 22).mapToObj(i -> NodeId.of("n" + i)).toList();
    String initialMembers = SimCluster.addresses(ids);
    for (NodeId id : ids) {
      nodes.add(
          sim.node(id, its -> Cluster.open(its, ClusterOptions.of(id.value(), initialMembers))));
    }
    nodes.forEach(node -> sim.await(node.service().ready(), Duration.ofMinutes(1)));
    sim.run(Duration.ofSeconds(5));
    sim.network().bandwidth(8L * LINK * VALUE.length);
    before = status(nodes.get(0));
    for (int caller = 0; caller < CALLERS_PER_NODE * nodes.size(); caller++) {
      SimNode<Cluster> node = nodes.get(caller % nodes.size());
      repeat(node, Kind.STORE.open(node.service()), "k" + caller);
    }
    sim.run(Duration.ofSeconds(2));
  }

  @Test
  void the_leader_sends_fewer_than_four_copies_of_each_entry() {
    assertThat(putsPerSecond()).isGreaterThan(LINK / 4);
    finish();
  }

  @Test
  void the_crash_of_a_forwarding_voter_fails_no_call() {
    SimNode<Cluster> head =
        followers().stream()
            .filter(node -> before.configuration().voters().contains(node.id()))
            .findFirst()
            .orElseThrow();
    nodes.remove(head);
    head.crash();
    // The new chains usually carry the full rate after 7 s, and after 9 to 11 s in a tenth of
    // seeds.
    sim.run(Duration.ofSeconds(11));

    assertThat(putsPerSecond()).isGreaterThan(LINK / 5);
    long lastIndex = status(nodes.get(0)).lastIndex();
    assertThat(nodes)
        .as("the followers behind the crashed voter have caught up under load")
        .allMatch(node -> status(node).lastIndex() > lastIndex - LINK / 5);
    finish();
  }

  @Test
  void followers_that_reach_only_the_leader_are_served_directly() {
    for (SimNode<Cluster> from : followers()) {
      followers().stream()
          .filter(to -> to != from)
          .forEach(to -> sim.network().block(from.id(), to.id()));
    }
    sim.run(Duration.ofSeconds(7));

    assertThat(putsPerSecond()).isBetween(LINK / 20, LINK / 8);
    finish();
  }

  @AfterEach
  void close() {
    ended = true;
    sim.close();
  }

  private void finish() {
    ended = true;
    sim.run(Duration.ofSeconds(3));
    assertThat(failures).isEmpty();
    assertThat(nodes).map(node -> status(node).term()).containsOnly(before.term());
    assertThat(nodes)
        .map(node -> status(node).commitIndex())
        .containsOnly(status(nodes.get(0)).lastIndex());
  }

  private int putsPerSecond() {
    succeeded = 0;
    sim.run(Duration.ofSeconds(2));
    return succeeded / 2;
  }

  private void repeat(SimNode<Cluster> node, Kind.Calls calls, String key) {
    calls
        .put()
        .apply(key, VALUE)
        .whenComplete((version, failure) -> {
          if (failure != null && nodes.contains(node)) {
            failures.add(failure);
          } else if (failure == null && !ended) {
            succeeded++;
            repeat(node, calls, key);
          }
        });
  }

  private List<SimNode<Cluster>> followers() {
    return nodes.stream().filter(node -> !node.id().equals(before.leader().orElseThrow())).toList();
  }

  private static RaftStatus status(SimNode<Cluster> node) {
    return node.service().coordination().node().status();
  }
}
