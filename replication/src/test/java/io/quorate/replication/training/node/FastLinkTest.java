package io.quorate.replication.training.node;

import static org.assertj.core.api.Assertions.assertThat;

import io.quorate.core.Environment;
import io.quorate.core.NodeId;
import io.quorate.core.RefusedException;
import io.quorate.core.callback.Scope;
import io.quorate.core.flow.Window;
import io.quorate.core.sim.Simulation;
import io.quorate.core.sim.SimulationOptions;
import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.Test;

class FastLinkTest {
  private static final int MIB = 1 << 20;

  private long flyingBytes;
  private long mostBytes;
  private int refusals;
  private boolean watchesQueue;

  @Test
  void only_a_fast_link_carries_more_than_its_window() {
    transfer(Duration.ofMillis(5), 8 * MIB);
    assertThat(mostBytes).isLessThan(MIB);

    transfer(Duration.ofNanos(100_000), 8 * MIB);
    assertThat(mostBytes).isBetween(3L * MIB, 4L * MIB);
  }

  @Test
  void a_short_queue_of_the_transport_overflows_only_once() {
    transfer(Duration.ofNanos(100_000), 2 * MIB);

    assertThat(refusals).isEqualTo(1);
  }

  @Test
  void a_queue_that_reports_its_state_never_overflows() {
    watchesQueue = true;

    transfer(Duration.ofNanos(100_000), 2 * MIB);

    assertThat(refusals).isZero();
  }

  private void transfer(Duration roundTrip, long queueBytes) {
    try (Simulation sim = Simulation.of(SimulationOptions.seeded(1).withBuggify(false))) {
      Environment node = sim.environment(NodeId.of("worker"));
      Scope scope = new Scope(node.eventLoop("training"), node.clock(), "worker");
      Transfers transfers =
          new Transfers(
              scope, new Window(MIB / 2), () -> watchesQueue && flyingBytes > queueBytes / 2);
      Transfers.Mover mover =
          (from, count) -> {
            if (flyingBytes >= queueBytes) {
              refusals++;
              return CompletableFuture.failedFuture(new RefusedException("the queue is full"));
            }
            flyingBytes += count;
            mostBytes = Math.max(mostBytes, flyingBytes);
            CompletableFuture<Boolean> answer = new CompletableFuture<>();
            scope.schedule(
                roundTrip.toNanos(),
                () -> {
                  flyingBytes -= count;
                  answer.complete(true);
                });
            return answer;
          };
      sim.await(
          scope.call(() -> transfers.run(100 * MIB, mover, () -> true)), Duration.ofMinutes(1));
    }
  }
}
