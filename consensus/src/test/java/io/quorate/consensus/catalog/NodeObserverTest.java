package io.quorate.consensus.catalog;

import static org.assertj.core.api.Assertions.assertThat;

import io.quorate.consensus.raft.client.ClientService;
import io.quorate.core.Environment;
import io.quorate.core.NodeId;
import io.quorate.core.admin.Admin;
import io.quorate.core.sim.SimNode;
import io.quorate.core.sim.Simulation;
import io.quorate.core.transport.Handler;
import io.quorate.core.transport.Request;
import java.time.Duration;
import java.util.List;
import java.util.function.Consumer;
import org.junit.jupiter.api.Test;

class NodeObserverTest {
  private static final NodeId PEER = NodeId.of("b");

  @Test
  void a_node_whose_state_is_unknown_fails_the_probe() {
    assertThat(passesProbe(request -> {})).as("silent").isFalse();
    assertThat(passesProbe(request -> request.fail("broken"))).as("failing").isFalse();
    assertThat(passesProbe(request -> request.refuse("closed"))).as("refusing").isFalse();
  }

  /** Probes a node that names its members, and passes other queries on. */
  private static boolean passesProbe(Consumer<Request> others) {
    try (Simulation sim = Simulation.seeded(1)) {
      SimNode<Environment> peer = sim.node(PEER, node -> node);
      Handler handler =
          new Handler() {
            @Override
            public void onRequest(Request request) {
              if (request.payload()[1] == ClientService.HOSTS) {
                request.respond(new byte[] {1, 1, 'b', 0, 0});
              } else {
                others.accept(request);
              }
            }
          };
      peer.service().transport().open("raft-clients", peer.service().eventLoop("test"), handler);
      Environment node = sim.environment(NodeId.of("a"));
      node.transport().setPeer(PEER, peer.address());

      return sim.await(
          new NodeObserver(node, Admin.of(node))
              .probe(PEER, List.of("group"))
              .handle((done, failure) -> failure == null),
          Duration.ofMinutes(1));
    }
  }
}
