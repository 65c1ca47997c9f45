package io.quorate.consensus.election;

import static org.assertj.core.api.Assertions.assertThat;

import io.quorate.consensus.raft.Raft;
import io.quorate.consensus.store.ConsistentStore;
import io.quorate.core.Environment;
import io.quorate.core.NodeId;
import io.quorate.core.codec.Codec;
import io.quorate.core.sim.SimCluster;
import io.quorate.core.sim.SimNode;
import io.quorate.core.sim.Simulation;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.OptionalLong;
import org.junit.jupiter.api.Test;

class LeaderElectionTest extends SimCluster<LeaderElectionTest.Service> {
  private static final List<NodeId> IDS = ids("a", "b", "c");
  private static final Duration LIMIT = Duration.ofSeconds(20);
  private static final Duration TTL = Duration.ofSeconds(2);

  record Service(
      Environment environment,
      LeaderElection election,
      ConsistentStore<String, String> store) {}

  LeaderElectionTest() {
    super(Simulation.seeded(5), LIMIT);
    startAll(IDS, LeaderElectionTest::open);
  }

  @Test
  void one_node_leads_and_its_successor_has_a_higher_token() {
    SimNode<Service> first = awaitLeader();
    long token = simulation.await(first.service().election().confirm(), LIMIT);
    first.crash();
    SimNode<Service> second = awaitLeader();

    assertThat(second).isNotSameAs(first);
    assertThat(second.service().election().fencingToken().orElseThrow()).isGreaterThan(token);
  }

  @Test
  void by_default_a_leader_that_is_cut_off_ends_before_its_successor_begins() {
    for (int cut = 0; cut < 10; cut++) {
      SimNode<Service> first = awaitLeader();
      simulation.network().isolate(first.id());
      simulation.runUntil(
          () -> nodes.stream().anyMatch(n -> n != first && n.service().election().isLeader()),
          LIMIT);

      assertThat(first.service().election().isLeader()).isFalse();
      simulation.network().heal();
      simulation.run(Duration.ofSeconds(2));
    }
  }

  @Test
  void a_leader_that_resigns_is_followed_by_another() {
    SimNode<Service> first = awaitLeader();

    simulation.await(first.service().election().resign(), LIMIT);
    simulation.runUntil(
        () -> nodes.stream().anyMatch(n -> n != first && n.service().election().isLeader()),
        LIMIT);

    assertThat(first.service().election().isLeader()).isFalse();
  }

  @Test
  void a_leader_that_is_cut_off_cannot_confirm_and_soon_knows_it() {
    SimNode<Service> first = awaitLeader();
    simulation.network().isolate(first.id());
    var confirmed = first.service().election().confirm();
    simulation.run(Duration.ofSeconds(10));

    assertThat(confirmed).isCompletedExceptionally();
    assertThat(first.service().election().isLeader()).isFalse();
  }

  @Test
  void a_lock_has_one_holder_and_goes_to_another_when_the_holder_dies() {
    DistributedLock lockOfA = lock(0);
    DistributedLock lockOfB = lock(1);
    DistributedLock.Held held = simulation.await(lockOfA.tryAcquire(), LIMIT).orElseThrow();
    Optional<DistributedLock.Held> refused = simulation.await(lockOfB.tryAcquire(), LIMIT);
    simulation.run(TTL.multipliedBy(3));
    Optional<DistributedLock.Held> stillRefused = simulation.await(lockOfB.tryAcquire(), LIMIT);
    nodes.get(0).crash();
    simulation.run(TTL.multipliedBy(3));
    DistributedLock.Held next = simulation.await(lockOfB.tryAcquire(), LIMIT).orElseThrow();

    assertThat(refused).isEmpty();
    assertThat(stillRefused).isEmpty();
    assertThat(next.fencingToken()).isGreaterThan(held.fencingToken());
    next.close();
    simulation.run(Duration.ofSeconds(1));
    assertThat(simulation.await(lock(2).tryAcquire(), LIMIT)).isPresent();
  }

  @Test
  void listeners_hear_the_present_state_first_and_each_change_once() {
    List<OptionalLong> first = new ArrayList<>();
    List<OptionalLong> late = new ArrayList<>();
    LeaderElection election = nodes.get(0).service().election();
    election.listen(first::add);
    simulation.run(Duration.ofMillis(1));
    SimNode<Service> leader = awaitLeader();
    while (leader != nodes.get(0)) {
      simulation.await(leader.service().election().resign(), LIMIT);
      leader = awaitLeader();
    }
    simulation.run(Duration.ofSeconds(1));
    election.listen(late::add);
    NodeId learner = NodeId.of("learner");
    simulation.await(election.node().addLearner(learner, LIMIT), LIMIT);
    simulation.run(Duration.ofSeconds(1));
    OptionalLong token = election.fencingToken();
    nodes.get(0).stop();
    simulation.run(Duration.ofSeconds(1));

    assertThat(late).containsExactly(token, OptionalLong.empty());
    assertThat(first).startsWith(OptionalLong.empty()).endsWith(token, OptionalLong.empty());
    for (int i = 1; i < first.size(); i++) {
      assertThat(first.get(i)).isNotEqualTo(first.get(i - 1));
    }
  }

  private DistributedLock lock(int i) {
    Service service = nodes.get(i).service();
    return new DistributedLock(
        service.store(), "l", service.environment().self().value(), TTL);
  }

  private SimNode<Service> awaitLeader() {
    simulation.runUntil(() -> leader().isPresent(), LIMIT);
    return leader().orElseThrow();
  }

  private Optional<SimNode<Service>> leader() {
    return nodes.stream()
        .filter(SimNode::isRunning)
        .filter(node -> node.service().election().isLeader())
        .findFirst();
  }

  private static Service open(Environment environment) {
    connect(environment, IDS);
    Raft raft = Raft.open(environment);
    return new Service(
        environment,
        LeaderElection.open(raft, "election", IDS),
        ConsistentStore.open(raft, "store", IDS, Codec.STRING, Codec.STRING));
  }

  @Test
  void a_process_that_is_cut_off_no_longer_names_itself_as_the_leader() {
    SimNode<Service> node = nodes.get(0);
    LeaderElection election = LeaderElection.open(node.service().store(), "indexer", TTL);
    simulation.runUntil(election::isLeader, LIMIT);
    simulation.run(TTL);

    simulation.network().isolate(node.id());
    simulation.runUntil(() -> !election.isLeader(), LIMIT);

    assertThat(election.leader()).isEmpty();
  }
}
