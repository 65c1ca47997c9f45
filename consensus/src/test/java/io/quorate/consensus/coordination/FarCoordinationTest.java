package io.quorate.consensus.coordination;

import static org.assertj.core.api.Assertions.assertThat;

import io.quorate.consensus.raft.Raft;
import io.quorate.consensus.raft.RaftOptions;
import io.quorate.core.NodeId;
import io.quorate.core.sim.SimNode;
import io.quorate.core.sim.Simulation;
import io.quorate.core.sim.SimulationOptions;
import java.time.Duration;
import java.time.Instant;
import java.time.LocalTime;
import java.time.ZoneOffset;
import java.util.ArrayList;
import java.util.List;
import java.util.random.RandomGenerator;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Limits and daily jobs on three nodes in different regions. */
class FarCoordinationTest {
  private static final List<NodeId> IDS = List.of(NodeId.of("a"), NodeId.of("b"), NodeId.of("c"));
  private static final Duration SECOND = Duration.ofSeconds(1);

  private final List<SimNode<Coordination>> nodes = new ArrayList<>();
  private Simulation simulation;

  private void start(long seed, int roundTripMillis) {
    simulation = Simulation.of(SimulationOptions.seeded(seed).withBuggify(false));
    Duration roundTrip = Duration.ofMillis(roundTripMillis);
    IDS.forEach(id -> simulation.network().zone(id.value(), id));
    simulation
        .network()
        .roundTrip("a", "b", roundTrip)
        .roundTrip("a", "c", roundTrip)
        .roundTrip("b", "c", roundTrip);
    RaftOptions options =
        roundTripMillis > 300
            ? RaftOptions.defaults().withElectionTimeout(roundTrip.multipliedBy(2))
            : RaftOptions.defaults();
    nodes.clear();
    for (NodeId id : IDS) {
      nodes.add(simulation.node(id, node -> Coordination.open(Raft.open(node, options), IDS)));
    }
    simulation.run(Duration.ofSeconds(15));
  }

  @AfterEach
  void close() {
    simulation.close();
  }

  private SharedLimit limit(SimNode<Coordination> node) {
    return node.service().limit("calls", 100, SECOND);
  }

  @Test
  void followers_get_their_permits_although_the_leader_writes_meanwhile() {
    hardly_a_call_is_refused(300, 20);
  }

  @ParameterizedTest
  @Tag("campaign")
  @CsvSource({"80, 45", "150, 30", "500, 10"})
  void hardly_a_call_is_refused(int roundTripMillis, int perSecond) {
    start(1, roundTripMillis);
    List<SharedLimit> limits = nodes.stream().map(this::limit).toList();
    RandomGenerator random = simulation.random("calls");
    int refused = 0;

    // The first 15 seconds do not count.
    for (int call = -15 * perSecond; call < 20 * perSecond; call++) {
      simulation.run(SECOND.dividedBy(perSecond));
      refused += limits.get(random.nextInt(3)).tryAcquire() || call < 0 ? 0 : 1;
    }

    assertThat(100 * refused).isLessThan(20 * perSecond);
  }

  @Test
  void concurrent_claims_never_exceed_the_limit() {
    takeAllInBursts(1, false);
  }

  @Test
  @Tag("campaign")
  void claims_never_exceed_the_limit_while_nodes_pause_and_lose_their_connections() {
    for (long seed = 0; seed < 25; seed++) {
      takeAllInBursts(seed, true);
      simulation.close();
    }
  }

  /** All processes want most of the limit at the same moments. */
  private void takeAllInBursts(long seed, boolean faults) {
    start(seed, 80);
    List<SharedLimit> limits = nodes.stream().map(this::limit).toList();
    UsedPermits used = new UsedPermits(simulation, 100, SECOND);
    RandomGenerator random = simulation.random("faults");
    for (int step = 0; step < 1_500; step++) {
      simulation.run(Duration.ofMillis(20));
      for (SharedLimit limit : limits) {
        if (step % 300 == 250) {
          limit.acquire(60, SECOND).thenAccept(granted -> used.add(granted ? 60 : 0));
        } else if (step % 300 < 100 && limit.tryAcquire(2)) {
          used.add(2);
        }
      }
      if (faults && random.nextInt(100) == 0) {
        NodeId one = IDS.get(random.nextInt(3));
        NodeId other = IDS.get((IDS.indexOf(one) + 1 + random.nextInt(2)) % 3);
        Duration length = Duration.ofMillis(random.nextInt(7_000));
        switch (random.nextInt(3)) {
          case 0 -> simulation.node(one).pause(length);
          case 1 -> simulation.network().clog(one, other, length);
          default -> simulation.network().breakConnections(one, other);
        }
      }
    }
    used.check();
    assertThat(used.sum()).isGreaterThan(faults ? 0 : 500);
  }

  @Test
  void a_daily_job_that_ends_while_its_process_closes_is_not_repeated() {
    start(1, 500);
    Instant now = Instant.ofEpochMilli(nodes.get(0).clock().wallMillis());
    LocalTime soon = LocalTime.ofInstant(now.plusSeconds(20), ZoneOffset.UTC).withNano(0);
    List<NodeId> runs = new ArrayList<>();
    for (SimNode<Coordination> node : nodes) {
      node.service().daily("report", soon, ZoneOffset.UTC, run -> runs.add(node.id()));
    }
    simulation.runUntil(() -> !runs.isEmpty(), Duration.ofMinutes(1));

    nodes.get(IDS.indexOf(runs.get(0))).service().close();
    simulation.run(Duration.ofMinutes(2));

    assertThat(runs).hasSize(1);
  }
}
