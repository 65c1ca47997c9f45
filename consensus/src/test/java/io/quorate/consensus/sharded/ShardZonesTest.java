package io.quorate.consensus.sharded;

import static org.assertj.core.api.Assertions.assertThat;

import io.quorate.consensus.raft.RaftOptions;
import io.quorate.core.NodeId;
import io.quorate.core.sim.Simulation;
import io.quorate.core.sim.SimulationOptions;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.stream.IntStream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Tests a sharded store whose nodes are in three zones. */
class ShardZonesTest {
  private static final ShardOptions OPTIONS = new ShardOptions(8, 3, Optional.empty());
  private static final List<String> ZONES = List.of("us", "eu", "asia");

  private final Simulation simulation =
      Simulation.of(SimulationOptions.seeded(3).withBuggify(false));

  @AfterEach
  void close() {
    simulation.close();
  }

  /** Places the node with the number {@code i} in zone {@code i % 3}. */
  private static void place(Simulation simulation, int nodes) {
    IntStream.range(0, nodes)
        .forEach(i -> simulation.network().zone(ZONES.get(i % 3), NodeId.of("n" + i)));
  }

  private static List<Long> zonesPerShard(ShardCluster cluster) {
    ShardMemberQuery members = new ShardMemberQuery(cluster.nodes.get(0).environment(), "accounts");
    return IntStream.range(0, OPTIONS.shards())
        .mapToObj(shard -> cluster.await(members.committed(shard, cluster.ids)).orElseThrow())
        .map(
            voters -> voters.stream().map(node -> cluster.ids.indexOf(node) % 3).distinct().count())
        .toList();
  }

  @Test
  void each_shard_has_a_replica_in_each_zone_after_forming_and_after_changes() {
    place(simulation, 7);
    ShardCluster cluster = new ShardCluster(simulation, 7, RaftOptions.defaults()).form(6, OPTIONS);
    simulation.run(Duration.ofSeconds(5));
    assertThat(zonesPerShard(cluster)).containsOnly(3L);

    cluster.await(cluster.store(0).addMember(cluster.ids.get(6), ShardCluster.LIMIT));
    cluster.await(cluster.store(0).removeMember(cluster.ids.get(4), ShardCluster.LIMIT));
    simulation.run(Duration.ofSeconds(5));

    assertThat(zonesPerShard(cluster)).containsOnly(3L);
  }

  @Test
  void a_store_that_was_formed_without_zones_is_rebalanced_and_survives_the_loss_of_one() {
    ShardCluster cluster = new ShardCluster(simulation, 6, RaftOptions.defaults()).form(6, OPTIONS);
    IntStream.range(0, 40).forEach(i -> cluster.await(cluster.store(0).put("key-" + i, 1L)));
    simulation.run(Duration.ofSeconds(5));
    assertThat(zonesPerShard(cluster)).contains(2L);

    place(simulation, 6);
    for (int i = 0; i < 6; i++) {
      cluster.nodes.get(i).stop();
      cluster.nodes.get(i).restart();
      simulation.run(Duration.ofSeconds(5));
    }
    simulation.run(Duration.ofSeconds(90));

    assertThat(zonesPerShard(cluster)).containsOnly(3L);
    cluster.nodes.get(1).crash();
    cluster.nodes.get(4).crash();
    assertThat(cluster.await(cluster.store(0).forEach(item -> {}))).isEqualTo(40);
  }

  @Test
  void the_nodes_of_the_preferred_zone_share_the_leadership_of_all_shards() {
    place(simulation, 6);
    ShardCluster cluster =
        new ShardCluster(simulation, 6, RaftOptions.defaults().withLeaderZone("eu"))
            .form(6, OPTIONS);

    simulation.run(Duration.ofSeconds(15));

    assertThat(IntStream.range(0, 6).mapToObj(cluster::ledShards))
        .containsExactly(0L, 4L, 0L, 0L, 4L, 0L);
  }

  @Test
  @Tag("slow")
  void callers_on_one_key_are_served_in_about_their_order_over_a_round_trip_of_150_ms() {
    List<Integer> delays = new ArrayList<>();
    for (int seed = 1; seed <= 5; seed++) {
      try (Simulation own = Simulation.of(SimulationOptions.seeded(seed).withBuggify(false))) {
        delays.add(mostPlacesLost(own));
      }
    }
    delays.sort(null);

    // Callers that arrive within the time of one attempt have no order, so single runs vary.
    assertThat(delays.get(2)).as("the median of %s", delays).isLessThanOrEqualTo(5);
  }

  /** The most places by which one of 24 callers is served later than it has arrived. */
  private static int mostPlacesLost(Simulation simulation) {
    place(simulation, 3);
    Duration far = Duration.ofMillis(150);
    simulation
        .network()
        .roundTrip("us", "eu", far)
        .roundTrip("us", "asia", far)
        .roundTrip("eu", "asia", far);
    ShardCluster cluster = new ShardCluster(simulation, 3, RaftOptions.defaults()).form(3, OPTIONS);
    simulation.run(Duration.ofSeconds(10));
    List<Integer> served = new ArrayList<>();
    List<CompletableFuture<?>> calls = new ArrayList<>();

    for (int i = 0; i < 24; i++) {
      int caller = i;
      calls.add(
          ShardCluster.transfer(cluster.store(i % 3), "user-" + i, "shop")
              .thenRun(() -> served.add(caller)));
      simulation.run(Duration.ofMillis(300));
    }
    calls.forEach(cluster::await);

    assertThat(cluster.await(cluster.store(0).get("shop")).orElseThrow().value()).isEqualTo(24);
    return IntStream.range(0, 24).map(place -> place - served.get(place)).max().orElseThrow();
  }
}
