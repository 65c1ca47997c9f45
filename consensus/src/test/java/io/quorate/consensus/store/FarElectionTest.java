package io.quorate.consensus.store;

import static org.assertj.core.api.Assertions.assertThat;

import io.quorate.consensus.raft.Raft;
import io.quorate.core.NodeId;
import io.quorate.core.codec.Codec;
import io.quorate.core.scale.Scale;
import io.quorate.core.sim.SimNode;
import io.quorate.core.sim.Simulation;
import io.quorate.core.sim.SimulationOptions;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.random.RandomGenerator;
import java.util.stream.Stream;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** The election after the crash of a busy leader, with voters in three regions. */
class FarElectionTest {
  private static final Duration LIMIT = Duration.ofMinutes(1);

  /** The terms and the time from the crash to the acknowledgement of a later write. */
  private record Failover(long terms, long millis) {}

  @ParameterizedTest
  @CsvSource({
    "ap-1 eu-1 us-1, us-1, 1500",
    "ap-1 ap-2 eu-1 eu-2 us-1, us-1, 1500",
    // The near voters have a quorum, and must not wait for the distant one that asks first.
    "ap-1 eu-1 eu-2 us-1 us-2, us-1, 900"
  })
  void one_election_replaces_the_leader(String voters, String leader, long limitMillis) {
    List<NodeId> ids = Stream.of(voters.split(" ")).map(NodeId::of).toList();
    for (long seed = 1; seed <= Scale.of(5, 20); seed++) {
      Failover failover = crash(seed, ids, NodeId.of(leader));

      assertThat(failover.terms()).as("terms with seed %s", seed).isOne();
      assertThat(failover.millis()).as("simulated ms with seed %s", seed).isLessThan(limitMillis);
    }
  }

  private static Failover crash(long seed, List<NodeId> ids, NodeId wanted) {
    try (Simulation sim = Simulation.of(SimulationOptions.seeded(seed).withBuggify(false))) {
      List<SimNode<ConsistentStore<String, String>>> nodes = start(sim, ids, wanted);
      RandomGenerator random = sim.random("writes");
      CompletableFuture<Long> written = new CompletableFuture<>();
      sim.every(
          Duration.ofMillis(20),
          () -> {
            ConsistentStore<String, String> store =
                nodes.get(random.nextInt(nodes.size())).service();
            CompletableFuture<?> put = store.put("key", "value");
            if (nodes.size() < ids.size()) {
              put.thenRun(() -> written.complete(store.node().status().term()));
            }
          });
      sim.run(Duration.ofMillis(2_000 + random.nextInt(100)));
      var before = nodes.get(0).service().node().status();
      long crashNanos = sim.nowNanos();
      nodes.remove(ids.indexOf(before.leader().orElseThrow())).crash();
      long term = sim.await(written, LIMIT);
      return new Failover(term - before.term(), (sim.nowNanos() - crashNanos) / 1_000_000);
    }
  }

  private static List<SimNode<ConsistentStore<String, String>>> start(
      Simulation sim, List<NodeId> ids, NodeId wanted) {
    ids.forEach(id -> sim.network().zone(id.value().split("-")[0], id));
    sim.network()
        .roundTrip("eu", "us", Duration.ofMillis(80))
        .roundTrip("us", "ap", Duration.ofMillis(150))
        .roundTrip("eu", "ap", Duration.ofMillis(220));
    List<SimNode<ConsistentStore<String, String>>> nodes = new ArrayList<>();
    for (NodeId id : ids) {
      nodes.add(
          sim.node(
              id,
              node ->
                  ConsistentStore.open(Raft.open(node), "kv", ids, Codec.STRING, Codec.STRING)));
    }
    nodes.forEach(node -> sim.await(node.service().ready(), LIMIT));
    sim.run(Duration.ofSeconds(5));
    NodeId leader = nodes.get(0).service().node().status().leader().orElseThrow();
    if (!leader.equals(wanted)) {
      sim.await(nodes.get(ids.indexOf(leader)).service().node().transferLeadership(wanted), LIMIT);
    }
    return nodes;
  }
}
