package io.quorate.consensus.store;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.quorate.consensus.raft.Raft;
import io.quorate.consensus.raft.RaftOptions;
import io.quorate.consensus.raft.Read;
import io.quorate.core.NodeId;
import io.quorate.core.OperationException;
import io.quorate.core.codec.Codec;
import io.quorate.core.sim.NetworkOptions;
import io.quorate.core.sim.SimNode;
import io.quorate.core.sim.Simulation;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/** A follower that has other options than the leader, or an older state. */
class UnequalMembersTest {
  private static final List<NodeId> IDS = List.of(NodeId.of("a"), NodeId.of("b"), NodeId.of("c"));
  private static final Duration LIMIT = Duration.ofSeconds(30);

  private final Simulation simulation = Simulation.seeded(8);
  private RaftOptions options = RaftOptions.defaults();
  private final SimNode<ConsistentStore<String, String>> leaderNode;
  private final ConsistentStore<String, String> leader;
  private final SimNode<ConsistentStore<String, String>> follower;

  UnequalMembersTest() {
    List<SimNode<ConsistentStore<String, String>>> nodes = IDS.stream().map(this::start).toList();
    await(nodes.get(0).service().ready());
    int index = IDS.indexOf(nodes.get(0).service().node().status().leader().orElseThrow());
    leaderNode = nodes.get(index);
    leader = leaderNode.service();
    follower = nodes.get((index + 1) % 3);
    await(leader.put("k", "old"));
    simulation.run(Duration.ofSeconds(1));
  }

  @AfterEach
  void close() {
    simulation.close();
  }

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void a_shorter_session_timeout_does_not_make_a_replica_skip_commands(boolean fromSnapshot) {
    if (fromSnapshot) {
      await(follower.service().node().snapshot());
    }
    options = options.withSessionTimeout(Duration.ofSeconds(10));
    follower.stop();
    follower.restart();
    simulation.run(LIMIT);

    await(leader.put("k", "new"));

    assertThat(await(follower.service().get("k")).map(Versioned::value)).contains("new");
  }

  @Test
  void a_stale_read_on_a_member_that_is_catching_up_is_not_older_than_its_bound() {
    await(follower.service().node().snapshot());
    follower.stop();
    for (int i = 0; i < 10; i++) {
      await(leader.put("large", "x".repeat(900_000)));
    }
    await(leader.put("k", "new"));
    simulation.run(LIMIT);
    follower.restart();

    simulation.runUntil(() -> follower.service().node().status().leader().isPresent(), LIMIT);

    assertThat(
            await(follower.service().get("k", Read.stale(Duration.ofSeconds(1))))
                .map(Versioned::value))
        .contains("new");
  }

  @ParameterizedTest
  @CsvSource({"0, false", "600, false", "0, true", "600, true"})
  void a_member_that_is_cut_off_answers_stale_reads_up_to_their_bound(
      int idleSeconds, boolean leads) {
    ConsistentStore<String, String> store = leads ? leader : follower.service();
    Read stale = Read.stale(Duration.ofMinutes(1));
    simulation.run(Duration.ofSeconds(idleSeconds));
    simulation.network().isolate(store.environment().self());

    simulation.run(Duration.ofSeconds(50));
    assertThat(await(store.get("k", stale))).isPresent();
    simulation.run(Duration.ofSeconds(11));
    assertThatThrownBy(() -> await(store.get("k", stale)))
        .hasStackTraceContaining("no leader heard within PT1M");
  }

  @Test
  void a_leader_with_a_longer_election_timeout_returns_no_old_value_by_its_lease() {
    options = options.withElectionTimeout(Duration.ofMillis(1_500));
    follower.stop();
    follower.restart();
    ConsistentStore<String, String> patient = follower.service();
    await(patient.ready());
    await(leader.node().transferLeadership(follower.id()));
    simulation.run(Duration.ofSeconds(1));
    await(patient.put("k", "old"));
    assertThat(patient.node().status().leader()).contains(follower.id());

    simulation.network().isolate(follower.id());
    await(leader.put("k", "new"));

    assertThatThrownBy(() -> await(patient.get("k", Read.LEASE)))
        .hasCauseInstanceOf(OperationException.class);
  }

  @Test
  void a_distant_member_receives_a_snapshot_although_the_leader_keeps_taking_newer_ones() {
    follower.stop();
    follower.wipe();
    for (int i = 0; i < 7; i++) {
      await(leader.put("large" + i, "x".repeat(900_000)));
    }
    await(leader.node().snapshot());
    NetworkOptions far =
        NetworkOptions.lan().withLatency(Duration.ofMillis(75), Duration.ofMillis(1));
    simulation.network().options(leaderNode.id(), follower.id(), far);
    simulation.network().options(follower.id(), leaderNode.id(), far);
    follower.restart();
    simulation.every(
        Duration.ofSeconds(2),
        () -> {
          simulation.network().breakConnections(leaderNode.id(), follower.id());
          leader.put("k", "new").thenCompose(version -> leader.node().snapshot());
        });

    simulation.runUntil(
        () -> follower.service().node().status().appliedIndex() > 0, LIMIT.multipliedBy(2));

    simulation.run(LIMIT);
    simulation.runUntil(
        () -> leaderNode.disk().paths().stream().filter(p -> p.contains("snapshot-")).count() == 1,
        LIMIT);
  }

  @Test
  void a_leader_that_was_paused_returns_no_value_beyond_the_bound() {
    leaderNode.pause(LIMIT);
    simulation.run(Duration.ofSeconds(5));
    await(follower.service().put("k", "new"));

    assertThat(await(leader.get("k", Read.stale(Duration.ofSeconds(1)))).map(Versioned::value))
        .contains("new");
  }

  @Test
  void clients_do_not_read_from_a_member_that_is_still_empty() {
    follower.crash();
    follower.wipe();
    IDS.stream()
        .filter(id -> !id.equals(follower.id()))
        .forEach(id -> simulation.network().block(id, follower.id()));
    follower.restart();

    for (int i = 0; i < 8; i++) {
      SimNode<ConsistentStore<String, String>> client =
          simulation.node(
              NodeId.of("g" + i),
              environment ->
                  ConsistentStore.remote(environment, "kv", IDS, Codec.STRING, Codec.STRING));
      assertThat(await(client.service().get("k", Read.LOCAL))).isPresent();
    }
  }

  private SimNode<ConsistentStore<String, String>> start(NodeId id) {
    return simulation.node(
        id,
        environment ->
            ConsistentStore.open(
                Raft.open(environment, options), "kv", IDS, Codec.STRING, Codec.STRING));
  }

  private <T> T await(CompletableFuture<T> future) {
    return simulation.await(future, LIMIT);
  }
}
