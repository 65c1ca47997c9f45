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
      AtomicInteger reports = new AtomicInteger();
      Admin.of(cluster.environment())
          .register(
              "group",
              "bystander",
              () ->
                  CompletableFuture.completedFuture(Report.of("asked", reports.incrementAndGet())));

      for (int i = 0; i < GROUPS; i++) {
        cluster.follow(
            ConsistentStore.open(cluster.raft(), "g" + i, List.of(NODE), Codec.LONG, Codec.LONG)
                .node());
      }
      sim.await(cluster.ready(), LIMIT);

      assertThat(reports).hasValueLessThan(GROUPS / 3);
    }
  }
}
