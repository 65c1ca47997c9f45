package io.quorate.replication;

import static org.assertj.core.api.Assertions.assertThat;

import io.quorate.core.Environment;
import io.quorate.core.NodeId;
import io.quorate.core.codec.Codec;
import io.quorate.core.sim.SimNode;
import io.quorate.core.sim.Simulation;
import io.quorate.replication.eventual.EventualOptions;
import io.quorate.replication.eventual.EventualStore;
import io.quorate.replication.quorum.Consistency;
import io.quorate.replication.quorum.KeyValue;
import io.quorate.replication.quorum.Placement;
import io.quorate.replication.quorum.QuorumOptions;
import io.quorate.replication.quorum.QuorumStore;
import io.quorate.replication.quorum.WriteOptions;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.function.Function;
import org.junit.jupiter.api.Test;

/** A node that is paused during a comparison of clocks keeps its own, correct time. */
class PausedNodeTest {
  private static final NodeId A = NodeId.of("a");
  private static final List<NodeId> IDS = List.of(A, NodeId.of("b"), NodeId.of("c"));
  private static final Duration LIMIT = Duration.ofMinutes(1);

  private static <S extends KeyValue<String, String>> void valuesKeepTheirTimeToLive(
      Function<Environment, CompletableFuture<S>> open) {
    // Clocks are compared every five seconds, and the answers take 300 ms.
    for (int pauseAtMillis = 5_000; pauseAtMillis <= 5_400; pauseAtMillis += 100) {
      try (Simulation sim = Simulation.seeded(1)) {
        sim.network()
            .zone("far", A)
            .zone("near", IDS.get(1), IDS.get(2))
            .roundTrip("far", "near", Duration.ofMillis(300));
        SimNode<CompletableFuture<S>> paused = sim.node(A, open);
        sim.node(IDS.get(1), open);
        sim.node(IDS.get(2), open);
        sim.run(Duration.ofMillis(pauseAtMillis));
        paused.pause(Duration.ofSeconds(30));
        sim.run(Duration.ofMillis(30_010));

        S store = sim.await(paused.service(), LIMIT);
        WriteOptions expiring =
            WriteOptions.at(Consistency.ONE).withTimeToLive(Duration.ofSeconds(20));
        sim.await(store.put("session", "v", expiring), LIMIT);
        sim.run(Duration.ofSeconds(12));

        assertThat(sim.await(store.get("session"), LIMIT).value()).contains("v");
      }
    }
  }

  @Test
  void a_value_of_a_quorum_store_keeps_its_time_to_live() {
    valuesKeepTheirTimeToLive(environment ->
        QuorumStore.open(
            environment,
            Placement.everywhere(1, IDS),
            Codec.STRING,
            Codec.STRING,
            QuorumOptions.in("store")));
  }

  @Test
  void a_value_of_an_eventual_store_keeps_its_time_to_live() {
    valuesKeepTheirTimeToLive(environment ->
        EventualStore.open(
            environment, IDS, Codec.STRING, Codec.STRING, EventualOptions.in("store")));
  }
}
