package io.quorate.replication.quorum;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.quorate.core.Environment;
import io.quorate.core.NodeId;
import io.quorate.core.RefusedException;
import io.quorate.core.admin.Admin;
import io.quorate.core.admin.Report;
import io.quorate.core.codec.Codec;
import io.quorate.core.sim.SimCluster;
import io.quorate.core.sim.Simulation;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.Test;

/** A failure names the missing nodes, and the reason why each does not answer. */
class FailureReasonTest {
  private static final List<NodeId> IDS = QuorumCluster.ids(3);

  private static CompletableFuture<QuorumStore<String, String>> open(
      Environment environment, String name) {
    SimCluster.connect(environment, IDS);
    return QuorumStore.open(
        environment,
        Placement.everywhere(1, IDS),
        Codec.STRING,
        Codec.STRING,
        QuorumCluster.options().withName(name));
  }

  @Test
  void a_mistyped_name_of_a_store_is_told_by_both_peers() {
    try (Simulation simulation = Simulation.seeded(1)) {
      var mistyped = simulation.node(IDS.get(0), environment -> open(environment, "feature"));
      simulation.node(IDS.get(1), environment -> open(environment, "features"));
      simulation.node(IDS.get(2), environment -> open(environment, "features"));
      QuorumStore<String, String> store =
          simulation.await(mistyped.service(), QuorumCluster.PATIENCE);
      simulation.run(Duration.ofSeconds(3));

      assertThatThrownBy(() -> simulation.await(store.put("k", "v"), QuorumCluster.PATIENCE))
          .hasCauseInstanceOf(RefusedException.class)
          .hasMessageContaining("0 of 3 replicas have answered")
          .hasMessageContaining("no service quorum-scan.feature")
          .hasMessageContaining("n2=")
          .hasMessageContaining("n3=");
    }
  }

  @Test
  void nodes_that_are_down_are_named_by_reads_and_writes() {
    try (QuorumCluster cluster = new QuorumCluster(2, 3).ready()) {
      cluster.nodes.get(1).kill();
      cluster.nodes.get(2).kill();

      assertThatThrownBy(() -> cluster.get(0, "k", Consistency.QUORUM))
          .hasMessageContaining("1 of 3 replicas have answered")
          .hasMessageContaining("no connection to n2")
          .hasMessageContaining("no connection to n3");
      assertThatThrownBy(() -> cluster.put(0, "k", "v", Consistency.ALL))
          .hasMessageContaining("no connection to n2");
    }
  }

  @Test
  void a_node_that_waits_for_lost_disks_names_the_remedy() {
    try (QuorumCluster cluster = new QuorumCluster(3, 3).ready()) {
      cluster.put(0, "k", "v", Consistency.ALL);
      for (int node : new int[] {0, 1}) {
        cluster.nodes.get(node).wipe();
        cluster.nodes.get(node).restart();
      }

      var ready = cluster.store(0).ready();
      cluster.simulation.run(Duration.ofMinutes(1));

      // A service that ends when ready() fails could never accept the loss.
      assertThat(ready).isNotDone();
      var report = Admin.of(cluster.nodes.get(0).environment()).report();
      Report store =
          cluster.simulation.await(report, Duration.ofMinutes(1)).reports("components").get(0);
      assertThat(store.flag("ready")).isFalse();
      assertThat(store.text("problem")).contains("acceptLoss");

      cluster.simulation.await(cluster.store(0).acceptLoss(), Duration.ofMinutes(1));
      cluster.simulation.await(ready, Duration.ofMinutes(1));
    }
  }
}
