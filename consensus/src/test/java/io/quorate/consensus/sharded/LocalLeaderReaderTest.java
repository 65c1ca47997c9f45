package io.quorate.consensus.sharded;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.quorate.consensus.raft.RaftOptions;
import io.quorate.consensus.raft.Read;
import io.quorate.consensus.raft.Role;
import io.quorate.consensus.raft.client.ClientService;
import io.quorate.consensus.store.Scan;
import io.quorate.consensus.store.Versioned;
import io.quorate.consensus.store.access.LocalAccess;
import io.quorate.consensus.store.access.LocalStores;
import io.quorate.core.AgreedValue;
import io.quorate.core.Environment;
import io.quorate.core.RefusedException;
import io.quorate.core.codec.Codec;
import io.quorate.core.future.FailureInspector;
import io.quorate.core.lifecycle.Scope;
import io.quorate.core.sim.SimNode;
import io.quorate.core.sim.Simulation;
import io.quorate.core.sim.SimulationOptions;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.stream.IntStream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** A get on the leader of its shard reads the replica directly, and stays linearizable. */
class LocalLeaderReaderTest {
  private static final ShardOptions OPTIONS = new ShardOptions(4, 3, Optional.empty());
  private static final Duration SETTLING = Duration.ofSeconds(10);

  private final Simulation simulation =
      Simulation.of(SimulationOptions.seeded(1).withBuggify(false));
  private ShardCluster cluster;

  /** The reads that a reader from {@link #readerOn} has passed to the clients. */
  private int clientReads;

  @AfterEach
  void close() {
    simulation.close();
  }

  @Test
  void a_get_on_the_leader_needs_no_request_of_a_client() {
    form(3);
    long version = cluster.await(cluster.store(0).put("ada", 7L));
    refuseClients();

    assertThat(cluster.await(cluster.store(leaderOf("ada")).get("ada")))
        .contains(new Versioned<>(7L, version));
  }

  @Test
  void a_get_with_a_lease_completes_after_the_call_so_that_chains_of_gets_do_not_recurse() {
    form(3);
    ShardedStore<String, Long> leader = cluster.store(leaderOf("ada"));
    cluster.await(leader.put("ada", 7L));
    cluster.await(leader.get("ada"));

    CompletableFuture<Optional<Versioned<Long>>> get = leader.get("ada", Read.LEASE);

    assertThat(get).isNotDone();
    assertThat(cluster.await(get).orElseThrow().value()).isEqualTo(7);
  }

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void a_get_finds_the_writes_of_a_committed_transaction_whose_caller_has_died(boolean onDisk) {
    form(3);
    cluster.restartAll(onDisk);
    simulation.run(SETTLING);
    String other = keyOutsideShardOf("ada");
    int lockedRounds = 0;
    for (int round = 0; round < 30; round++) {
      SimNode<ShardedStore<String, Long>> client = cluster.client("client-" + round);
      cluster.await(ShardCluster.transfer(client.service(), "ada", other));
      ShardCluster.transfer(client.service(), "ada", other);
      simulation.run(Duration.ofNanos(500_000L * round));
      client.crash();
      simulation.run(Duration.ofMillis(100));
      lockedRounds += cluster.storedItems(OPTIONS, ShardKeyFormat::isLock).size() == 1 ? 1 : 0;

      assertThat(valueOnLeader("ada") + valueOnLeader(other)).as("round %d", round).isZero();
    }
    assertThat(lockedRounds).as("rounds that left one key locked").isPositive();
  }

  @Test
  void a_deposed_leader_returns_no_stale_value_and_fails_within_the_timeout() {
    form(3);
    cluster.await(cluster.store(0).put("ada", 1L));
    int deposed = leaderOf("ada");
    cluster.nodes.get(deposed).pause(ShardCluster.LIMIT);
    cluster.await(cluster.store((deposed + 1) % 3).put("ada", 2L));
    simulation.network().isolate(cluster.ids.get(deposed));
    cluster.nodes.get(deposed).resume();
    assertThat(replicaOf("ada", deposed).node().status().role()).isEqualTo(Role.LEADER);

    CompletableFuture<?> get = cluster.store(deposed).get("ada");
    simulation.run(RaftOptions.defaults().operationTimeout().plusMillis(50));

    assertThat(get).isCompletedExceptionally();
    assertThatThrownBy(get::join)
        .extracting(FailureInspector::cause)
        .isInstanceOf(RefusedException.class);
  }

  @Test
  void every_get_finds_the_last_write_while_the_shard_moves_away_from_its_leader() {
    form(4);
    int leaving = leaderOf("ada");
    ShardedStore<String, Long> reader = cluster.store(leaving);
    CompletableFuture<Void> moved =
        reader.removeMember(cluster.ids.get(leaving), ShardCluster.LIMIT);

    String group = ShardHost.group("accounts", shardOf("ada"));
    LocalStores replicas = LocalStores.of(cluster.nodes.get(leaving).environment());
    for (long value = 0; value < 2_000 && replicas.find(group).isPresent(); value++) {
      cluster.await(cluster.store(3).put("ada", value));
      assertThat(cluster.await(reader.get("ada")).orElseThrow().value()).isEqualTo(value);
      simulation.run(Duration.ofMillis(10));
    }
    cluster.await(moved);
    cluster.await(cluster.store(3).put("ada", -1L));

    assertThat(replicas.find(group)).isEmpty();
    assertThat(cluster.await(reader.get("ada")).orElseThrow().value()).isEqualTo(-1);
  }

  @Test
  void a_leader_that_the_layout_no_longer_names_is_not_read_directly() {
    form(4);
    int leader = leaderOf("ada");
    // The shard cannot move while its new owner is down.
    cluster.nodes.get(3).crash();
    AgreedValue<byte[]> layout = cluster.layout();
    AgreedValue.Version<byte[]> present = cluster.await(layout.read()).orElseThrow();
    ShardLayout next =
        ShardLayout.decode(present.value())
            .with(cluster.ids.get(3))
            .without(cluster.ids.get(leader));
    cluster.await(layout.compareAndSet(present.version(), next.encode()));
    simulation.run(SETTLING);
    refuseClients();

    CompletableFuture<?> get = cluster.store(leader).get("ada");
    simulation.run(SETTLING);

    assertThat(replicaOf("ada", leader).node().status().role()).isEqualTo(Role.LEADER);
    assertThat(get).isCompletedExceptionally();
  }

  @Test
  void the_late_answer_of_a_replica_counts_if_no_other_member_answers() {
    form(3);
    cluster.await(cluster.store(0).put("ada", 7L));
    int leader = leaderOf("ada");
    refuseClients();
    simulation.network().isolate(cluster.ids.get(leader));

    CompletableFuture<Optional<Versioned<Long>>> get = cluster.store(leader).get("ada");
    simulation.run(Duration.ofSeconds(2));
    assertThat(get).isNotDone();
    simulation.network().heal();

    assertThat(cluster.await(get).orElseThrow().value()).isEqualTo(7);
  }

  @Test
  void followers_and_weak_reads_use_the_client() {
    form(3);
    LocalLeaderReader leader = readerOn(leaderOf("ada"));

    read(leader, Read.LINEARIZABLE);
    assertThat(clientReads).isZero();

    read(leader, Read.atLeast(0));
    read(readerOn((leaderOf("ada") + 1) % 3), Read.LINEARIZABLE);
    assertThat(clientReads).isEqualTo(2);
  }

  @Test
  void the_client_takes_over_from_a_replica_that_does_not_answer_and_keeps_the_reads_for_a_while() {
    form(3);
    int node = leaderOf("ada");
    LocalLeaderReader leader = readerOn(node);
    simulation.network().isolate(cluster.ids.get(node));
    long startNanos = simulation.nowNanos();

    read(leader, Read.LINEARIZABLE);
    assertThat(clientReads).isEqualTo(1);
    assertThat(Duration.ofNanos(simulation.nowNanos() - startNanos))
        .isLessThan(Duration.ofMillis(1_500));

    simulation.network().heal();
    simulation.run(SETTLING);
    assertThat(replicaOf("ada", node).node().status().role()).isEqualTo(Role.LEADER);
    read(leader, Read.LINEARIZABLE);
    assertThat(clientReads).isEqualTo(2);

    simulation.run(Duration.ofSeconds(30));
    read(leader, Read.LINEARIZABLE);
    assertThat(clientReads).isEqualTo(2);
  }

  /** Starts {@code size} nodes, and forms the store on the first three. */
  private void form(int size) {
    cluster = new ShardCluster(simulation, size, RaftOptions.defaults()).form(3, OPTIONS);
    simulation.run(SETTLING);
  }

  /** Makes the members of all groups refuse the requests of clients. */
  private void refuseClients() {
    cluster.nodes.stream()
        .filter(SimNode::isRunning)
        .forEach(node -> ClientService.of(node.environment()).serve(null));
  }

  private int shardOf(String key) {
    return cluster.store(0).layout().orElseThrow().shardOf(Codec.STRING.encode(key));
  }

  private String keyOutsideShardOf(String key) {
    return IntStream.range(0, 100)
        .mapToObj(number -> "key-" + number)
        .filter(other -> shardOf(other) != shardOf(key))
        .findFirst()
        .orElseThrow();
  }

  private int leaderOf(String key) {
    int node = cluster.ids.indexOf(cluster.store(0).preferredNode(key).orElseThrow());
    assertThat(replicaOf(key, node).node().status().role()).isEqualTo(Role.LEADER);
    return node;
  }

  private LocalAccess replicaOf(String key, int node) {
    return LocalStores.of(cluster.nodes.get(node).environment())
        .get(ShardHost.group("accounts", shardOf(key)));
  }

  private long valueOnLeader(String key) {
    return cluster.await(cluster.store(leaderOf(key)).get(key)).orElseThrow().value();
  }

  /** A reader of the shard of "ada", whose clients answer at once. */
  private LocalLeaderReader readerOn(int node) {
    Environment environment = cluster.nodes.get(node).environment();
    LocalLeaderReader reader =
        new LocalLeaderReader(
            environment,
            new Scope(environment.eventLoop("test"), environment.clock(), "test"),
            RaftOptions.defaults(),
            (shard, key, mode) -> {
              clientReads++;
              return CompletableFuture.completedFuture(new Scan<>(0, List.of()));
            });
    reader.add(shardOf("ada"), replicaOf("ada", node));
    return reader;
  }

  private void read(LocalLeaderReader reader, Read mode) {
    cluster.await(reader.read(shardOf("ada"), Codec.STRING.encode("ada"), mode));
  }
}
