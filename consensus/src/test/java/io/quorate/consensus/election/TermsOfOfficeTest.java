package io.quorate.consensus.election;

import static org.assertj.core.api.Assertions.assertThat;

import io.quorate.consensus.raft.Raft;
import io.quorate.core.Environment;
import io.quorate.core.NodeId;
import io.quorate.core.sim.SimCluster;
import io.quorate.core.sim.SimNode;
import io.quorate.core.sim.Simulation;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.OptionalLong;
import java.util.random.RandomGenerator;
import org.junit.jupiter.api.Test;

class TermsOfOfficeTest {
  private static final List<NodeId> IDS = List.of(NodeId.of("a"), NodeId.of("b"), NodeId.of("c"));
  private static final Duration LEASE = Duration.ofSeconds(1);
  private static final int SEEDS = 6;

  /** The outcome of one seed: the number of tenures, and of overlapping ones. */
  private record Course(int terms, int overlaps) {}

  @Test
  void with_a_lease_no_two_nodes_are_in_office_at_a_time() {
    int terms = 0;
    for (long seed = 1; seed <= SEEDS; seed++) {
      Course course = storm(seed, LEASE);

      assertThat(course.overlaps).as("seed " + seed).isZero();
      terms += course.terms;
    }
    assertThat(terms).isGreaterThan(3 * SEEDS);
  }

  @Test
  void without_one_they_sometimes_are_which_the_same_storms_show() {
    int overlaps = 0;
    for (long seed = 1; seed <= SEEDS && overlaps == 0; seed++) {
      overlaps += storm(seed, Duration.ZERO).overlaps;
    }

    assertThat(overlaps).isPositive();
  }

  @Test
  void a_term_begins_a_tenth_after_the_lease_and_ends_a_lease_after_the_last_confirmation() {
    LeaderTenure tenure = new LeaderTenure(1_000);

    tenure.leads(5, OptionalLong.empty(), 0);
    assertThat(tenure.token(1_100)).isEmpty();
    tenure.leads(5, OptionalLong.of(1_000), 1_050);
    assertThat(tenure.token(1_099)).isEmpty();
    assertThat(tenure.token(1_100)).hasValue(5);
    assertThat(tenure.token(1_999)).hasValue(5);
    assertThat(tenure.token(2_000)).isEmpty();
    tenure.leads(5, OptionalLong.of(2_500), 2_600);
    assertThat(tenure.token(2_600)).hasValue(5);
    tenure.follows();
    assertThat(tenure.token(2_600)).isEmpty();
  }

  private static Course storm(long seed, Duration lease) {
    try (Simulation simulation = Simulation.seeded(seed)) {
      RandomGenerator random = simulation.random("storm");
      List<SimNode<LeaderElection>> nodes = new ArrayList<>();
      for (NodeId id : IDS) {
        SimNode<LeaderElection> node = simulation.node(id, environment -> join(environment, lease));
        node.clock().driftPpm(random.nextInt(80_000) - 40_000);
        nodes.add(node);
      }
      int terms = 0;
      int overlaps = 0;
      long latest = -1;
      for (int step = 0; step < 4_000; step++) {
        simulation.run(Duration.ofMillis(10));
        if (random.nextInt(250) == 0) {
          disturb(simulation, nodes.get(random.nextInt(3)), random);
        }
        int inOffice = 0;
        for (SimNode<LeaderElection> node : nodes) {
          if (node.isRunning() && node.service().isLeader()) {
            inOffice++;
            long token = node.service().fencingToken().orElse(latest);
            terms += token > latest ? 1 : 0;
            latest = Math.max(latest, token);
          }
        }
        overlaps += inOffice > 1 ? 1 : 0;
      }
      return new Course(terms, overlaps);
    }
  }

  private static void disturb(
      Simulation simulation, SimNode<LeaderElection> node, RandomGenerator random) {
    switch (random.nextInt(5)) {
      case 0 -> node.pause(Duration.ofMillis(random.nextInt(3_000)));
      case 1 -> {
        node.crash();
        node.restart();
      }
      case 2 -> node.service().resign();
      default -> {
        simulation.network().isolate(node.id());
        simulation.at(
            Duration.ofMillis(500 + random.nextInt(4_000)), () -> simulation.network().heal());
      }
    }
  }

  private static LeaderElection join(Environment environment, Duration lease) {
    SimCluster.connect(environment, IDS);
    return LeaderElection.open(Raft.open(environment), "job", IDS, lease);
  }
}
