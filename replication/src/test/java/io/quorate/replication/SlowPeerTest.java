package io.quorate.replication;

import static org.assertj.core.api.Assertions.assertThat;

import io.quorate.core.NodeId;
import io.quorate.core.codec.Codec;
import io.quorate.core.sim.SimNode;
import io.quorate.core.sim.Simulation;
import io.quorate.core.sim.SimulationOptions;
import io.quorate.replication.eventual.EventualOptions;
import io.quorate.replication.eventual.EventualStore;
import io.quorate.replication.quorum.Placement;
import io.quorate.replication.quorum.QuorumOptions;
import io.quorate.replication.quorum.QuorumStore;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;

/** A peer whose answers take seconds is waited for. */
class SlowPeerTest {
  private static final Duration LIMIT = Duration.ofMinutes(2);
  private static final NodeId A = NodeId.of("a");
  private static final NodeId B = NodeId.of("b");
  private static final List<NodeId> IDS = List.of(A, B);

  private final Simulation sim = Simulation.of(SimulationOptions.seeded(1).withBuggify(false));

  @AfterEach
  void close() {
    sim.close();
  }

  private <T> T await(CompletableFuture<T> future) {
    return sim.await(future, LIMIT);
  }

  private void slowDown(Duration roundTrip) {
    sim.network().zone("near", A).zone("far", B).roundTrip("near", "far", roundTrip);
  }

  private SimNode<CompletableFuture<EventualStore<String, String>>> eventual(NodeId id) {
    return sim.node(
        id,
        node ->
            EventualStore.open(node, IDS, Codec.STRING, Codec.STRING, EventualOptions.in("data")));
  }

  @Test
  void a_new_member_is_not_ready_without_the_data_of_a_slow_one() {
    await(await(eventual(A).service()).put("key", "value"));
    slowDown(Duration.ofMillis(2_900));

    EventualStore<String, String> store = await(eventual(B).service());
    await(store.ready());

    assertThat(await(store.get("key")).value()).contains("value");
  }

  @Test
  void keys_are_counted_with_a_replica_that_takes_three_seconds() {
    Placement placement = Placement.everywhere(1, IDS);
    var nodes =
        IDS.stream()
            .map(id ->
                sim.node(
                    id,
                    node ->
                        QuorumStore.open(
                            node, placement, Codec.STRING, Codec.STRING, QuorumOptions.in("d"))))
            .toList();
    QuorumStore<String, String> store = await(nodes.get(0).service());
    sim.run(Duration.ofSeconds(2));
    await(store.put("key", "value"));

    slowDown(Duration.ofSeconds(3));

    assertThat(await(store.count())).isEqualTo(1);
  }
}
