package io.quorate.consensus.store;

import static org.assertj.core.api.Assertions.assertThat;

import io.quorate.consensus.raft.Raft;
import io.quorate.consensus.raft.RaftOptions;
import io.quorate.consensus.raft.RaftStatus;
import io.quorate.consensus.raft.Read;
import io.quorate.consensus.raft.Role;
import io.quorate.consensus.raft.client.NodeQueryClient;
import io.quorate.consensus.raft.node.RaftGroupHost;
import io.quorate.consensus.store.lease.LeaseHandoffWait;
import io.quorate.core.NodeId;
import io.quorate.core.codec.Codec;
import io.quorate.core.scale.Scale;
import io.quorate.core.sim.SimCluster;
import io.quorate.core.sim.Simulation;
import io.quorate.core.sim.SimulationOptions;
import io.quorate.core.storage.Storage;
import io.quorate.core.storage.StorageFile;
import java.time.Duration;
import java.util.DoubleSummaryStatistics;
import java.util.List;
import java.util.Locale;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.function.BooleanSupplier;
import java.util.function.Supplier;
import java.util.random.RandomGenerator;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/** Tests a store with default options whose three members are far from each other. */
class RegionsTest extends SimCluster<ConsistentStore<String, byte[]>> {
  private static final List<String> ZONES = List.of("us", "eu", "asia");
  private static final List<NodeId> IDS = ZONES.stream().map(NodeId::of).toList();
  private static final Duration LIMIT = Duration.ofMinutes(2);

  RegionsTest() {
    super(Simulation.of(SimulationOptions.seeded(8).withBuggify(false)), LIMIT);
  }

  private void start(RaftOptions options, boolean onDisk) {
    ZONES.forEach(zone -> simulation.network().zone(zone, NodeId.of(zone)));
    startAll(
        IDS,
        environment ->
            ConsistentStore.open(
                Raft.open(environment, options),
                "kv",
                IDS,
                Codec.STRING,
                Codec.BYTES,
                new StoreOptions(onDisk)));
  }

  private void distances(int usToEu, int usToAsia, int euToAsia) {
    simulation
        .network()
        .roundTrip("us", "eu", Duration.ofMillis(usToEu))
        .roundTrip("us", "asia", Duration.ofMillis(usToAsia))
        .roundTrip("eu", "asia", Duration.ofMillis(euToAsia));
  }

  private ConsistentStore<String, byte[]> store(int node) {
    return nodes.get(node).service();
  }

  private RaftStatus status(int node) {
    return store(node).node().status();
  }

  private double millisOf(Supplier<CompletableFuture<?>> operation) {
    long startNanos = simulation.nowNanos();
    await(operation.get());
    return (simulation.nowNanos() - startNanos) / 1e6;
  }

  @ParameterizedTest
  @CsvSource({"80, 150, 220", "150, 150, 150", "250, 250, 250", "300, 300, 300"})
  void a_leader_stays_through_rest_and_work_and_is_replaced_after_a_crash(
      int first, int second, int third) {
    distances(first, second, third);
    start(RaftOptions.defaults(), false);
    await(store(0).ready());
    simulation.run(Duration.ofSeconds(5));
    long term = status(0).term();

    RandomGenerator random = simulation.random("pauses");
    for (int i = 0; i < Scale.of(30, 100); i++) {
      await(store(i % 3).put("key", new byte[100]));
      await(store(random.nextInt(3)).get("key"));
      simulation.run(Duration.ofMillis(random.nextInt(i % 2 == 0 ? 600 : 6_000)));
    }

    assertThat(status(0).term()).isEqualTo(term);
    int leader = IDS.indexOf(status(0).leader().orElseThrow());
    nodes.get(leader).crash();
    assertThat(millisOf(() -> store((leader + 1) % 3).put("key", new byte[1])))
        .isLessThan(1_000 + 8 * third);
  }

  @ParameterizedTest
  @ValueSource(ints = {80, 220, 300})
  void an_idle_group_rests_at_any_distance(int roundTrip) {
    distances(roundTrip, roundTrip, roundTrip);
    start(RaftOptions.defaults(), false);
    await(store(0).ready());
    await(store(0).put("key", new byte[1]));
    simulation.run(Duration.ofSeconds(10));

    for (int i = 0; i < 50; i++) {
      simulation.run(Duration.ofMillis(70));
      assertThat(nodes)
          .allMatch(node ->
              RaftGroupHost.open(node.environment(), Optional.empty()).restingGroups() == 1);
    }
  }

  @ParameterizedTest
  @ValueSource(ints = {0, 1, 2})
  void in_the_preferred_zone_a_write_takes_one_round_trip_and_a_lease_read_none(int preferred) {
    distances(80, 150, 220);
    start(RaftOptions.defaults().withLeaderZone(ZONES.get(preferred)), false);
    await(store(0).ready());
    nodes.get(preferred).crash();
    simulation.run(Duration.ofSeconds(5));
    nodes.get(preferred).restart();
    simulation.run(Duration.ofSeconds(10));
    assertThat(status(preferred).role()).isEqualTo(Role.LEADER);
    await(store(preferred).put("key", new byte[1]));

    double nearest = preferred == 2 ? 150 : 80;
    assertThat(millisOf(() -> store(preferred).put("key", new byte[1])))
        .isBetween(nearest, 1.2 * nearest);
    assertThat(millisOf(() -> store(preferred).get("key", Read.LEASE))).isLessThan(1);
  }

  @Tag("campaign")
  @ParameterizedTest
  @CsvSource({"1, false", "150, false", "300, false", "150, true"})
  void a_snapshot_uses_most_of_the_link_and_delays_writes_little(int roundTrip, boolean onDisk) {
    int megabits = 100;
    start(RaftOptions.defaults().withLeaderZone("us"), onDisk);
    int values = Math.max(80, megabits * 6 / 10);
    for (int i = 0; i < values; i++) {
      await(store(0).put("key-" + i, new byte[500_000]));
    }
    simulation.run(Duration.ofSeconds(5));
    await(store(0).node().snapshot());
    distances(roundTrip, roundTrip, roundTrip);
    simulation.network().bandwidth(megabits * 1_000_000L);
    simulation.run(Duration.ofSeconds(10));
    double usualMillis = millisOf(() -> store(0).put("small", new byte[1]));
    long index = status(0).appliedIndex();

    nodes.get(2).wipe();

    nodes.get(2).restart();
    // The rate is measured on the receiver's disk, after the window has grown.
    long bytes = values * 500_000L;
    long startBytes = simulation.network().sentBytes();
    awaitStored(bytes * 55 / 100);
    long fromNanos = simulation.nowNanos();
    DoubleSummaryStatistics writeMillis = new DoubleSummaryStatistics();
    boolean[] measured = {false};
    writeUntil(() -> measured[0], writeMillis);
    awaitStored(bytes * 95 / 100);
    measured[0] = true;
    double share = 0.4 * bytes * 8e3 / (simulation.nowNanos() - fromNanos) / megabits;
    simulation.runUntil(() -> status(2).appliedIndex() >= index, LIMIT);

    System.out.printf(
        Locale.ROOT,
        "%d Mbit/s, %d ms: %.0f %% of the link; a write takes %.1f ms, usually %.1f ms%n",
        megabits,
        roundTrip,
        100 * share,
        writeMillis.getAverage(),
        usualMillis);
    assertThat(share).isGreaterThan(0.7);
    assertThat(writeMillis.getAverage()).isPositive().isLessThan(2 * usualMillis);
    assertThat(simulation.network().sentBytes() - startBytes).isLessThan(bytes * 11 / 10);
    assertThat(await(store(2).get("key-" + (values - 1), Read.LOCAL))).isPresent();
  }

  private void awaitStored(long bytes) {
    long endNanos = simulation.nowNanos() + LIMIT.toNanos();
    while (storedBytes() < bytes) {
      assertThat(simulation.nowNanos()).isLessThan(endNanos);
      simulation.run(Duration.ofMillis(1));
    }
  }

  private long storedBytes() {
    Storage storage = nodes.get(2).environment().storage();
    long bytes = 0;
    for (String name : storage.list("raft/kv")) {
      try (StorageFile file = storage.openToRead("raft/kv/" + name)) {
        bytes += file.size();
      }
    }
    return bytes;
  }

  private void writeUntil(BooleanSupplier done, DoubleSummaryStatistics millis) {
    long startNanos = simulation.nowNanos();
    store(0)
        .put("small", new byte[1])
        .thenRun(() -> {
          millis.accept((simulation.nowNanos() - startNanos) / 1e6);
          if (!done.getAsBoolean()) {
            writeUntil(done, millis);
          }
        });
  }

  @Test
  void a_far_node_waits_for_the_deletion_of_its_kept_values() {
    Duration election = Duration.ofSeconds(4);
    start(
        RaftOptions.defaults()
            .withLeaderZone("us")
            .withElectionTimeout(election)
            .withOperationTimeout(LIMIT),
        false);
    await(store(2).ready());
    simulation.run(Duration.ofSeconds(10));
    distances(1, 1_800, 1_800);
    simulation.run(Duration.ofSeconds(30));
    Kept kept = await(store(2).keep("owner", new byte[1], Duration.ofMinutes(1)));

    simulation.run(Duration.ofSeconds(1));
    kept.close();
    CompletableFuture<Void> deleted = LeaseHandoffWait.of(kept);
    await(LeaseHandoffWait.limit(nodes.get(2).environment(), deleted));

    assertThat(deleted).isCompleted();
  }

  @Test
  void a_far_node_answers_a_repeated_query() {
    start(RaftOptions.defaults(), false);
    await(store(0).ready());
    distances(1, 2_500, 2_500);
    NodeQueryClient queries = new NodeQueryClient(nodes.get(0).environment());
    List<NodeId> far = IDS.subList(2, 3);

    await(queries.zones(far));
    await(queries.zones(far));

    assertThat(await(queries.zones(far))).containsValue("asia");
  }

  @Tag("slow")
  @ParameterizedTest
  @ValueSource(ints = {2, 12})
  void a_download_outlasts_pauses_while_newer_snapshots_appear(int pauseSeconds) {
    start(RaftOptions.defaults().withLeaderZone("us"), false);
    int values = 20;
    for (int i = 0; i < values; i++) {
      await(store(0).put("key-" + i, new byte[500_000]));
    }
    simulation.run(Duration.ofSeconds(5));
    await(store(0).node().snapshot());
    distances(1, 150, 150);
    simulation.network().bandwidth("us", "asia", 4_000_000);
    long index = status(0).appliedIndex();
    nodes.get(2).wipe();
    nodes.get(2).restart();

    // The link needs 20 s for the snapshot, and each round gives it 8 s.
    for (int round = 0; round < 4; round++) {
      simulation.run(Duration.ofSeconds(8));
      await(store(0).put("small", new byte[1]));
      await(store(0).node().snapshot());
      nodes.get(2).pause(Duration.ofSeconds(pauseSeconds));
      simulation.run(Duration.ofSeconds(pauseSeconds));
    }

    assertThat(status(2).appliedIndex()).isGreaterThanOrEqualTo(index);
  }
}
