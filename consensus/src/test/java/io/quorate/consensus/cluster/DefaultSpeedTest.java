package io.quorate.consensus.cluster;

import static org.assertj.core.api.Assertions.assertThat;

import io.quorate.consensus.raft.Read;
import io.quorate.consensus.raft.Role;
import io.quorate.consensus.sharded.ShardOptions;
import io.quorate.core.NodeId;
import io.quorate.core.codec.Codec;
import io.quorate.core.pubsub.Message;
import io.quorate.core.pubsub.MessageBus;
import io.quorate.core.pubsub.Retention;
import io.quorate.core.pubsub.SubscribeOptions;
import io.quorate.core.pubsub.TopicKind;
import io.quorate.core.pubsub.TopicOptions;
import io.quorate.core.sim.DiskOptions;
import io.quorate.core.sim.NetworkOptions;
import io.quorate.core.sim.SimCluster;
import io.quorate.core.sim.Simulation;
import io.quorate.core.sim.SimulationOptions;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.Optional;
import java.util.SplittableRandom;
import java.util.concurrent.CompletableFuture;
import java.util.function.BiFunction;
import java.util.function.Function;
import java.util.stream.IntStream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** The waits and messages of a cluster with default options, in virtual time. */
class DefaultSpeedTest {
  private static final byte[] VALUE = new byte[100];

  private final Simulation sim =
      Simulation.of(
          SimulationOptions.seeded(1)
              .withBuggify(false)
              .withNetwork(
                  NetworkOptions.lan()
                      .withLatency(Duration.ofNanos(1_000), Duration.ofNanos(1_000)))
              .withDisk(DiskOptions.defaults().withSlowSync(0)));
  private final List<Cluster> nodes = new ArrayList<>();
  private int messages;

  @Test
  void a_follower_reads_a_commit_without_waiting_for_a_heartbeat() {
    var stores = start(3, Duration.ofMillis(2), node -> node.store("s", Codec.STRING, Codec.BYTES));
    int leader = leader();
    await(stores.get(leader).put("k", VALUE));

    long startNanos = sim.nowNanos();
    for (int i = 0; i < 20; i++) {
      long version = await(stores.get(leader).put("k", VALUE));
      await(stores.get((leader + 1) % 3).get("k", Read.atLeast(version)));
    }

    assertThat(figure("ms until a follower has a put", (sim.nowNanos() - startNanos) / 20e6))
        .isLessThan(5);
  }

  @Test
  void callers_that_return_one_after_the_other_share_a_batch() {
    var stores = start(3, Duration.ofMillis(2), node -> node.store("s", Codec.STRING, Codec.BYTES));
    var store = stores.get(leader());

    for (int round = 0; round < 20; round++) {
      messages = round == 10 ? 0 : messages;
      List<CompletableFuture<?>> puts = new ArrayList<>();
      for (int caller = 0; caller < 16; caller++) {
        puts.add(store.put("k" + caller, VALUE));
        sim.run(Duration.ofNanos(10_000));
      }
      puts.forEach(this::await);
    }

    assertThat(figure("messages for a put of 16 callers", messages / 160.0)).isLessThan(1);
  }

  @Test
  void consecutive_puts_need_no_announcement_of_their_commits() {
    var stores = start(3, Duration.ofMillis(2), node -> node.store("s", Codec.STRING, Codec.BYTES));
    await(stores.get(leader()).put("k", VALUE));

    messages = 0;
    for (int i = 0; i < 200; i++) {
      await(stores.get(leader()).put("k", VALUE));
    }

    assertThat(figure("messages for a consecutive put", messages / 200.0)).isLessThan(4.5);
  }

  @Test
  @Tag("slow")
  void sharded_calls_that_arrive_together_share_their_messages() {
    var stores =
        start(
            6,
            Duration.ofNanos(500_000),
            node -> node.sharded("s", Codec.STRING, Codec.BYTES, ShardOptions.forNodes(6)));

    double forRead = messagesPerCall((node, key) -> stores.get(node).get(key));
    double forPut = messagesPerCall((node, key) -> stores.get(node).put(key, VALUE));

    assertThat(figure("messages for a sharded put", forPut)).isLessThan(1.1);
    assertThat(figure("messages for a sharded read", forRead)).isLessThan(forPut);
  }

  @Test
  void nodes_with_different_defaults_use_the_shards_of_the_first_one() {
    var stores =
        start(
            3,
            Duration.ofMillis(2),
            node ->
                node.sharded(
                    "s",
                    Codec.STRING,
                    Codec.LONG,
                    node == nodes.get(0)
                        ? new ShardOptions(32, 3, Optional.empty())
                        : ShardOptions.forNodes(3)));

    for (long i = 0; i < 30; i++) {
      await(stores.get(0).put("k" + i, i));
      assertThat(await(stores.get(1).get("k" + i)).orElseThrow().value()).isEqualTo(i);
    }
  }

  @Test
  @Tag("slow")
  void a_default_subscriber_reads_nearly_as_fast_as_a_tuned_one() {
    var buses = start(3, Duration.ofMillis(2), Cluster::topics);
    MessageBus bus =
        buses.stream()
            .filter(each -> each.node().status().role() == Role.FOLLOWER)
            .findFirst()
            .orElseThrow();
    await(
        bus.create(
            "t",
            TopicOptions.of(TopicKind.DURABLE)
                .withRetention(Retention.defaults().withMaxMessages(100_000))));
    for (int part = 0; part < 10; part++) {
      IntStream.range(0, 10_000)
          .mapToObj(i -> bus.publish("t", Message.of(VALUE)))
          .toList()
          .forEach(this::await);
    }

    double usual = secondsForLastHalf(bus, SubscribeOptions.group("usual"));
    double tuned = secondsForLastHalf(bus, SubscribeOptions.group("tuned").withCredits(8_192));

    assertThat(figure("default against tuned subscriber", tuned / usual)).isGreaterThan(0.9);
  }

  @AfterEach
  void close() {
    sim.close();
  }

  private double secondsForLastHalf(MessageBus bus, SubscribeOptions options) {
    int[] received = {0};
    await(bus.subscribe("t", options, delivery -> received[0]++));
    sim.runUntil(() -> received[0] >= 50_000, Duration.ofMinutes(1));
    long startNanos = sim.nowNanos();
    sim.runUntil(() -> received[0] == 100_000, Duration.ofMinutes(1));
    return (sim.nowNanos() - startNanos) / 1e9;
  }

  /** Gives each node 64 calls at once, every 5 ms. The first pass finds the leaders. */
  private double messagesPerCall(BiFunction<Integer, String, CompletableFuture<?>> call) {
    SplittableRandom random = new SplittableRandom(1);
    List<CompletableFuture<?>> calls = new ArrayList<>();
    for (int pass = 0; pass < 2; pass++) {
      sim.run(Duration.ofSeconds(2));
      calls.clear();
      messages = 0;
      for (int round = 0; round < 20; round++) {
        for (int i = 0; i < 64 * nodes.size(); i++) {
          calls.add(call.apply(i / 64, "user-" + random.nextInt(20_000)));
        }
        sim.run(Duration.ofMillis(5));
      }
      calls.forEach(this::await);
    }
    return (double) messages / calls.size();
  }

  private <T> List<T> start(int count, Duration roundTrip, Function<Cluster, T> open) {
    List<NodeId> ids = IntStream.range(0, count).mapToObj(i -> NodeId.of("n" + i)).toList();
    String initialMembers = SimCluster.addresses(ids);
    for (NodeId id : ids) {
      sim.network().zone(id.value(), id);
      ids.subList(0, ids.indexOf(id))
          .forEach(other -> sim.network().roundTrip(id.value(), other.value(), roundTrip));
    }
    for (NodeId id : ids) {
      nodes.add(
          sim.node(id, node -> Cluster.open(node, ClusterOptions.of(id.value(), initialMembers)))
              .service());
    }
    List<T> parts = nodes.stream().map(open).toList();
    nodes.forEach(node -> await(node.ready()));
    sim.run(Duration.ofSeconds(10));
    sim.trace(line -> messages += line.contains(" NETWORK ") ? 1 : 0);
    return parts;
  }

  private int leader() {
    return IntStream.range(0, nodes.size())
        .filter(i -> nodes.get(i).coordination().node().status().role() == Role.LEADER)
        .findFirst()
        .orElseThrow();
  }

  private static double figure(String name, double value) {
    System.out.printf(Locale.ROOT, "%s: %.2f%n", name, value);
    return value;
  }

  private <T> T await(CompletableFuture<T> call) {
    return sim.await(call, Duration.ofMinutes(1));
  }
}
