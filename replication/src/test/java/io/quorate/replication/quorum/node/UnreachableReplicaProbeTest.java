package io.quorate.replication.quorum.node;

import static org.assertj.core.api.Assertions.assertThat;

import io.quorate.core.Clock;
import io.quorate.core.Environment;
import io.quorate.core.NodeId;
import io.quorate.core.sim.Simulation;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.Test;

class UnreachableReplicaProbeTest {
  @Test
  void an_earlier_answer_does_not_say_that_a_replica_can_still_be_reached() {
    NodeId replica = NodeId.of("n2");
    try (Simulation sim = Simulation.seeded(1)) {
      Clock clock = sim.node(NodeId.of("n1"), Environment::clock).service();
      Deque<CompletableFuture<?>> answers =
          new ArrayDeque<>(
              List.of(CompletableFuture.completedFuture(null), new CompletableFuture<>()));
      UnreachableReplicaProbe replicaProbe =
          new UnreachableReplicaProbe(clock, node -> answers.remove());
      replicaProbe.ask(replica);
      assertThat(replicaProbe.reasonOf(replica)).contains("it can be reached");

      sim.run(Duration.ofSeconds(2));
      replicaProbe.ask(replica);

      assertThat(replicaProbe.reasonOf(replica)).isEqualTo("it has not answered");
    }
  }
}
