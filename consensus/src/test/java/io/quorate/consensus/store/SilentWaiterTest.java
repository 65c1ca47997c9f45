package io.quorate.consensus.store;

import static org.assertj.core.api.Assertions.assertThat;

import io.quorate.consensus.raft.Raft;
import io.quorate.core.NodeId;
import io.quorate.core.codec.Codec;
import io.quorate.core.sim.NetworkOptions;
import io.quorate.core.sim.SimNode;
import io.quorate.core.sim.Simulation;
import io.quorate.core.sim.SimulationOptions;
import io.quorate.core.transport.TransportTimeouts;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/**
 * A process waits for all permits of a semaphore, and falls unreachable with its connections open.
 */
class SilentWaiterTest {
  private static final List<NodeId> IDS = List.of(NodeId.of("a"), NodeId.of("b"), NodeId.of("c"));
  private static final Duration LIMIT = Duration.ofMinutes(1);

  /** Unreachable connections last as long as with real sockets. */
  private final Simulation simulation =
      Simulation.of(
          SimulationOptions.seeded(1)
              .withNetwork(
                  NetworkOptions.lan().withIdleTimeout(TransportTimeouts.defaults().idle())));

  private final List<SimNode<SharedSemaphore>> members =
      IDS.stream().map(id -> start(id, true)).toList();

  @AfterEach
  void close() {
    simulation.close();
  }

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void a_waiter_that_loses_power_blocks_others_for_a_few_seconds(boolean member) {
    simulation.await(members.get(0).service().acquire(1, LIMIT), LIMIT);
    SimNode<SharedSemaphore> waiter = member ? members.get(1) : start(NodeId.of("client"), false);
    waiter.service().acquire(5, LIMIT);
    simulation.run(Duration.ofSeconds(1));
    CompletableFuture<Optional<Kept>> small = members.get(2).service().acquire(1, LIMIT);
    simulation.run(Duration.ofSeconds(1));
    assertThat(small).isNotDone();

    simulation.network().isolate(waiter.id());

    assertThat(simulation.await(small, Duration.ofSeconds(6))).isPresent();
  }

  @Test
  void a_waiter_that_was_paused_gets_its_permits_afterwards() {
    Kept held = simulation.await(members.get(0).service().acquire(1, LIMIT), LIMIT).orElseThrow();
    SimNode<SharedSemaphore> waiter = start(NodeId.of("client"), false);
    CompletableFuture<Optional<Kept>> all = waiter.service().acquire(5, LIMIT);
    simulation.run(Duration.ofSeconds(1));

    waiter.pause(Duration.ofSeconds(7));
    simulation.run(Duration.ofSeconds(8));
    held.close();

    assertThat(simulation.await(all, Duration.ofSeconds(1))).isPresent();
  }

  private SimNode<SharedSemaphore> start(NodeId id, boolean member) {
    return simulation.node(
        id,
        node ->
            SharedSemaphore.of(
                member
                    ? ConsistentStore.open(Raft.open(node), "gpus", IDS, Codec.LONG, Codec.STRING)
                    : ConsistentStore.remote(node, "gpus", IDS, Codec.LONG, Codec.STRING),
                5,
                id.value(),
                LIMIT));
  }
}
