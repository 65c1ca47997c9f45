package io.quorate.life;

import static org.assertj.core.api.Assertions.assertThat;

import io.quorate.consensus.cluster.Cluster;
import io.quorate.consensus.cluster.ClusterOptions;
import io.quorate.core.Environment;
import io.quorate.core.NodeId;
import io.quorate.core.codec.Codec;
import io.quorate.core.sim.SimNode;
import io.quorate.core.sim.Simulation;
import io.quorate.core.sim.SimulationOptions;
import io.quorate.replication.eventual.EventualStore;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/** Reads of an eventual store of a cluster, right after a node has opened it for the first time. */
class FirstReadsTest {
  private static final List<NodeId> IDS = Stream.of("a", "b", "c").map(NodeId::of).toList();

  private final Simulation simulation =
      Simulation.of(SimulationOptions.seeded(1).withBuggify(false));
  private final List<SimNode<Cluster>> nodes =
      IDS.stream().map(id -> simulation.node(id, FirstReadsTest::open)).toList();

  private static Cluster open(Environment environment) {
    String members =
        IDS.stream().map(id -> id + "=" + SimNode.addressOf(id)).collect(Collectors.joining(","));
    return Cluster.open(environment, ClusterOptions.of(environment.self().value(), members));
  }

  @BeforeEach
  void start() {
    nodes.forEach(node -> await(node.service().ready()));
  }

  @AfterEach
  void close() {
    simulation.close();
  }

  private <T> T await(CompletableFuture<T> future) {
    return simulation.await(future, Duration.ofMinutes(1));
  }

  private EventualStore<String, Long> limits(int node) {
    return EventualStore.open(nodes.get(node).service(), "limits", Codec.STRING, Codec.LONG);
  }

  @Test
  void the_node_that_creates_a_store_does_not_wait_for_the_others_to_open_it() {
    assertThat(simulation.await(limits(0).get("ada"), Duration.ofMillis(500)).value()).isEmpty();
  }

  @Test
  void a_node_that_opens_an_existing_store_finds_its_keys() {
    await(limits(0).put("ada", 7L));

    assertThat(await(limits(1).get("ada")).value()).contains(7L);
  }
}
