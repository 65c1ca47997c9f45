package io.quorate.core.sim;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.quorate.core.Environment;
import io.quorate.core.NodeId;
import io.quorate.core.transport.Address;
import io.quorate.core.transport.Transport;
import java.time.Duration;
import java.util.List;
import org.junit.jupiter.api.Test;

class MovedNodeTest {
  private final Simulation simulation = Simulation.seeded(1);
  private final SimNode<Transport> staying =
      simulation.node(NodeId.of("a"), Environment::transport);
  private final SimNode<Transport> moving = simulation.node(NodeId.of("b"), Environment::transport);

  private List<NodeId> nodesAt(Address address) {
    return simulation.await(staying.service().meet(address), Duration.ofSeconds(1));
  }

  @Test
  void a_moved_node_answers_only_at_its_new_address() {
    Address former = moving.address();
    moving.kill();
    moving.moveTo("staging");
    moving.restart();

    assertThat(nodesAt(former)).isEmpty();
    assertThat(nodesAt(moving.address())).containsExactly(moving.id());
  }

  @Test
  void a_move_needs_a_stopped_node_and_an_unused_name() {
    assertThatThrownBy(() -> moving.moveTo("staging")).hasMessageContaining("must be stopped");
    moving.kill();
    assertThatThrownBy(() -> moving.moveTo("a")).hasMessage("host must be an unused name, was a");
  }
}
