package io.quorate.replication.quorum;

import static org.assertj.core.api.Assertions.assertThat;

import io.quorate.core.codec.Codec;
import io.quorate.core.sim.SimNetwork;
import java.time.Duration;
import org.junit.jupiter.api.Test;

/** Hints reach a distant or slow replica, and are not sent much more often than once. */
class HintDeliveryTest {
  private static final int KEYS = 100;
  private static final String VALUE = "v".repeat(10_000);

  /** A cluster whose first node has hints for the third, which is stopped. */
  private static QuorumCluster withHints() {
    QuorumOptions options = QuorumOptions.in("quorum").withRepairInterval(Duration.ofHours(1));
    QuorumCluster cluster = new QuorumCluster(1, 3, options).ready();
    cluster.run(2_000);
    cluster.put(0, "first", "v", Consistency.ALL);
    cluster.nodes.get(2).stop();
    for (int i = 0; i < KEYS; i++) {
      cluster.put(0, "k" + i, VALUE, Consistency.QUORUM);
    }
    cluster.run(5_000);
    assertThat(cluster.status(0).hints()).isEqualTo(KEYS);
    return cluster;
  }

  @Test
  void hints_drain_over_a_round_trip_of_300_ms() {
    try (QuorumCluster cluster = withHints()) {
      SimNetwork network = cluster.simulation.network();
      network
          .zone("near", cluster.ids.get(0), cluster.ids.get(1))
          .zone("far", cluster.ids.get(2))
          .roundTrip("near", "far", Duration.ofMillis(300))
          .bandwidth(100_000_000);
      long before = network.sentBytes();

      cluster.nodes.get(2).restart();
      cluster.run(30_000);

      assertThat(cluster.status(0).hints()).isZero();
      assertThat(network.sentBytes() - before).isLessThan(2L * KEYS * VALUE.length());
    }
  }

  @Test
  void hints_resume_at_once_for_a_store_that_opens_after_its_node_has_connected() {
    try (QuorumCluster cluster = withHints()) {
      cluster.isolate(2);
      cluster.nodes.get(2).restart();
      cluster.simulation.await(cluster.store(2).shutdown(), QuorumCluster.PATIENCE);
      cluster.heal();
      cluster.run(20_000);
      assertThat(cluster.status(0).hints()).isEqualTo(KEYS);

      var opened =
          QuorumStore.open(
              cluster.nodes.get(2).environment(),
              Placement.everywhere(1, cluster.ids),
              Codec.STRING,
              Codec.STRING,
              QuorumOptions.in("quorum"));
      cluster.simulation.await(opened, QuorumCluster.PATIENCE);
      cluster.run(1_000);

      assertThat(cluster.status(0).hints()).isZero();
    }
  }

  @Test
  void a_replica_whose_disk_hangs_receives_only_a_few_windows() {
    try (QuorumCluster cluster = withHints()) {
      cluster.isolate(2);
      cluster.nodes.get(2).restart();
      cluster.store(2);
      long before = cluster.simulation.network().sentBytes();

      cluster.heal();
      // A stall delays only the next call.
      for (int i = 0; i < 15_000; i++) {
        cluster.nodes.get(2).disk().stall(Duration.ofSeconds(15));
        cluster.run(1);
      }

      assertThat(cluster.simulation.network().sentBytes() - before)
          .isLessThan((long) KEYS * VALUE.length());
    }
  }
}
