package io.quorate.consensus.cluster;

import static org.assertj.core.api.Assertions.assertThat;

import io.quorate.consensus.store.ConsistentStore;
import io.quorate.core.NodeId;
import io.quorate.core.admin.Admin;
import io.quorate.core.admin.Report;
import io.quorate.core.codec.Codec;
import io.quorate.core.sim.Simulation;
import io.quorate.core.sim.SimulationOptions;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.Test;

/** The work of opening a group does not grow with the number of other groups. */
class ManyGroupsTest {
  private static final Duration LIMIT = Duration.ofMinutes(1);
  private static final NodeId NODE = NodeId.of("a");
  private static final int GROUPS = 30;

  @Test
  void opening_a_group_asks_no_other_group_for_its_report() {
    try (Simulation sim = Simulation.of(SimulationOptions.seeded(1).withBuggify(false))) {
      Cluster cluster =
          sim.node(NODE, node -> Cluster.open(node, ClusterOptions.of("a", "a=a:7400"))).service();
      sim.await(cluster.ready(), LIMIT);
      AtomicInteger reports = countReports(cluster);

      for (int i = 0; i < GROUPS; i++) {
        cluster.follow(
            ConsistentStore.open(cluster.raft(), "g" + i, List.of(NODE), Codec.LONG, Codec.LONG)
                .node());
      }
      sim.await(cluster.ready(), LIMIT);

      assertThat(reports).hasValueLessThan(GROUPS / 3);
    }
  }

  @Test
  void groups_that_wait_for_another_node_share_their_surveys() {
    NodeId other = NodeId.of("b");
    try (Simulation sim = Simulation.of(SimulationOptions.seeded(1).withBuggify(false))) {
      String initialMembers = "a=a:7400,b=b:7400";
      Cluster cluster =
          sim.node(NODE, node -> Cluster.open(node, ClusterOptions.of("a", initialMembers)))
              .service();
      sim.node(other, node -> Cluster.open(node, ClusterOptions.of("b", initialMembers)));
      sim.await(cluster.ready(), LIMIT);
      AtomicInteger reports = countReports(cluster);

      for (int i = 0; i < GROUPS; i++) {
        cluster.follow(
            ConsistentStore.open(
                    cluster.raft(), "g" + i, List.of(NODE, other), Codec.LONG, Codec.LONG)
                .node());
        sim.run(Duration.ofMillis(10));
      }
      // The node is ready once a survey has excused each group.
      sim.await(cluster.ready(), LIMIT);
      sim.run(Duration.ofSeconds(4));

      assertThat(reports).hasValueBetween(1, GROUPS / 3);
    }
  }

  /** Counts the surveys of all components of the node. */
  private static AtomicInteger countReports(Cluster cluster) {
    AtomicInteger reports = new AtomicInteger();
    Admin.of(cluster.environment())
        .register(
            "group",
            "bystander",
            () -> CompletableFuture.completedFuture(Report.of("asked", reports.incrementAndGet())));
    return reports;
  }
}
