package io.quorate.life;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.quorate.consensus.cluster.Cluster;
import io.quorate.core.NodeId;
import io.quorate.core.catalog.ComponentId;
import io.quorate.core.maintenance.CatalogAccess;
import io.quorate.core.sim.Simulation;
import io.quorate.core.sim.SimulationOptions;
import io.quorate.core.storage.Storage;
import io.quorate.replication.checkpoint.CheckpointId;
import io.quorate.replication.checkpoint.CheckpointOptions;
import io.quorate.replication.checkpoint.CheckpointStore;
import io.quorate.replication.checkpoint.SaveProgress;
import io.quorate.replication.checkpoint.ShardSource;
import io.quorate.replication.cluster.JobStoreRegistry;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.stream.IntStream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Checkpoints stay on the nodes that need them, and {@code can-stop} reads only sole copies. */
@Tag("slow")
class CheckpointHoldersTest {
  private OperatedStores shop;

  @AfterEach
  void close() {
    shop.close();
  }

  private CheckpointStore store(String node) {
    return (CheckpointStore) shop.store(node, "checkpoints/c").component();
  }

  private CheckpointId save(CheckpointStore store, int shards) {
    Map<String, ShardSource> sources = new TreeMap<>();
    IntStream.range(0, shards).forEach(i -> sources.put("s" + i, ShardSource.of(new byte[9])));
    return shop.await(store.save(1, Map.of(), sources, SaveProgress.NONE)).id();
  }

  private List<String> holders() {
    return shop
        .await(CatalogAccess.of(shop.cluster("n1")).holders(ComponentId.parse("checkpoints/c")))
        .stream()
        .map(NodeId::value)
        .toList();
  }

  private long files(String node, String name) {
    return shop.node(node).disk().paths().stream()
        .filter(path -> path.startsWith("c/") && path.endsWith(name))
        .count();
  }

  private void lose(String node, CheckpointId id) {
    Storage disk = shop.node(node).environment().storage();
    disk.list("c/" + id).forEach(name -> disk.delete("c/" + id + "/" + name));
    disk.delete("c/" + id);
  }

  private void saveOnTwoOfThree() {
    shop = new OperatedStores(3);
    List.of("n2", "n3").forEach(this::store);
    shop.run(5);
    save(store("n2"), 1);
    shop.closeEverywhere("checkpoints/c");
    shop.run(5);
  }

  @Test
  void only_successors_become_holders() {
    saveOnTwoOfThree();
    shop.succeed("backup -");
    assertThat(shop.replace("n2", "n4").code()).isZero();
    shop.node("n2").wipe();
    shop.node("n3").wipe();
    assertThat(shop.replace("n3", "n5").code()).isZero();

    assertThat(List.of(files("n4", "manifest"), files("n5", "manifest"))).containsOnly(1L);
    shop.run(35);
    shop.succeed("doctor");
    assertThat(holders()).doesNotContain("n1");
    assertThat(files("n1", "")).isZero();
  }

  @Test
  void a_removed_holder_gets_a_successor_among_the_members() {
    saveOnTwoOfThree();
    shop.succeed("remove n3 --execute");

    assertThat(holders()).contains("n1");
    assertThat(files("n1", "manifest")).isOne();
  }

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void only_a_node_of_similar_size_becomes_the_third_holder(boolean isSmall) {
    shop = new OperatedStores(4);
    List.of("n2", "n3", "n4").forEach(this::store);
    if (isSmall) {
      shop.node("n1").disk().freeBytes(50 << 20);
    }
    shop.run(5);
    save(store("n2"), 1);
    shop.succeed("remove n4 --execute");

    assertThat(holders().contains("n1")).isEqualTo(!isSmall);
  }

  @Test
  void a_removal_keeps_the_copies_that_the_options_demand() {
    shop = new OperatedStores(4);
    List<String> names = List.of("n2", "n3", "n4");
    CheckpointOptions options =
        CheckpointOptions.in("c").withPeers(names.stream().map(NodeId::of).toList(), 3);
    List<CheckpointStore> stores =
        names.stream().map(node -> CheckpointStore.open(shop.cluster(node), "c", options)).toList();
    shop.node("n1").disk().freeBytes(50 << 20);
    shop.run(5);
    save(stores.get(0), 1);
    assertThat(files("n1", "manifest")).isZero();
    shop.succeed("remove n4 --execute");

    assertThat(files("n1", "manifest")).isOne();
  }

  @Test
  void standbys_do_not_vouch_for_the_absence_of_checkpoints() {
    shop = new OperatedStores(3);
    List.of("n2", "n3").forEach(this::store);
    shop.run(5);
    // The standbys lack the room for a third copy.
    shop.node("n1").disk().freeBytes(7 << 20);
    Map<String, ShardSource> shards = Map.of("weights", ShardSource.of(new byte[1 << 20]));
    shop.await(store("n2").save(1, Map.of(), shards, SaveProgress.NONE));
    shop.closeEverywhere("checkpoints/c");
    for (String node : List.of("n4", "n5")) {
      shop.start(node);
      shop.node(node).disk().freeBytes(7 << 20);
      shop.run(2);
      shop.succeed("add " + node + " --execute");
    }
    shop.run(35);
    assertThat(holders()).containsExactly("n2", "n3");
    List.of("n2", "n3").forEach(node -> shop.node(node).stop());
    shop.run(5);

    assertThatThrownBy(() -> shop.await(store("n1").latest()))
        .hasMessageContaining("[n2, n3] do not answer");
  }

  @Test
  void checkpoints_without_a_job_stay_available_with_one_of_three_holders() {
    shop = new OperatedStores(5);
    List.of("n1", "n2", "n3").forEach(this::store);
    shop.run(8);
    CheckpointId id = save(store("n1"), 1);
    assertThat(holders()).containsExactly("n1", "n2", "n3");
    List.of("n2", "n3").forEach(node -> shop.node(node).stop());
    shop.run(5);

    assertThat(shop.await(store("n1").latest()).orElseThrow().id()).isEqualTo(id);
    assertThat(shop.await(store("n1").latestOf("ranker"))).isEmpty();
  }

  @Test
  void a_standby_takes_the_copy_that_a_save_needs_even_after_a_drop() {
    saveOnTwoOfThree();
    shop.succeed("drop checkpoints/c --execute");
    store("n2");
    shop.run(8);
    shop.node("n3").stop();
    save(store("n2"), 1);

    assertThat(holders()).containsExactly("n1", "n2");
    assertThat(files("n1", "manifest")).isOne();
  }

  @Test
  void can_stop_reads_no_shared_checkpoint_but_passes_on_sole_copies_and_pins() {
    shop = new OperatedStores(3, "checkpoints/c");
    CheckpointId large = save(store("n1"), 100);
    CheckpointId small = save(store("n1"), 1);
    shop.run(1);
    long calls = shop.node("n1").disk().callCount();
    shop.succeed("can-stop n1");
    assertThat(shop.node("n1").disk().callCount() - calls).isLessThan(100);

    List.of("n2", "n3").forEach(node -> lose(node, small));
    shop.node("n1").environment().storage().replace("c/" + large + "/pinned", new byte[0]);
    shop.succeed("can-stop n1");
    assertThat(files("n2", small + "/manifest") + files("n3", small + "/manifest")).isOne();
    assertThat(files("n2", "pinned") + files("n3", "pinned")).isOne();
  }

  @Test
  void the_defaults_of_a_reader_do_not_lower_the_retention() {
    shop = new OperatedStores(3);
    var trainer =
        CheckpointStore.open(shop.cluster("n1"), "c", CheckpointOptions.in("c").withKeepLast(6));
    shop.run(5);
    IntStream.range(0, 8).forEach(step -> save(trainer, 1));
    // The standby that becomes a holder first receives the later copies.
    String reader = files("n2", "manifest") == 8 ? "n2" : "n3";
    assertThat(files(reader, "manifest")).isEqualTo(8);
    shop.await(store(reader).latest());
    shop.run(1);
    shop.closeEverywhere("checkpoints/c");
    shop.run(5);
    shop.await(trainer.collect());
    shop.run(1);

    assertThat(files(reader, "manifest")).isEqualTo(6);
  }

  @Test
  void a_standby_steps_in_for_a_holder_whose_disk_hangs() {
    saveOnTwoOfThree();
    shop.await(store("n2").ready());
    shop.node("n3").disk().stall(Duration.ofMinutes(5));
    long beganNanos = shop.simulation.nowNanos();
    save(store("n2"), 1);

    assertThat(Duration.ofNanos(shop.simulation.nowNanos() - beganNanos))
        .isLessThan(Duration.ofSeconds(10));
  }

  @Test
  void a_store_opens_again_right_after_close() {
    shop = new OperatedStores(1, "checkpoints/c");
    CheckpointId id = save(store("n1"), 1);
    shop.closeEverywhere("checkpoints/c");

    assertThat(shop.await(store("n1").latest()).orElseThrow().id()).isEqualTo(id);
  }

  @Test
  void can_stop_needs_no_disk_call_for_each_shared_checkpoint() {
    shop = new OperatedStores(3, "checkpoints/c");
    List<CheckpointId> ids = IntStream.range(0, 60).mapToObj(i -> save(store("n1"), 1)).toList();
    ids.subList(30, 60).forEach(id -> shop.await(store("n1").pin(id)));
    shop.succeed("can-stop n1");
    long calls = shop.node("n1").disk().callCount() + shop.node("n2").disk().callCount();
    shop.succeed("can-stop n1");
    assertThat(shop.node("n1").disk().callCount() + shop.node("n2").disk().callCount() - calls)
        .isLessThan(ids.size());

    CheckpointId sole = ids.get(20);
    List.of("n2", "n3").forEach(node -> lose(node, sole));
    shop.succeed("can-stop n1");
    assertThat(files("n2", sole + "/manifest") + files("n3", sole + "/manifest")).isOne();
  }

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void a_voter_without_room_neither_blocks_a_removal_nor_displaces_a_large_successor(
      boolean hasLargeSpare) {
    Simulation simulation = Simulation.of(SimulationOptions.seeded(1).withBuggify(false));
    simulation.network().zone("a", NodeId.of("n1"));
    simulation.network().zone("b", NodeId.of("n2"), NodeId.of("n3"), NodeId.of("n4"));
    shop = new OperatedStores(simulation, 4, Cluster::open);
    List.of("n1", "n2", "n3", "n4").forEach(shop::start);
    shop.run(5);
    List.of("n2", "n3").forEach(this::store);
    shop.run(5);
    shop.node("n1").disk().freeBytes(7 << 20);
    if (!hasLargeSpare) {
      shop.node("n4").disk().freeBytes(7 << 20);
    }
    var stores = JobStoreRegistry.of(shop.node("n2").environment());
    shop.await(stores.named("c").orElseThrow().placement().narrow("ranker", List.of(), List.of()));
    Map<String, ShardSource> shards = Map.of("weights", ShardSource.of(new byte[8 << 20]));
    shop.await(store("n2").save(1, Map.of("job", "ranker"), shards, SaveProgress.NONE));

    shop.node("n3").kill();
    shop.succeed("remove n3 --patience=30s --execute");
    shop.run(65);

    assertThat(files("n2", "manifest")).isOne();
    assertThat(files("n4", "manifest")).isEqualTo(hasLargeSpare ? 1 : 0);
  }
}
