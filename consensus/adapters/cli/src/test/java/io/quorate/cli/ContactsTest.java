package io.quorate.cli;

import static org.assertj.core.api.Assertions.assertThat;

import io.quorate.core.NodeId;
import io.quorate.core.sim.SimNode;
import io.quorate.core.status.NodeStatus;
import java.time.Duration;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

/** The nodes through which a command reaches its cluster. */
class ContactsTest {
  @Test
  void a_given_node_that_answers_late_takes_over_from_the_first_one() {
    try (Simulated cluster = new Simulated(1, 3)) {
      NodeId operator = NodeId.of("ada");
      NodeId late = cluster.node(2).id();
      cluster
          .simulation
          .network()
          .zone("office", operator)
          .zone("far", late)
          .roundTrip("office", "far", Duration.ofMillis(200));
      ClusterSession session =
          ClusterSession.open(
              cluster.simulation.environment(operator),
              "quorate",
              Stream.of(cluster.node(1).id(), late).map(SimNode::addressOf).toList(),
              Duration.ofSeconds(1),
              future -> cluster.simulation.runUntil(future::isDone, ClusterSession.TIMEOUT));
      cluster.run(2);

      cluster.node(1).kill();

      assertThat(session.survey().up()).extracting(NodeStatus::name).containsOnly("n2", "n3");
    }
  }
}
