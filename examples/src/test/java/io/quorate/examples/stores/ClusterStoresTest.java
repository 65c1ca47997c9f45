package io.quorate.examples.stores;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.quorate.consensus.cluster.Cluster;
import io.quorate.consensus.cluster.ClusterOptions;
import io.quorate.consensus.coordination.MissedHandoffException;
import io.quorate.core.NodeId;
import io.quorate.core.RefusedException;
import io.quorate.core.admin.Report;
import io.quorate.core.codec.Codec;
import io.quorate.partitioning.ConsistentHashRing;
import io.quorate.partitioning.Member;
import io.quorate.partitioning.RingOptions;
import io.quorate.replication.eventual.EventualOptions;
import io.quorate.replication.eventual.EventualStore;
import io.quorate.replication.eventual.MergingStore;
import io.quorate.replication.quorum.Consistency;
import io.quorate.replication.quorum.KeyValue;
import io.quorate.replication.quorum.Placement;
import io.quorate.replication.quorum.PlacementRegister;
import io.quorate.replication.quorum.QuorumOptions;
import io.quorate.replication.quorum.QuorumStore;
import io.quorate.replication.quorum.ReadOptions;
import io.quorate.replication.quorum.WriteOptions;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.Function;
import java.util.function.UnaryOperator;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Quorum, eventual and merging stores that are opened on a cluster. */
class ClusterStoresTest {
  private static final WriteOptions ONE = WriteOptions.at(Consistency.ONE);
  private static final WriteOptions LOCAL = WriteOptions.at(Consistency.LOCAL_QUORUM);
  private static final WriteOptions EACH = WriteOptions.at(Consistency.EACH_QUORUM);

  private static QuorumStore<String, byte[]> quorum(Cluster cluster) {
    return QuorumStore.open(cluster, "features", Codec.STRING, Codec.BYTES);
  }

  private static EventualStore<String, byte[]> eventual(Cluster cluster) {
    return EventualStore.open(cluster, "clicks", Codec.STRING, Codec.BYTES);
  }

  /** Without hints and repair, only a hand-over moves a write that one node has. */
  private static QuorumStore<String, byte[]> withoutRepair(Cluster cluster) {
    QuorumOptions options =
        QuorumOptions.in("features")
            .withRepairInterval(Duration.ofDays(1))
            .withLimits(new QuorumOptions.Limits(1_000, 1 << 20, 0));
    return QuorumStore.open(cluster, "features", Codec.STRING, Codec.BYTES, options);
  }

  private static Map<String, byte[]> items(int count) {
    Map<String, byte[]> items = new TreeMap<>();
    IntStream.range(0, count).forEach(i -> items.put("key-" + i, new byte[100]));
    return items;
  }

  private static long found(
      Fleet<QuorumStore<String, byte[]>> fleet, String node, int count, Consistency level) {
    return items(count).keySet().stream()
        .map(key -> fleet.on(node).get(key, ReadOptions.at(level)))
        .toList()
        .stream()
        .filter(read -> fleet.await(read).value().isPresent())
        .count();
  }

  @Test
  void files_of_another_fixed_placement_are_refused_instead_of_read_as_absent() {
    List<NodeId> some = List.of(NodeId.of("a"), NodeId.of("b"), NodeId.of("c"));
    Placement fixed =
        Placement.of(
            ConsistentHashRing.of(
                Member.all(some, NodeId::value), RingOptions.defaults().withReplicas(3)));
    QuorumOptions options = QuorumOptions.in("features");
    AtomicBoolean upgraded = new AtomicBoolean();
    Function<Cluster, CompletableFuture<QuorumStore<String, byte[]>>> open =
        cluster ->
            upgraded.get()
                ? CompletableFuture.completedFuture(quorum(cluster))
                : some.contains(cluster.environment().self())
                    ? QuorumStore.open(
                        cluster.environment(), fixed, Codec.STRING, Codec.BYTES, options)
                    : null;
    try (var fleet = new Fleet<>(1, "a b c d e", open)) {
      fleet.run(5);
      fleet.await(fleet.await(fleet.on("a")).putAll(items(50)));
      upgraded.set(true);
      fleet.restartAll();

      assertThatThrownBy(() -> fleet.await(fleet.on("a").join().ended()))
          .hasMessageContaining("cells was written with another placement");
    }
  }

  @Test
  void a_node_that_is_still_reading_its_files_hands_over_before_its_removal_ends() {
    try (var fleet = new Fleet<>(1, "a b c d", ClusterStoresTest::withoutRepair).ready()) {
      fleet.cutOff("d");
      long written =
          items(20).entrySet().stream()
              .map(item -> fleet.on("d").put(item.getKey(), item.getValue(), ONE))
              .toList()
              .stream()
              .filter(fleet::succeeds)
              .count();
      fleet.run(60);
      fleet.node("d").stop();
      fleet.sim.network().heal();
      fleet.node("d").restart();
      fleet.node("d").disk().stall(Duration.ofSeconds(60));

      fleet.await(fleet.remove("d"));
      fleet.node("d").wipe();

      assertThat(found(fleet, "a", 20, Consistency.ALL))
          .isPositive()
          .isGreaterThanOrEqualTo(written);
    }
  }

  /** The stores of that node wait for a cluster that no longer sends it the log. */
  @ParameterizedTest
  @ValueSource(strings = {"quorum", "eventual"})
  void a_replacement_ends_although_the_dead_node_returns_with_an_empty_disk(String kind) {
    Function<Cluster, Object> open =
        kind.equals("quorum") ? ClusterStoresTest::quorum : ClusterStoresTest::eventual;
    try (var fleet = new Fleet<>(1, "a b c d", open).ready()) {
      fleet.node("d").wipe();
      fleet.run(5);
      fleet.start("e");
      CompletableFuture<Void> change =
          fleet.cluster("a").nodes().replace(NodeId.of("d"), NodeId.of("e"), Fleet.LIMIT);
      fleet.run(3);
      assertThat(change).isNotDone();
      fleet.node("d").restart();
      fleet.run(60);

      assertThat(change).isDone();
      assertThatThrownBy(change::join).hasCauseInstanceOf(MissedHandoffException.class);
      assertThat(fleet.report("d", kind).flag("opening")).isTrue();
    }
  }

  @Test
  void a_bulk_call_stays_below_the_limit_of_operations() {
    QuorumOptions few =
        QuorumOptions.in("features").withLimits(new QuorumOptions.Limits(100, 1 << 20, 0));
    try (var fleet =
        new Fleet<>(
                1,
                "a",
                cluster -> QuorumStore.open(cluster, "features", Codec.STRING, Codec.BYTES, few))
            .ready()) {
      fleet.await(fleet.on("a").putAll(items(500)));

      assertThat(fleet.await(fleet.on("a").getAll(items(500).keySet())).values())
          .allMatch(item -> item.value().isPresent());
    }
  }

  @Test
  void calls_before_the_store_is_formed_wait_and_keep_their_order() {
    try (var fleet = new Fleet<>(1, "a b c", ClusterStoresTest::eventual)) {
      byte[] reused = {1};
      fleet.on("a").put("k", new byte[] {0});
      var last = fleet.on("a").put("k", reused);
      reused[0] = 2;
      fleet.await(last);

      assertThat(fleet.await(fleet.on("a").get("k")).value().orElseThrow()).containsExactly(1);
    }
  }

  @Test
  void a_store_that_cannot_be_formed_refuses_calls_in_time_and_closes() {
    try (var fleet = new Fleet<>(2, "a b c", ClusterStoresTest::quorum)) {
      fleet.node("b").crash();
      fleet.node("c").crash();
      var ended = fleet.on("a").ended();

      assertThatThrownBy(() -> fleet.sim.await(fleet.on("a").get("k"), Duration.ofSeconds(11)))
          .hasCauseInstanceOf(RefusedException.class)
          .hasMessageContaining("not formed yet")
          .hasMessageContaining("a new cluster needs all its initial members");
      assertThat(fleet.report("a", "quorum").flag("ready")).isFalse();
      fleet.await(fleet.on("a").shutdown());
      fleet.await(ended);
    }
  }

  @Test
  void all_stores_survive_the_replacement_of_all_founders_and_a_restart() {
    record Stores(
        QuorumStore<String, byte[]> features,
        EventualStore<String, byte[]> clicks,
        MergingStore<String, Long> peaks) {}
    Function<Cluster, Stores> open =
        cluster ->
            new Stores(
                quorum(cluster),
                eventual(cluster),
                MergingStore.open(cluster, "peaks", Codec.STRING, Codec.LONG, 0L, Math::max));
    try (var fleet = new Fleet<>(3, "a b c", open).ready()) {
      fleet.await(fleet.on("a").features.putAll(items(50)));
      fleet.await(fleet.on("b").clicks.putAll(items(50)));
      fleet.await(fleet.on("c").peaks.update("load", (old, actor) -> 7L));
      List.of("d", "e", "f").forEach(fleet::start);
      for (String pair : List.of("ad", "be", "cf")) {
        NodeId old = NodeId.of(pair.substring(0, 1));
        fleet.await(
            fleet
                .cluster(old.value().equals("c") ? "d" : "c")
                .nodes()
                .replace(old, NodeId.of(pair.substring(1)), Fleet.LIMIT));
        fleet.node(old.value()).wipe();
      }
      fleet.restartAll();
      fleet.ready();

      assertThat(fleet.await(fleet.on("d").features.count())).isEqualTo(50);
      assertThat(fleet.await(fleet.on("e").clicks.count())).isEqualTo(50);
      assertThat(fleet.await(fleet.on("f").peaks.get("load"))).isEqualTo(7);
      for (String kind : List.of("quorum", "eventual", "merging")) {
        assertThat(fleet.report("d", kind).texts("members")).containsExactly("d", "e", "f");
        assertThat(fleet.report("d", kind).flag("ready")).isTrue();
      }
    }
  }

  @Test
  void a_restarted_node_serves_from_its_disk_without_a_majority() {
    try (var fleet =
        new Fleet<>(
                4,
                "a b c",
                cluster -> List.<KeyValue<String, byte[]>>of(quorum(cluster), eventual(cluster)))
            .ready()) {
      fleet.on("a").forEach(store -> fleet.await(store.put("k", new byte[1])));
      fleet.run(2);
      List.of("a", "b", "c").forEach(name -> fleet.node(name).stop());
      fleet.node("a").restart();

      for (KeyValue<String, byte[]> store : fleet.on("a")) {
        assertThat(fleet.await(store.get("k", ReadOptions.at(Consistency.ONE))).value())
            .isPresent();
      }
    }
  }

  @Test
  void a_store_on_one_node_gains_copies_as_nodes_are_added() {
    List<NodeId> all = List.of(NodeId.of("a"), NodeId.of("b"), NodeId.of("c"));
    AtomicBoolean namesPeers = new AtomicBoolean();
    UnaryOperator<ClusterOptions> withPeers =
        options -> namesPeers.get() ? options.withMajorityBootstrap(all) : options;
    try (var fleet = new Fleet<>(5, "a", withPeers, ClusterStoresTest::quorum).ready()) {
      fleet.await(fleet.on("a").putAll(items(20)));
      namesPeers.set(true);
      fleet.restartAll();
      fleet.ready();
      fleet.await(fleet.add("b"));
      fleet.await(fleet.add("c"));
      fleet.node("a").wipe();

      assertThat(found(fleet, "b", 20, Consistency.QUORUM)).isEqualTo(20);
    }
  }

  @Test
  void a_replaced_node_hands_over_the_writes_that_it_alone_has_even_with_a_full_disk() {
    try (var fleet = new Fleet<>(6, "a b c", ClusterStoresTest::withoutRepair).ready()) {
      fleet.cutOff("c");
      fleet.await(fleet.on("c").putAll(items(100), ONE));
      fleet.run(20);
      fleet.sim.network().heal();
      fleet.node("c").disk().freeBytes(0);
      fleet
          .sim
          .network()
          .zone("near", NodeId.of("a"), NodeId.of("b"), NodeId.of("d"))
          .zone("far", NodeId.of("c"));
      fleet.sim.network().roundTrip("near", "far", Duration.ofMillis(400));
      fleet.replace("c", "d");

      assertThat(found(fleet, "a", 100, Consistency.ALL)).isEqualTo(100);
    }
  }

  @Test
  void a_replaced_node_hands_over_although_every_full_node_refuses_some_of_its_keys() {
    try (var fleet = new Fleet<>(6, "a b c", ClusterStoresTest::withoutRepair).ready()) {
      fleet.await(fleet.on("a").putAll(items(100), ONE));
      // Node a keeps its copies of the keys of b, c and d, which its successor cannot take.
      fleet.await(fleet.add("d"));
      List.of("b", "c", "d").forEach(node -> fleet.node(node).disk().freeBytes(8 << 20));
      for (int i = 0; i < 300; i++) {
        fleet.succeeds(fleet.on("a").put("ballast-" + i, new byte[50_000], ONE));
      }

      fleet.replace("a", "z");

      assertThat(found(fleet, "z", 100, Consistency.QUORUM)).isEqualTo(100);
    }
  }

  @Test
  void a_node_is_added_while_a_disk_is_full() {
    try (var fleet =
        new Fleet<>(
                16,
                "a b c",
                cluster -> List.<KeyValue<String, byte[]>>of(quorum(cluster), eventual(cluster)))
            .ready()) {
      fleet.on("a").forEach(store -> fleet.await(store.putAll(items(50))));
      fleet.run(2);
      fleet.node("c").disk().freeBytes(0);
      fleet.await(fleet.add("d"));

      assertThat(fleet.report("c", "quorum").texts("members")).containsExactly("a", "b", "c", "d");
      fleet.on("d").forEach(store -> assertThat(fleet.await(store.count())).isEqualTo(50));
    }
  }

  @Test
  void a_removed_node_hands_over_its_hints_and_refuses_writes() {
    try (var fleet = new Fleet<>(7, "a b c d e", ClusterStoresTest::quorum).ready()) {
      Placement placement = fleet.await(fleet.on("e").placement()).current();
      List<NodeId> abc = List.of(NodeId.of("a"), NodeId.of("b"), NodeId.of("c"));
      String key =
          items(200).keySet().stream()
              .filter(its -> placement.replicasOf(Codec.STRING.encode(its)).equals(abc))
              .findFirst()
              .orElseThrow();
      fleet.cutOff("a e");
      fleet.await(fleet.on("e").put(key, new byte[1], ONE));
      fleet.run(20);
      // The hints for the other two replicas are the only copies now.
      fleet.node("a").wipe();
      fleet.sim.network().heal();
      fleet.await(fleet.remove("e"));

      assertThat(fleet.succeeds(fleet.on("e").put("late", new byte[1]))).isFalse();
      fleet.node("e").wipe();
      assertThat(fleet.await(fleet.on("b").get(key)).value()).isPresent();
    }
  }

  @Test
  @Tag("slow")
  void a_node_that_was_down_while_its_keys_moved_hands_them_over_when_it_returns() {
    try (var fleet = new Fleet<>(8, "a b c", ClusterStoresTest::withoutRepair).ready()) {
      fleet.cutOff("c");
      fleet.await(fleet.on("c").putAll(items(100), ONE));
      fleet.run(20);
      fleet.node("c").stop();
      fleet.sim.network().heal();
      fleet.await(fleet.add("d"));
      fleet.node("c").restart();
      fleet.run(90);

      assertThat(found(fleet, "a", 100, Consistency.ALL)).isEqualTo(100);
    }
  }

  @Test
  @Tag("slow")
  void local_writes_are_found_after_their_replica_restarts_while_a_node_is_added() {
    try (var fleet = new Fleet<>(9, "eu-1 us-1 ap-1", ClusterStoresTest::withoutRepair).ready()) {
      fleet.cutOff("us-1");
      fleet.await(fleet.on("us-1").putAll(items(100), LOCAL));
      fleet.run(20);
      fleet.node("us-1").stop();
      fleet.sim.network().heal();
      var added = fleet.add("us-2");
      fleet.run(30);

      for (String key : items(5).keySet()) {
        var read = fleet.on("us-2").get(key, ReadOptions.at(Consistency.LOCAL_QUORUM));
        assertThat(fleet.succeeds(read)).isFalse();
      }
      fleet.node("us-1").restart();
      fleet.await(added);
      assertThat(found(fleet, "us-2", 100, Consistency.LOCAL_QUORUM)).isEqualTo(100);
    }
  }

  @Test
  void a_removed_member_hands_over_its_writes_and_refuses_further_ones() {
    EventualOptions options = EventualOptions.in("clicks").withRepairInterval(Duration.ofDays(1));
    try (var fleet =
        new Fleet<>(
                10,
                "a b c d",
                cluster ->
                    EventualStore.open(cluster, "clicks", Codec.STRING, Codec.BYTES, options))
            .ready()) {
      fleet.cutOff("d");
      fleet.run(20);
      fleet.await(fleet.on("d").putAll(items(100)));
      fleet.run(20);
      fleet.sim.network().heal();
      var removed = fleet.remove("d");
      int written = 100;
      while (!removed.isDone()
          && fleet.succeeds(fleet.on("d").put("late-" + written, new byte[1]))) {
        written++;
        fleet.sim.run(Duration.ofMillis(20));
      }
      fleet.await(removed);

      assertThat(fleet.succeeds(fleet.on("d").put("refused", new byte[1]))).isFalse();
      fleet.node("d").wipe();
      List.of("a", "b", "c").forEach(name -> fleet.await(fleet.on(name).repair()));
      assertThat(fleet.await(fleet.on("a").count())).isEqualTo(written);
    }
  }

  @Test
  @Tag("slow")
  void a_dead_minority_blocks_no_change() {
    try (var fleet =
        new Fleet<>(
                11,
                "a b c d e",
                cluster -> List.<KeyValue<String, byte[]>>of(quorum(cluster), eventual(cluster)))
            .ready()) {
      fleet.on("a").forEach(store -> fleet.await(store.putAll(items(30))));
      fleet.run(5);
      fleet.node("e").crash();
      fleet.replace("d", "f");
      fleet.replace("e", "g");

      fleet.on("g").forEach(store -> assertThat(fleet.await(store.count())).isEqualTo(30));
    }
  }

  @Test
  @Tag("slow")
  void the_removal_of_two_replicas_of_a_key_waits_until_their_loss_is_accepted() {
    try (var fleet = new Fleet<>(17, "a b c d e", ClusterStoresTest::quorum).ready()) {
      fleet.await(fleet.on("a").putAll(items(50), WriteOptions.at(Consistency.ALL)));
      fleet.node("d").crash();
      fleet.node("e").crash();
      List<NodeId> left = fleet.running().stream().map(NodeId::of).toList();
      var removed = fleet.cluster("a").nodes().set(left, Fleet.LIMIT);
      fleet.run(90);
      assertThat(removed).isNotDone();

      fleet.running().forEach(name -> fleet.await(fleet.on(name).acceptLoss()));
      fleet.await(removed);
      assertThat(found(fleet, "a", 50, Consistency.ALL)).isEqualTo(50);
    }
  }

  @Test
  void a_store_that_only_one_node_has_opened_blocks_no_change_and_serves_later() {
    try (var fleet = new Fleet<>(12, "a b c", cluster -> cluster).ready()) {
      Map<String, QuorumStore<String, byte[]>> stores = new TreeMap<>();
      stores.put("a", quorum(fleet.on("a")));
      eventual(fleet.on("a"));
      fleet.await(fleet.on("a").ready());
      fleet.replace("c", "d");
      List.of("b", "d").forEach(name -> stores.put(name, quorum(fleet.on(name))));

      fleet.await(stores.get("d").ready());
      fleet.await(stores.get("d").put("k", new byte[1], WriteOptions.at(Consistency.ALL)));
      assertThat(fleet.report("d", "quorum").texts("members")).containsExactly("a", "b", "d");
    }
  }

  @Test
  void levels_count_by_zone_from_the_first_write_and_after_a_restart_while_cut_off() {
    try (var fleet =
        new Fleet<>(13, "eu-1 eu-2 us-1 us-2 ap-1", ClusterStoresTest::quorum).ready()) {
      fleet.cutOff("ap-1");

      assertThat(fleet.succeeds(fleet.on("eu-1").put("k", new byte[1], EACH))).isFalse();
      fleet.await(fleet.on("ap-1").putAll(items(20), LOCAL));
      fleet.node("ap-1").stop();
      fleet.node("ap-1").restart();
      fleet.run(1);
      assertThat(found(fleet, "ap-1", 20, Consistency.LOCAL_QUORUM)).isEqualTo(20);
    }
  }

  @Test
  @Tag("slow")
  void a_zone_that_is_cut_off_is_not_removed_and_its_local_writes_return() {
    UnaryOperator<ClusterOptions> removing =
        options -> options.withRemovalAfter(Duration.ofMinutes(1));
    try (var fleet =
        new Fleet<>(18, "eu-1 eu-2 us-1 us-2 ap-1", removing, ClusterStoresTest::quorum).ready()) {
      fleet.cutOff("ap-1");
      fleet.run(100);
      fleet.await(fleet.on("ap-1").putAll(items(20), LOCAL));
      fleet.sim.network().heal();
      fleet.run(20);
      assertThat(found(fleet, "eu-1", 20, Consistency.QUORUM)).isEqualTo(20);

      fleet.node("us-2").crash();
      fleet.run(100);
      assertThat(fleet.await(fleet.cluster("eu-1").nodes().current()))
          .extracting(NodeId::value)
          .containsExactly("ap-1", "eu-1", "eu-2", "us-1");
    }
  }

  @Test
  void a_node_with_a_new_disk_is_ready_only_with_its_keys() {
    try (var fleet =
        new Fleet<>(14, "a b c", cluster -> Map.entry(quorum(cluster), eventual(cluster)))
            .ready()) {
      fleet.await(fleet.on("a").getKey().putAll(items(300)));
      fleet.await(fleet.on("a").getValue().putAll(items(300)));
      fleet.node("c").wipe();
      fleet.node("c").restart();

      List<String> kinds = new ArrayList<>(List.of("quorum", "eventual"));
      kinds.forEach(kind -> assertThat(fleet.report("c", kind).flag("ready")).isFalse());
      for (int i = 0; i < 3_000 && !kinds.isEmpty(); i++) {
        fleet.sim.run(Duration.ofMillis(10));
        for (String kind : List.copyOf(kinds)) {
          Report report = fleet.report("c", kind);
          if (report.flag("ready")) {
            assertThat(report.number("keys")).isEqualTo(300);
            kinds.remove(kind);
          }
        }
      }
      assertThat(kinds).isEmpty();
    }
  }

  @Test
  void a_store_with_a_register_of_its_own_moves_to_the_cluster_one_node_at_a_time() {
    Set<NodeId> upgraded = new TreeSet<>();
    QuorumOptions options = QuorumOptions.in("features");
    Function<Cluster, CompletableFuture<QuorumStore<String, byte[]>>> open =
        cluster -> {
          PlacementRegister register =
              PlacementRegister.on(cluster.coordination().item("placement"));
          if (upgraded.contains(cluster.environment().self())) {
            return CompletableFuture.completedFuture(
                QuorumStore.open(cluster, "", Codec.STRING, Codec.BYTES, options, register));
          }
          return cluster
              .ready()
              .thenCompose(ready -> cluster.nodes().current())
              .thenCompose(nodes -> register.form(Placement.everywhere(1, nodes)))
              .thenCompose(formed ->
                  QuorumStore.open(
                      cluster.environment(), register, Codec.STRING, Codec.BYTES, options));
        };
    try (var fleet = new Fleet<>(15, "a b c", open)) {
      fleet.running().forEach(name -> fleet.await(fleet.await(fleet.on(name)).ready()));
      for (String name : fleet.running()) {
        upgraded.add(NodeId.of(name));
        fleet.node(name).stop();
        fleet.node(name).restart();
        fleet.await(fleet.cluster(name).ready());
        fleet.await(
            fleet.await(fleet.on(name)).put(name, new byte[1], WriteOptions.at(Consistency.ALL)));
      }
      upgraded.add(NodeId.of("d"));
      fleet.replace("a", "d");

      assertThat(fleet.await(fleet.await(fleet.on("b")).count())).isEqualTo(3);
    }
  }
}
