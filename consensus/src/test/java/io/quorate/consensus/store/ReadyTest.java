package io.quorate.consensus.store;

import static org.assertj.core.api.Assertions.assertThat;

import io.quorate.consensus.raft.Raft;
import io.quorate.core.NodeId;
import io.quorate.core.codec.Codec;
import io.quorate.core.sim.Simulation;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.Test;

class ReadyTest {
  @Test
  void a_probe_that_calls_ready_during_an_outage_causes_no_growing_load() {
    List<NodeId> members = List.of(NodeId.of("down"));
    try (Simulation simulation = Simulation.seeded(1)) {
      ConsistentStore<String, String> store =
          simulation
              .node(
                  NodeId.of("g"),
                  environment ->
                      ConsistentStore.remote(
                          environment, "kv", members, Codec.STRING, Codec.STRING))
              .service();
      long[] events = new long[20];

      for (int i = 0; i < events.length; i++) {
        long before = simulation.eventCount();
        store.ready();
        simulation.run(Duration.ofSeconds(5));
        events[i] = simulation.eventCount() - before;
      }

      assertThat(events[19]).isLessThan(2 * events[1]);
    }
  }

  @Test
  void ready_fails_with_the_reason_on_a_node_that_is_not_a_member() {
    List<NodeId> members = List.of(NodeId.of("shop-0"), NodeId.of("shop-1"));
    try (Simulation simulation = Simulation.seeded(1)) {
      ConsistentStore<String, String> store =
          simulation
              .node(
                  NodeId.of("shop2"),
                  environment ->
                      ConsistentStore.open(
                          Raft.open(environment), "kv", members, Codec.STRING, Codec.STRING))
              .service();

      CompletableFuture<Void> ready = store.ready();
      simulation.runUntil(ready::isDone, Duration.ofSeconds(30));

      assertThat(ready)
          .isCompletedExceptionally()
          .failsWithin(Duration.ZERO)
          .withThrowableThat()
          .withMessageContaining(
              "shop2 is not a member of group kv; the members are [shop-0, shop-1]");
    }
  }
}
