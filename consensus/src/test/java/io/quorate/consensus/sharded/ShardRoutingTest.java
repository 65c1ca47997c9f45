package io.quorate.consensus.sharded;

import static org.assertj.core.api.Assertions.assertThat;

import io.quorate.consensus.raft.RaftOptions;
import io.quorate.core.NodeId;
import io.quorate.core.sim.Simulation;
import io.quorate.core.sim.SimulationOptions;
import java.time.Duration;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;

/** Callers can learn the node that leads a key. */
class ShardRoutingTest {
  private static final Duration ROUND_TRIP = Duration.ofMillis(40);
  private static final int NODES = 3;

  @Test
  void a_put_on_the_preferred_node_saves_the_round_trip_of_a_forward() {
    try (ShardCluster cluster = distantNodes()) {
      for (int number = 0; number < 10; number++) {
        String key = "key-" + number;
        int preferred = cluster.ids.indexOf(cluster.store(0).preferredNode(key).orElseThrow());

        assertThat(roundTripsOfPut(cluster, preferred, key)).isEqualTo(1);
        assertThat(roundTripsOfPut(cluster, (preferred + 1) % NODES, key)).isEqualTo(2);
      }
    }
  }

  @Test
  void nodes_and_clients_name_the_same_node_and_spread_the_keys() {
    try (ShardCluster cluster = distantNodes()) {
      ShardedStore<String, Long> client = cluster.client("client").service();
      cluster.await(client.ready());

      assertThat(IntStream.range(0, 100).mapToObj(number -> "key-" + number))
          .allMatch(key -> client.preferredNode(key).equals(cluster.store(1).preferredNode(key)))
          .map(key -> client.preferredNode(key).orElseThrow())
          .containsAll(cluster.ids);
    }
  }

  @Test
  void a_store_that_is_not_formed_prefers_no_node() {
    try (ShardCluster cluster = new ShardCluster(1, NODES)) {
      assertThat(cluster.store(0).preferredNode("key")).isEmpty();
    }
  }

  private static ShardCluster distantNodes() {
    Simulation simulation = Simulation.of(SimulationOptions.seeded(1).withBuggify(false));
    for (int node = 0; node < NODES; node++) {
      simulation.network().zone("z" + node, NodeId.of("n" + node));
      simulation.network().roundTrip("z" + node, "z" + (node + 1) % NODES, ROUND_TRIP);
    }
    ShardCluster cluster =
        new ShardCluster(simulation, NODES, RaftOptions.defaults())
            .form(NODES, ShardOptions.forNodes(NODES));
    simulation.run(Duration.ofSeconds(30));
    return cluster;
  }

  /** The first put of a node opens its session, and is not counted. */
  private static long roundTripsOfPut(ShardCluster cluster, int node, String key) {
    cluster.await(cluster.store(node).put(key, 1L));
    long startNanos = cluster.simulation.nowNanos();
    cluster.await(cluster.store(node).put(key, 2L));
    return (cluster.simulation.nowNanos() - startNanos) / ROUND_TRIP.toNanos();
  }
}
