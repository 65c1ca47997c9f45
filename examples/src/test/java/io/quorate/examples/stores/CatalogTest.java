package io.quorate.examples.stores;

import static org.assertj.core.api.Assertions.assertThat;

import io.quorate.consensus.cluster.Cluster;
import io.quorate.consensus.coordination.MissedHandoffException;
import io.quorate.consensus.sharded.ShardOptions;
import io.quorate.consensus.store.ConsistentStore;
import io.quorate.core.NodeId;
import io.quorate.core.RefusedException;
import io.quorate.core.admin.Admin;
import io.quorate.core.catalog.Catalog;
import io.quorate.core.catalog.ComponentId;
import io.quorate.core.catalog.JobRecord;
import io.quorate.core.catalog.Phase;
import io.quorate.core.codec.Codec;
import io.quorate.core.future.FailureInspector;
import io.quorate.core.maintenance.CatalogAccess;
import io.quorate.replication.checkpoint.CheckpointStore;
import io.quorate.replication.checkpoint.SaveProgress;
import io.quorate.replication.checkpoint.ShardSource;
import io.quorate.replication.eventual.EventualStore;
import io.quorate.replication.eventual.MergingStore;
import io.quorate.replication.quorum.KeyValue;
import io.quorate.replication.quorum.QuorumStore;
import java.io.ByteArrayInputStream;
import java.io.ByteArrayOutputStream;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.function.Function;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** The catalog, readiness and reconfiguration with every kind of store, in the simulator. */
@Tag("slow")
class CatalogTest {
  private static final int KEYS = 30;

  private record Store(
      Function<String, CompletableFuture<?>> put,
      Function<String, CompletableFuture<Boolean>> has) {}

  /** The stores that a node opens when it starts. */
  private List<String> version;

  private Fleet<Map<String, Store>> fleet;

  @AfterEach
  void close() {
    fleet.close();
  }

  private void start(String initialMembers, String... stores) {
    version = List.of(stores);
    fleet =
        new Fleet<>(
            1,
            initialMembers,
            cluster -> {
              Map<String, Store> open = new TreeMap<>();
              version.forEach(title -> open.put(title, open(cluster, ComponentId.parse(title))));
              return open;
            });
    fleet.ready();
    version.forEach(this::fill);
  }

  private static Store open(Cluster cluster, ComponentId id) {
    Codec<String> text = Codec.STRING;
    switch (id.kind()) {
      case "sharded" -> {
        var store =
            cluster.sharded(id.name(), text, text, new ShardOptions(2, 3, Optional.empty()));
        return new Store(
            key -> store.put(key, key), key -> store.get(key).thenApply(Optional::isPresent));
      }
      case "group" -> {
        var store = ConsistentStore.open(cluster.raft(), id.name(), List.of(), text, text);
        cluster.follow(store.node());
        return new Store(
            key -> store.put(key, key), key -> store.get(key).thenApply(Optional::isPresent));
      }
      case "checkpoints" -> {
        var store = CheckpointStore.open(cluster, id.name());
        return new Store(
            key ->
                store.save(
                    1, Map.of(), Map.of(key, ShardSource.of(new byte[1])), SaveProgress.NONE),
            key -> store.latest().thenApply(Optional::isPresent));
      }
      default -> {
        KeyValue<String, String> store =
            id.kind().equals("quorum")
                ? QuorumStore.open(cluster, id.name(), text, text)
                : EventualStore.open(cluster, id.name(), text, text);
        return new Store(
            key -> store.put(key, key.repeat(3_000)),
            key -> store.get(key).thenApply(found -> found.value().isPresent()));
      }
    }
  }

  private void fill(String store) {
    for (int i = 0; i < KEYS; i++) {
      fleet.await(fleet.on("a").get(store).put.apply("k" + i));
    }
    fleet.run(2);
  }

  private long keys(String node, String store) {
    return IntStream.range(0, KEYS)
        .filter(i -> fleet.await(fleet.on(node).get(store).has.apply("k" + i)))
        .count();
  }

  private void deploy(String... stores) {
    version = List.of(stores);
    fleet.restartAll();
    fleet.ready();
  }

  private Catalog catalog() {
    return fleet.await(fleet.cluster("a").catalog());
  }

  private Catalog.Member member(String node) {
    return catalog().members().get(NodeId.of(node));
  }

  private Catalog.Entry entry(String store) {
    return catalog().entries().get(ComponentId.parse(store));
  }

  private CompletableFuture<Void> drop(String store) {
    return fleet.cluster("a").drop(ComponentId.parse(store), Duration.ofMinutes(1));
  }

  private Throwable failure(CompletableFuture<?> future) {
    return fleet.await(future.handle((done, why) -> FailureInspector.cause(why)));
  }

  private int status(String node, String path) {
    return fleet.await(Admin.of(fleet.node(node).environment()).page(path)).status();
  }

  @Test
  void a_closed_state_machine_blocks_a_removal_until_it_is_opened() {
    String store = "group/x";
    start("a b c d", store);
    deploy();

    assertThat(failure(fleet.remove("d")))
        .isInstanceOf(RefusedException.class)
        .hasMessageContaining(store);
    assertThat(member("d").state()).isEqualTo(Catalog.Member.State.ACTIVE);

    deploy(store);
    fleet.replace("d", "e");

    assertThat(member("d").state()).isEqualTo(Catalog.Member.State.REMOVED);
    assertThat(member("d").handedOff()).contains(ComponentId.parse(store));
    assertThat(member("d").lost()).isEmpty();
    assertThat(keys("e", store)).isEqualTo(KEYS);
  }

  @ParameterizedTest
  @ValueSource(strings = {"quorum/x", "eventual/x", "sharded/x", "group/x", "checkpoints/x"})
  void a_dropped_store_begins_empty_even_if_a_node_was_absent(String store) {
    start("a b c", store, "eventual/kept");
    assertThat(failure(drop(store))).hasMessageContaining("is open on a, b, c");
    fleet.node("c").crash();
    deploy("eventual/kept");

    fleet.await(drop(store));
    assertThat(entry(store).phase()).isEqualTo(Phase.DROPPING);
    assertThat(entry(store).holders()).containsExactly(NodeId.of("c"));

    version = List.of(store, "eventual/kept");
    fleet.node("c").restart();
    assertThat(failure(fleet.cluster("c").ready())).hasMessageContaining(store + " was dropped");
    fleet.run(10);
    assertThat(entry(store).phase()).isEqualTo(Phase.DROPPED);

    deploy(store, "eventual/kept");
    assertThat(entry(store).generation()).isEqualTo(2);
    assertThat(keys("c", store)).isZero();
    assertThat(keys("c", "eventual/kept")).isEqualTo(KEYS);
    fill(store);
    assertThat(keys("c", store)).isEqualTo(KEYS);
  }

  @ParameterizedTest
  @ValueSource(strings = {"quorum/x", "eventual/x", "sharded/x", "group/x"})
  void a_dead_node_is_removed_and_its_losses_outlast_a_restart(String store) {
    start("a b c d", store, "eventual/open");
    deploy("eventual/open");
    fleet.node("d").crash();

    fleet.await(fleet.remove("d"));
    deploy(store, "eventual/open");
    fleet.run(30);

    assertThat(member("d").lost())
        .containsOnlyKeys(ComponentId.parse(store), ComponentId.parse("eventual/open"));
    assertThat(keys("a", store)).isEqualTo(KEYS);
    assertThat(status("a", "/can-stop")).isEqualTo(200);
  }

  @ParameterizedTest
  @ValueSource(strings = {"quorum/x", "eventual/x"})
  void a_failed_disk_fails_the_removal_by_name_until_the_node_has_handed_off(String store) {
    start("a b c d", store);
    fleet.run(10);
    assertThat(status("d", "/ready")).isEqualTo(200);
    fleet.node("d").disk().failNextSync();
    fill(store);
    assertThat(List.of(status("d", "/ready"), status("d", "/live"))).containsOnly(503);
    assertThat(List.of(status("a", "/ready"), status("a", "/live"))).containsOnly(200);

    for (int attempt = 0; attempt < 2; attempt++) {
      assertThat(failure(fleet.remove("d")))
          .isInstanceOfSatisfying(
              MissedHandoffException.class,
              missed -> assertThat(missed.components()).containsExactly(ComponentId.parse(store)));
    }

    fleet.node("d").stop();
    fleet.node("d").restart();
    fleet.await(fleet.cluster("a").nodes().add(NodeId.of("d"), Fleet.LIMIT));
    fleet.await(fleet.remove("d"));
    assertThat(member("d").lost()).isEmpty();
  }

  @Test
  void the_advice_after_a_missed_handoff_recovers_the_writes() {
    start("a b c d", "eventual/x");
    fleet.cutOff("d");
    fleet.run(20);
    fleet.await(fleet.on("d").get("eventual/x").put.apply("only"));
    fleet.node("d").crash();
    fleet.await(fleet.remove("d"));
    fleet.sim.network().heal();

    fleet.node("d").restart();
    fleet.await(fleet.cluster("a").nodes().add(NodeId.of("d"), Fleet.LIMIT));
    fleet.await(fleet.remove("d"));
    fleet.node("d").wipe();
    fleet.run(130);

    assertThat(fleet.await(fleet.on("a").get("eventual/x").has.apply("only"))).isTrue();
  }

  @ParameterizedTest
  @ValueSource(strings = {"a b c", "a b c d e"})
  void a_successor_takes_its_predecessors_place_although_all_other_disks_are_full(String nodes) {
    start(nodes, "quorum/x");
    fleet.running().forEach(node -> fleet.node(node).disk().freeBytes(8 << 20));
    for (int i = 0, refused = 0; refused < 100; i++) {
      refused += fleet.succeeds(fleet.on("a").get("quorum/x").put.apply("ballast-" + i)) ? 0 : 1;
    }

    fleet.replace("c", "z");

    assertThat(keys("z", "quorum/x")).isEqualTo(KEYS);
  }

  @Test
  void a_recreated_store_ignores_the_placements_from_before_its_drop() {
    start("a b c d e", "quorum/x");
    fleet.await(fleet.remove("e"));
    fleet.node("e").crash();
    deploy();
    fleet.await(drop("quorum/x"));
    deploy("quorum/x");
    fill("quorum/x");

    deploy("quorum/x");
    fleet.await(fleet.remove("d"));

    assertThat(keys("a", "quorum/x")).isEqualTo(KEYS);
  }

  /** Leaves the node e with the files of the dropped store. */
  private void dropAfterRemoval(String store) {
    start("a b c d e", store);
    fleet.await(fleet.remove("d"));
    fleet.node("d").crash();
    fleet.run(5);
    fleet.node("e").crash();
    fleet.await(fleet.remove("e"));
    deploy();
    fleet.await(drop(store));
  }

  @ParameterizedTest
  @ValueSource(
      strings = {
        "quorum/x",
        "eventual/x",
        "sharded/x",
        "group/x",
        "checkpoints/x",
        "eventual/a-name-with-the-greatest-length-of-forty"
      })
  void a_removed_node_with_a_dropped_store_does_not_affect_the_next_generation(String store) {
    dropAfterRemoval(store);
    version = List.of(store);
    fleet.node("e").restart();
    fleet.run(10);
    fleet.node("e").crash();
    deploy(store);

    fleet.node("e").restart();
    fleet.run(60);

    assertThat(keys("a", store)).isZero();
    fill(store);
    assertThat(keys("b", store)).isEqualTo(KEYS);
    assertThat(status("a", "/can-stop")).isEqualTo(200);
  }

  @ParameterizedTest
  @ValueSource(strings = {"quorum/x", "eventual/x"})
  void a_node_that_is_added_with_a_dropped_store_stops_and_names_its_directory(String store) {
    dropAfterRemoval(store);
    deploy(store);

    CompletableFuture<Void> added = fleet.cluster("a").nodes().add(NodeId.of("e"), Fleet.LIMIT);
    fleet.run(2);
    fleet.node("e").restart();

    assertThat(failure(fleet.cluster("e").ended()))
        .hasMessageContainingAll("directories [x", "was dropped");
    fleet.node("e").wipe();
    fleet.node("e").restart();
    fleet.await(added);
    fleet.ready();
    assertThat(keys("e", store)).isZero();
  }

  @Test
  void a_node_with_a_pending_write_on_its_full_disk_is_replaced() {
    start("a b c");
    deploy("eventual/x");
    // The store has no segment yet, so its first write waits for room.
    fleet.running().forEach(node -> fleet.node(node).disk().freeBytes(0));
    assertThat(fleet.succeeds(fleet.on("a").get("eventual/x").put.apply("k0"))).isFalse();

    fleet.replace("a", "z");

    assertThat(keys("z", "eventual/x")).isEqualTo(1);
  }

  @Test
  void a_predecessor_can_return_and_its_successor_can_leave() {
    start("a b c d", "quorum/x");
    long held = fleet.report("d", "quorum").number("keys");
    fleet.replace("d", "e");
    assertThat(fleet.report("e", "quorum").number("keys")).isEqualTo(held);

    fleet.node("d").restart();
    fleet.await(fleet.cluster("a").nodes().add(NodeId.of("d"), Fleet.LIMIT));
    deploy("quorum/x");
    fleet.await(fleet.remove("e"));

    assertThat(keys("d", "quorum/x")).isEqualTo(KEYS);
  }

  @Test
  void a_new_quorum_store_begins_while_a_node_is_down() {
    start("a b c d e");
    fleet.node("e").crash();

    deploy("quorum/x");
    fleet.run(5);
    fill("quorum/x");
    fleet.node("e").restart();
    fleet.ready();

    assertThat(keys("e", "quorum/x")).isEqualTo(KEYS);
  }

  @Test
  void empty_replicas_do_not_begin_without_an_absent_holder() {
    start("a b c d e", "quorum/x");
    fleet.node("e").crash();
    for (String node : List.of("a", "b", "c", "d")) {
      version = List.of();
      fleet.node(node).wipe();
      fleet.node(node).restart();
      fleet.ready();
    }

    version = List.of("quorum/x");
    fleet.restartAll();
    fleet.run(60);

    assertThat(fleet.succeeds(fleet.on("a").get("quorum/x").has.apply("k0"))).isFalse();
  }

  @Test
  void a_long_move_shows_its_progress_and_takes_no_traffic_from_other_nodes() {
    assertThat(removeWhileProbing(600, 2_000_000))
        .hasSizeGreaterThan(20)
        .anyMatch(text ->
            text.matches("component quorum/x: has not finished, step . of 3 .*keys so far.*"));
  }

  /** Requires the other nodes to stay ready, and returns the published progress of each second. */
  private List<String> removeWhileProbing(int keys, long bitsPerSecond) {
    start("a b c d", "quorum/x");
    for (int i = 0; i < keys; i++) {
      fleet.await(fleet.on("a").get("quorum/x").put.apply("ballast-" + i));
    }
    fleet.sim.network().bandwidth(bitsPerSecond);
    List<String> progress = new ArrayList<>();

    CompletableFuture<Void> removal = fleet.remove("d");
    while (!removal.isDone()) {
      assertThat(Stream.of("a", "b", "c").map(node -> status(node, "/ready"))).containsOnly(200);
      progress.add(fleet.report("a", "list").text("problem"));
      fleet.run(1);
    }

    fleet.await(removal);
    return progress;
  }

  @Test
  void a_node_that_is_cut_off_is_live_but_not_ready() {
    start("a b c", "quorum/x");
    fleet.run(120);
    assertThat(List.of(status("c", "/ready"), status("a", "/can-stop"))).containsOnly(200);

    fleet.cutOff("c");
    fleet.run(30);

    assertThat(List.of(status("c", "/ready"), status("a", "/can-stop"))).containsOnly(503);
    assertThat(
            List.of(
                status("c", "/live"), status("c", "/ready?exclude=quorum"), status("a", "/ready")))
        .containsOnly(200);
    assertThat(status("c", "/ready?exclude=all")).isEqualTo(400);
  }

  @Test
  void views_and_finished_jobs_are_listed_after_a_restart_and_can_be_dropped() {
    start("a b c");
    for (String name : List.of("p", "p-1", "p0")) {
      for (int i = 0; i < 70; i++) {
        fleet.await(fleet.cluster("a").store(name, Codec.STRING, Codec.LONG).put("k" + i, 1L));
      }
    }
    ComponentId job = new ComponentId("training", "ranker");
    fleet.await(
        CatalogAccess.of(fleet.cluster("b"))
            .job(job)
            .compareAndSet(0, new JobRecord(Phase.SUCCEEDED, new byte[1])));
    deploy();
    assertThat(entry("training/ranker").phase()).isEqualTo(Phase.SUCCEEDED);

    fleet.await(drop("view/p"));
    fleet.await(drop("training/ranker"));

    assertThat(catalog().entries().keySet())
        .filteredOn(id -> id.kind().equals("view"))
        .map(ComponentId::name)
        .containsExactly("p-1", "p0");
    assertThat(fleet.await(CatalogAccess.of(fleet.cluster("c")).job(job).read())).isEmpty();
    assertThat(failure(drop("quorum/typo")))
        .isInstanceOf(RefusedException.class)
        .hasMessageContaining("quorum/typo");
  }

  @Test
  void a_quorum_store_that_is_only_on_disk_is_imported() {
    start("a b c", "quorum/x");
    for (String key : List.of("catalog/entry/quorum/x", "begun/quorum/x")) {
      fleet.await(fleet.cluster("a").coordination().all().delete(Codec.STRING.encode(key)));
    }

    deploy();
    fleet.run(40);

    assertThat(entry("quorum/x").holders()).hasSize(3);
    assertThat(entry("quorum/x").spec().directories()).contains("x/cells");
  }

  @Test
  void a_restored_tombstone_does_not_delete_the_next_generation() {
    start("a b c", "eventual/x");
    fleet.node("c").crash();
    deploy();
    fleet.await(drop("eventual/x"));

    ByteArrayOutputStream archive = new ByteArrayOutputStream();
    fleet.await(fleet.cluster("a").coordination().all().backup(archive));
    fleet.node("c").restart();
    fleet.run(20);
    deploy("eventual/x");
    fill("eventual/x");

    fleet.await(
        fleet
            .cluster("a")
            .coordination()
            .all()
            .restore(new ByteArrayInputStream(archive.toByteArray())));
    fleet.run(20);

    assertThat(entry("eventual/x").generation()).isEqualTo(2);
    assertThat(keys("c", "eventual/x")).isEqualTo(KEYS);
  }

  @Test
  void a_handoff_fails_if_the_receivers_close_the_store_meanwhile() {
    start("a b c d");
    Map<String, MergingStore<String, String>> stores = new TreeMap<>();
    fleet
        .running()
        .forEach(node ->
            stores.put(
                node,
                MergingStore.open(
                    fleet.cluster(node),
                    "x",
                    Codec.STRING,
                    Codec.STRING,
                    "",
                    (one, other) -> one.isEmpty() ? other : one)));
    fleet.ready();
    fleet.cutOff("d");
    fleet.run(20);
    for (int i = 0; i < 600; i++) {
      fleet.await(stores.get("d").update("k" + i, (old, actor) -> "x".repeat(30_000)));
    }
    fleet.sim.network().bandwidth(NodeId.of("d"), 10_000_000).heal();
    CompletableFuture<Void> removal = fleet.remove("d");
    fleet.run(8);

    Stream.of("a", "b", "c").forEach(node -> stores.get(node).close());

    assertThat(failure(removal)).hasMessageContaining("merging/x");
  }
}
