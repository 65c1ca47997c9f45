package io.quorate.examples.overload;

import static org.assertj.core.api.Assertions.assertThat;

import io.quorate.consensus.cluster.Cluster;
import io.quorate.consensus.cluster.ClusterOptions;
import io.quorate.consensus.raft.RaftOptions;
import io.quorate.core.NodeId;
import io.quorate.core.codec.Codec;
import io.quorate.core.sim.SimCluster;
import io.quorate.core.sim.Simulation;
import io.quorate.core.sim.SimulationOptions;
import io.quorate.replication.eventual.EventualStore;
import io.quorate.replication.quorum.QuorumStore;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.function.IntFunction;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.Arguments;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.EnumSource;
import org.junit.jupiter.params.provider.MethodSource;
import org.junit.jupiter.params.provider.ValueSource;

/**
 * A simulated cluster with narrow links, in one rack or three regions, in which each node holds a
 * lock. One node or all three offer each store, or a topic, three times as many values of 20 kB as
 * a link carries to two replicas. Prints the outcomes.
 */
@Tag("slow")
class OverloadTest {
  private static final String REGIONS = "eu-1 us-1 ap-1";
  private static final String SIX = REGIONS + " eu-2 us-2 ap-2";
  private static final String RACK = "eu-1 eu-2 eu-3";
  private static final long BITS_PER_SECOND = 20_000_000;
  private static final byte[] VALUE = new byte[20_000];

  /** The values that one link carries in a second. */
  private static final int LINK = 125;

  private static final int SECONDS = 15;

  private static final long SEED = Long.getLong("test.seed", 1);

  private Simulation sim = simulation(SEED);
  private final List<Cluster> clusters = new ArrayList<>();
  private final List<List<Kind.Calls>> calls = new ArrayList<>();
  private final List<CompletableFuture<?>> losses = new ArrayList<>();
  private List<NodeId> ids;
  private long term;

  private static Simulation simulation(long seed) {
    return Simulation.of(SimulationOptions.seeded(seed).withBuggify(false));
  }

  static Stream<Arguments> writers() {
    return Stream.of(REGIONS, RACK)
        .flatMap(nodes ->
            Stream.of(Kind.values())
                .flatMap(
                    kind -> Stream.of(1, 3).map(writers -> Arguments.of(nodes, kind, writers))));
  }

  @ParameterizedTest
  @MethodSource("writers")
  void surplus_writes_are_refused_and_the_link_stays_in_use(String nodes, Kind kind, int writers) {
    // In this case, the unknown outcomes of one run vary between 1 and 7 %.
    int runs = nodes.equals(REGIONS) && kind == Kind.QUORUM && writers == 3 ? 10 : 1;
    long unknown = 0;
    long offered = 0;
    for (int run = 0; run < runs; run++) {
      OverloadTest fresh = new OverloadTest();
      fresh.sim.close();
      fresh.sim = simulation(SEED + run);
      try {
        Tally writes = fresh.offerSurplus(nodes, kind, writers);
        assertThat(writes.succeeded()).isGreaterThan(LINK / 2 * SECONDS * 7 / 10);
        unknown += writes.unknown();
        offered += writes.calls().size();
      } finally {
        fresh.sim.close();
      }
    }

    assertThat(unknown).isLessThan(offered / 20);
  }

  private Tally offerSurplus(String nodes, Kind kind, int writers) {
    start(nodes, kind);
    Tally writes = offer(writers * 3 * LINK / 2, SECONDS, i -> put(i % writers, 0, i));
    finish(nodes + " " + kind + " writers=" + writers, writes);
    return writes;
  }

  @ParameterizedTest
  @ValueSource(strings = {REGIONS, RACK})
  void all_components_of_a_node_share_its_link(String nodes) {
    start(nodes, Kind.values());

    Tally writes = offer(4 * LINK, SECONDS, i -> put(0, i % 4, i / 4));
    finish(nodes + " all", writes);

    assertThat(writes.succeeded()).isGreaterThan(LINK / 2 * SECONDS * 7 / 10);
    assertThat(writes.unknown()).isLessThan(writes.calls().size() / 20);
  }

  @ParameterizedTest
  @EnumSource(names = {"STORE", "SHARDED", "QUORUM"})
  void reads_recover_from_a_stall_and_from_an_overload(Kind kind) {
    start(SIX, kind);
    for (int i = 0; i < 100; i++) {
      await(put(0, 0, i));
    }
    IntFunction<CompletableFuture<?>> get = i -> calls.get(1).get(0).get().apply("k" + i % 100);
    offer(LINK * 7 / 10, 5, get);
    for (NodeId other : ids) {
      if (!other.equals(ids.get(1))) {
        sim.network().clog(ids.get(1), other, Duration.ofSeconds(1));
        sim.network().clog(other, ids.get(1), Duration.ofSeconds(1));
      }
    }
    offer(LINK * 7 / 10, 6, get);
    Tally afterStall = offer(LINK * 7 / 10, 5, get);
    Tally overloaded = offer(5 * LINK, SECONDS, get);
    offer(LINK / 2, 5, get);
    Tally afterOverload = offer(LINK / 2, 5, get);
    finish(kind + " reads", overloaded);

    assertThat(afterStall.succeeded()).isEqualTo(afterStall.calls().size());
    assertThat(overloaded.succeeded()).isGreaterThan(LINK * SECONDS * 7 / 10);
    assertThat(afterOverload.succeeded()).isEqualTo(afterOverload.calls().size());
  }

  @ParameterizedTest
  @CsvSource({
    SIX + ",100000,0",
    SIX + ",100000,2",
    SIX + ",5000,1",
    REGIONS + ",500000,0",
    RACK + ",500000,0"
  })
  void bulk_calls_take_the_time_that_the_link_needs(String nodes, int valueBytes, int caller) {
    start(nodes);
    sim.network().bandwidth(100_000_000);
    var stores =
        clusters.stream()
            .map(cluster -> QuorumStore.open(cluster, "bulk", Codec.STRING, Codec.BYTES))
            .toList();
    stores.forEach(store -> await(store.ready()));
    Map<String, byte[]> entries = new TreeMap<>();
    byte[] value = new byte[valueBytes];
    while (entries.size() < 30_000_000 / valueBytes) {
      entries.put("k" + entries.size(), value);
    }

    long startNanos = sim.nowNanos();
    await(stores.get(caller).putAll(entries));
    Duration writing = Duration.ofNanos(sim.nowNanos() - startNanos);
    var read = await(stores.get(caller).getAll(entries.keySet()));
    Duration both = Duration.ofNanos(sim.nowNanos() - startNanos);
    finish(nodes + " bulk of " + valueBytes, writing + " and " + both.minus(writing));

    assertThat(read.values()).allMatch(found -> found.value().isPresent());
    assertThat(writing).isLessThan(Duration.ofSeconds(15));
  }

  @ParameterizedTest
  @EnumSource(names = {"STORE", "QUORUM"})
  void lost_packets_are_not_taken_for_a_full_link(Kind kind) {
    start(REGIONS, kind);
    sim.network().bandwidth(5 * BITS_PER_SECOND);
    sim.network().options(sim.network().options().withLoss(0.07));

    offer(LINK, 5, i -> put(0, 0, i));
    Tally writes = offer(LINK, SECONDS, i -> put(0, 0, i));
    sim.run(Duration.ofSeconds(2));

    assertThat(writes.succeeded()).isGreaterThan(LINK * SECONDS * 9 / 10);
  }

  @ParameterizedTest
  @ValueSource(strings = {REGIONS, RACK})
  void surplus_writes_of_an_eventual_store_arrive_later(String nodes) {
    start(nodes);
    var stores =
        clusters.stream()
            .map(cluster -> EventualStore.open(cluster, "clicks", Codec.STRING, Codec.BYTES))
            .toList();
    stores.forEach(store -> await(store.ready()));

    Tally writes = offer(3 * LINK / 2, SECONDS, i -> stores.get(0).put("k" + i, VALUE));
    sim.run(Duration.ofMinutes(2));

    finish(nodes + " eventual", writes);
    assertThat(stores)
        .allSatisfy(store -> assertThat(await(store.count())).isEqualTo(writes.calls().size()));
  }

  @AfterEach
  void close() {
    sim.close();
  }

  private void start(String nodes, Kind... kinds) {
    ids = Stream.of(nodes.split(" ")).map(NodeId::of).toList();
    ids.forEach(id -> sim.network().zone(id.value().substring(0, 2), id));
    if (!nodes.equals(RACK)) {
      sim.network()
          .roundTrip("eu", "us", Duration.ofMillis(80))
          .roundTrip("us", "ap", Duration.ofMillis(150))
          .roundTrip("eu", "ap", Duration.ofMillis(220));
    }
    String initialMembers = SimCluster.addresses(ids);
    for (NodeId id : ids) {
      ClusterOptions options =
          ClusterOptions.of(id.value(), initialMembers)
              .withRaft(RaftOptions.defaults().withLeaderZone("eu"));
      Cluster cluster = sim.node(id, environment -> Cluster.open(environment, options)).service();
      clusters.add(cluster);
      calls.add(Stream.of(kinds).map(kind -> kind.open(cluster)).toList());
    }
    clusters.forEach(cluster -> await(cluster.ready()));
    sim.run(Duration.ofSeconds(30));
    sim.network().bandwidth(BITS_PER_SECOND);
    for (Cluster cluster : clusters) {
      losses.add(
          await(cluster.coordination().lock("lock-" + losses.size()).tryAcquire())
              .orElseThrow()
              .lost()
              .toCompletableFuture());
    }
    term = term();
  }

  private void finish(String name, Object result) {
    sim.run(Duration.ofSeconds(12));
    System.out.println(name + ": " + result);
    assertThat(losses).as("lost locks").noneMatch(CompletableFuture::isDone);
    assertThat(term()).as("term").isEqualTo(term);
  }

  private long term() {
    return clusters.get(0).coordination().node().status().term();
  }

  private CompletableFuture<?> put(int node, int component, int number) {
    return calls.get(node).get(component).put().apply("k" + number % 300, VALUE);
  }

  private Tally offer(int perSecond, int seconds, IntFunction<CompletableFuture<?>> call) {
    return Tally.offer(perSecond, seconds, call, sim::run);
  }

  private <T> T await(CompletableFuture<T> call) {
    return sim.await(call, Duration.ofMinutes(5));
  }
}
