package io.quorate.replication.quorum;

import static org.assertj.core.api.Assertions.assertThat;

import io.quorate.core.NodeId;
import io.quorate.core.sim.SimDisk;
import io.quorate.core.sim.SimNode;
import io.quorate.partitioning.Member;
import io.quorate.partitioning.SlotOptions;
import io.quorate.partitioning.SlotTable;
import java.time.Duration;
import java.util.List;
import org.junit.jupiter.api.Test;

/** A node runs with another directory for some time, and then with its former one again. */
class ReturningDirectoryTest {
  private static final int KEYS = 30;
  private static final List<NodeId> IDS = QuorumCluster.ids(4);

  /** The directory of the first node. */
  private String directory = "mounted";

  private QuorumCluster spreadCluster() {
    Placement placement =
        Placement.of(
            SlotTable.of(
                Member.all(IDS, NodeId::toString), SlotOptions.defaults().withReplicas(3)));
    return new QuorumCluster(
        1,
        IDS.size(),
        placement,
        environment ->
            QuorumOptions.in(environment.self().equals(IDS.get(0)) ? directory : "mounted"));
  }

  private void restartIn(String next, QuorumCluster cluster) {
    cluster.nodes.get(0).stop();
    directory = next;
    cluster.nodes.get(0).restart();
    cluster.run(20_000);
  }

  @Test
  void a_machine_that_returns_from_a_snapshot_revives_no_deleted_key() {
    try (QuorumCluster cluster = spreadCluster().ready()) {
      for (int i = 0; i < 2 * KEYS; i++) {
        cluster.put(1, "k" + i, "v", Consistency.ALL);
      }
      cluster.run(10_000);
      SimDisk snapshot = cluster.nodes.get(0).copyOfDisk();
      for (int i = 0; i < KEYS; i++) {
        cluster.delete(1, "k" + i, Consistency.QUORUM);
      }
      cluster.run(180_000);

      cluster.nodes.get(0).replaceDisk(snapshot);
      cluster.nodes.get(0).restart();
      cluster.run(20_000);

      assertThat(cluster.status(0).caughtUp()).isTrue();
      long count = cluster.simulation.await(cluster.store(1).count(), Duration.ofMinutes(1));
      assertThat(count).isEqualTo(KEYS);
    }
  }

  @Test
  void deleted_keys_stay_deleted_if_the_keys_are_spread() {
    try (QuorumCluster cluster = spreadCluster().ready()) {
      for (int i = 0; i < 2 * KEYS; i++) {
        cluster.put(1, "k" + i, "v", Consistency.ALL);
      }
      restartIn("not-mounted", cluster);
      for (int i = 0; i < KEYS; i++) {
        cluster.delete(1, "k" + i, Consistency.QUORUM);
      }
      cluster.run(180_000);
      // The evidence must survive a restart of the peers.
      for (SimNode<?> peer : cluster.nodes.subList(1, IDS.size())) {
        peer.stop();
        peer.restart();
      }
      cluster.run(5_000);

      restartIn("mounted", cluster);

      assertThat(cluster.status(0).caughtUp()).isTrue();
      long count = cluster.simulation.await(cluster.store(1).count(), Duration.ofMinutes(1));
      assertThat(count).isEqualTo(KEYS);
    }
  }
}
