package io.quorate.replication.cluster;

import static org.assertj.core.api.Assertions.assertThat;

import io.quorate.core.Environment;
import io.quorate.core.EventLoop;
import io.quorate.core.NodeId;
import io.quorate.core.cluster.Handoff;
import io.quorate.core.sim.Simulation;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.concurrent.CompletableFuture;
import java.util.function.Consumer;
import org.junit.jupiter.api.Test;

class ConcurrentHandOversTest {
  private final Simulation simulation = Simulation.seeded(1);

  @Test
  void a_former_and_a_new_leader_both_learn_that_a_node_has_finished() {
    NodeId leaving = NodeId.of("leaving");
    List<NodeId> leaders = List.of(NodeId.of("former"), NodeId.of("new"));
    open(leaving, decommission -> {});
    List<CompletableFuture<Handoff>> handoffs = new ArrayList<>();
    for (NodeId leader : leaders) {
      open(
          leader,
          decommission -> {
            decommission.beginFrom(List.of(leaders.get(0), leaders.get(1), leaving));
            handoffs.add(decommission.await(leaders));
          });
      // The questions of the two leaders alternate.
      simulation.run(Duration.ofMillis(50));
    }

    simulation.run(Duration.ofSeconds(1));

    Handoff finished = new Handoff(new TreeSet<>(List.of(leaving)), new TreeMap<>());
    assertThat(handoffs)
        .hasSize(2)
        .allSatisfy(handoff -> assertThat(handoff).isCompletedWithValue(finished));
  }

  private void open(NodeId node, Consumer<DecommissionProtocol> use) {
    Environment environment = simulation.environment(node);
    EventLoop loop = environment.eventLoop("store");
    loop.execute(() ->
        use.accept(
            new DecommissionProtocol(
                environment, "store", loop, nodes -> CompletableFuture.allOf())));
  }
}
