package io.quorate.core.remote;

import static org.assertj.core.api.Assertions.assertThat;

import io.quorate.core.Environment;
import io.quorate.core.NodeId;
import io.quorate.core.flow.CongestionWindow;
import io.quorate.core.lifecycle.Scope;
import io.quorate.core.sim.Simulation;
import io.quorate.core.sim.SimulationOptions;
import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.Test;

class SegmentWindowTest {
  private static final int ROUND_BYTES = 16 << 10;

  @Test
  void only_the_first_rounds_pass_while_another_transfer_fills_the_budget() {
    try (Simulation sim = Simulation.of(SimulationOptions.seeded(1).withBuggify(false))) {
      Environment node = sim.environment(NodeId.of("self"));
      Scope scope = new Scope(node.eventLoop("test"), node.clock(), "test");
      SegmentWindow sums = new SegmentWindow(node, scope, "sums", 3);
      SegmentWindow relays = new SegmentWindow(node, scope, "relays", 3);
      CompletableFuture<Void> checked =
          scope.call(() -> {
            CongestionWindow.Piece round = relays.sent(ROUND_BYTES);
            assertThat(sums.admits(2, ROUND_BYTES)).isTrue();
            assertThat(sums.admits(3, ROUND_BYTES)).isFalse();
            relays.ended(round, true);
            assertThat(sums.admits(3, ROUND_BYTES)).isTrue();
            return CompletableFuture.<Void>completedFuture(null);
          });
      sim.await(checked, Duration.ofSeconds(1));
    }
  }

  @Test
  void a_lost_round_halves_the_rounds_in_flight() {
    try (Simulation sim = Simulation.seeded(1)) {
      Environment node = sim.environment(NodeId.of("self"));
      Scope scope = new Scope(node.eventLoop("test"), node.clock(), "test");
      SegmentWindow sums = new SegmentWindow(node, scope, "sums", 1);
      assertThat(sums.admits(7, ROUND_BYTES)).isTrue();

      sums.ended(sums.sent(ROUND_BYTES), false);
      assertThat(sums.admits(4, ROUND_BYTES)).isFalse();
      assertThat(sums.admits(3, ROUND_BYTES)).isTrue();
    }
  }
}
