package io.quorate.life;

import static io.quorate.life.OperatedStores.KEYS;
import static org.assertj.core.api.Assertions.assertThat;

import io.quorate.cli.SimulatedCommandLine.Result;
import io.quorate.consensus.cluster.Cluster;
import io.quorate.core.NodeId;
import io.quorate.core.codec.Codec;
import io.quorate.core.sim.SimNode;
import io.quorate.core.sim.Simulation;
import io.quorate.core.sim.SimulationOptions;
import io.quorate.core.transport.Address;
import io.quorate.replication.quorum.Consistency;
import io.quorate.replication.quorum.QuorumStore;
import io.quorate.replication.quorum.WriteOptions;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.stream.IntStream;
import java.util.stream.LongStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** The probes, {@code can-stop}, {@code restore} and {@code doctor} mean what they say. */
@Tag("slow")
class OperatorPromisesTest {
  private OperatedStores shop;

  @AfterEach
  void close() {
    shop.close();
  }

  @Test
  void a_node_whose_reads_hang_is_not_ready_until_they_succeed() {
    shop = new OperatedStores(3);
    String sick = shop.cluster("n1").coordination().node().status().leader().orElseThrow().value();
    String other = sick.equals("n1") ? "n2" : "n1";
    assertThat(shop.page(sick, "/ready").status()).isEqualTo(200);
    shop.node(sick).disk().stall(Duration.ofMinutes(1));
    var notes = shop.cluster(other).store("notes", Codec.LONG, Codec.LONG);
    for (long key = 0; key < 10; key++) {
      shop.await(notes.put(key, key).exceptionally(duringTheElection -> 0L));
      shop.run(2);
    }
    assertThat(shop.page(sick, "/ready?exclude=quorum").body()).contains("reads fail on this node");
    assertThat(shop.page(other, "/ready").status()).isEqualTo(200);
    shop.run(60);
    assertThat(shop.page(sick, "/ready").status()).isEqualTo(200);
  }

  @Test
  void idle_probes_write_nothing_and_a_waiting_node_says_why() {
    shop = new OperatedStores(3, "quorum/q");
    shop.start("n4");
    shop.run(5);
    long index = shop.cluster("n1").coordination().node().status().lastIndex();
    for (int i = 0; i < 3; i++) {
      Stream.of("/ready", "/live", "/can-stop")
          .forEach(path -> assertThat(shop.page("n2", path).status()).isEqualTo(200));
      shop.run(2);
    }
    assertThat(shop.cluster("n1").coordination().node().status().lastIndex()).isEqualTo(index);
    assertThat(shop.page("n4", "/ready").body()).contains("waits to be added");
  }

  @Test
  void a_store_that_has_stopped_itself_fails_the_probes_and_doctor_names_its_directories() {
    shop = new OperatedStores(4, "eventual/e");
    shop.succeed("remove n4 --execute");
    shop.node("n4").stop();
    shop.deploy();
    shop.succeed("drop eventual/e --execute");
    shop.deploy("eventual/e");
    shop.node("n4").restart();
    shop.quorate("add n4 --patience=15s --execute");
    assertThat(
            List.of(
                shop.page("n4", "/ready").body(),
                shop.page("n4", "/live").body(),
                shop.quorate("doctor").text()))
        .allMatch(text -> text.contains("directories [e] belong to a store that was dropped"));
  }

  @ParameterizedTest
  @ValueSource(strings = {"eventual/x", "merging/x", "quorum/x"})
  void can_stop_agrees_only_when_other_nodes_have_the_writes(String store) {
    shop = new OperatedStores(3, store);
    shop.simulation.network().isolate(NodeId.of("n3"));
    for (int i = 0; i < KEYS; i++) {
      OperatedStores.Store cutOff = shop.store("n3", store);
      CompletableFuture<?> put =
          store.startsWith("quorum")
              ? putOnOneReplica(cutOff.component(), "k" + i)
              : cutOff.put().apply("k" + i);
      shop.await(put);
    }
    shop.run(20);
    assertThat(shop.quorate("can-stop n3").text())
        .contains("No.", "only copy of writes to " + store);
    shop.simulation.network().bandwidth(2_000_000).heal();
    for (int attempt = 0; shop.quorate("can-stop n3").code() != 0; attempt++) {
      assertThat(attempt).isLessThan(300);
      shop.simulation.run(Duration.ofMillis(50));
    }
    shop.node("n3").wipe();
    shop.restart("n3");
    shop.run(10);
    assertThat(shop.count("n1", store, "k")).isEqualTo(KEYS);
  }

  @SuppressWarnings("unchecked") // All quorum stores of the service hold texts.
  private static CompletableFuture<?> putOnOneReplica(Object store, String key) {
    return ((QuorumStore<String, String>) store)
        .put(key, key.repeat(2_000), WriteOptions.at(Consistency.ONE));
  }

  @Test
  void can_stop_agrees_under_steady_writes_and_with_a_full_disk() {
    shop = new OperatedStores(3, "eventual/e", "quorum/q", "checkpoints/c");
    shop.fill("n1", "checkpoints/c", "k");
    shop.fill("n1", "eventual/e", "k");
    shop.node("n3").disk().freeBytes(0);
    List<CompletableFuture<?>> writes = new ArrayList<>();
    shop.simulation.every(
        Duration.ofMillis(20),
        () ->
            Stream.of("eventual/e", "quorum/q")
                .forEach(store ->
                    writes.add(shop.store("n1", store).put().apply("k" + writes.size() % 7))));
    shop.run(1);
    shop.succeed("can-stop n3");
    assertThat(writes)
        .filteredOn(CompletableFuture::isDone)
        .hasSizeGreaterThan(50)
        .noneMatch(CompletableFuture::isCompletedExceptionally);
  }

  @Test
  void can_stop_lets_a_deployment_close_a_state_machine_and_a_merging_store() {
    shop = new OperatedStores(3, "group/g", "merging/m");
    shop.fill("n1", "merging/m", "k");
    shop.version = List.of();
    shop.restart("n1");
    assertThat(shop.quorate("can-stop n2").text()).contains("No.", "g would have no majority");
    shop.run(30);
    for (String node : List.of("n2", "n3")) {
      assertThat(shop.succeed("can-stop " + node).text())
          .contains("does not cover group/g, merging/m");
      shop.restart(node);
    }
  }

  @ParameterizedTest
  @ValueSource(strings = {"eventual/x", "merging/x", "quorum/x"})
  void replace_needs_all_nodes_and_leaves_exactly_the_archive(String store) {
    shop = new OperatedStores(3, store);
    shop.fill("n1", store, "k");
    byte[] archive = shop.succeed("backup -").output();
    shop.fill("n3", store, "k");
    shop.fill("n3", store, "new");
    shop.node("n3").stop();
    shop.run(5);
    assertThat(shop.quorate("restore - --replace --execute", archive).text())
        .contains("n3 would bring newer data");
    shop.restart("n3");
    List<Boolean> present = new ArrayList<>();
    shop.simulation.every(
        Duration.ofMillis(1),
        () -> {
          if (!store.startsWith("merging")) {
            shop.store("n1", store).has().apply("k0").thenAccept(present::add);
          }
        });
    shop.succeed("restore - --replace --execute", archive);
    assertThat(present).doesNotContain(false);
    for (String node : List.of("n1", "n2", "n3")) {
      assertThat(shop.count(node, store, "k")).isEqualTo(KEYS);
      assertThat(shop.count(node, store, "new")).isZero();
    }
  }

  @Test
  void replace_on_full_disks_leaves_no_key_of_the_archive_absent() {
    shop = new OperatedStores(3, "eventual/e");
    IntStream.range(0, 15).forEach(batch -> shop.fill("n1", "eventual/e", "k" + batch + "-"));
    byte[] archive = shop.succeed("backup -").output();
    Stream.of("n1", "n2", "n3").forEach(node -> shop.node(node).disk().freeBytes(500_000));
    shop.run(15);
    assertThat(shop.quorate("restore - --replace --execute", archive).text())
        .contains("eventual/e needs", "Free space");
    IntStream.range(0, 15)
        .forEach(
            batch -> assertThat(shop.count("n1", "eventual/e", "k" + batch + "-")).isEqualTo(KEYS));
  }

  @Test
  void an_archive_is_checked_without_a_cluster() {
    shop = new OperatedStores(1, "quorum/q");
    shop.fill("n1", "quorum/q", "k");
    byte[] archive = shop.succeed("backup -").output();
    shop.node("n1").stop();
    assertThat(shop.succeed("verify -", archive).text()).contains("quorum/q", "is intact");
    Result truncated = shop.quorate("verify -", Arrays.copyOf(archive, archive.length - 9));
    assertThat(truncated.code()).isEqualTo(1);
    assertThat(truncated.text()).contains("cannot be restored");
  }

  @Test
  void doctor_names_a_removed_node_that_runs_again() {
    shop = new OperatedStores(4, "eventual/e");
    shop.node("n4").stop();
    shop.succeed("remove n4 --execute");
    shop.succeed("doctor");
    shop.node("n4").restart();
    shop.run(10);
    assertThat(shop.quorate("doctor").text()).contains("n4 runs again", "quorate add n4 --execute");
  }

  @Test
  void doctor_names_the_only_initial_member_of_a_grown_cluster_if_it_has_no_peers() {
    List<Address> peers = new ArrayList<>();
    shop =
        new OperatedStores(
            Simulation.of(SimulationOptions.seeded(1).withBuggify(false)),
            1,
            (node, options) ->
                Cluster.open(node, options.withEnvironment(own -> own.withPeers(peers))));
    shop.start("n1");
    shop.start("n2");
    shop.run(10);
    assertThat(shop.quorate("add n2 --execute").text()).contains("the cluster cannot grow");
    Runnable restart =
        () -> {
          shop.node("n1").kill();
          shop.node("n1").restart();
          shop.run(10);
        };
    peers.add(SimNode.addressOf(NodeId.of("n2")));
    restart.run();
    shop.succeed("add n2 --execute");
    shop.succeed("doctor");

    peers.clear();
    restart.run();

    assertThat(shop.quorate("doctor").text())
        .contains("n1 can begin a second cluster", "withPeers");
  }

  @Test
  void doctor_keeps_the_predecessor_of_a_dead_successor() {
    shop = new OperatedStores(3, "quorum/q");
    IntStream.range(0, 5).forEach(batch -> shop.fill("n1", "quorum/q", "k" + batch + "-"));
    shop.start("n4");
    shop.simulation.network().bandwidth(NodeId.of("n4"), 500_000);
    CompletableFuture<Void> change =
        shop.cluster("n1").nodes().replace(NodeId.of("n3"), NodeId.of("n4"), Duration.ofMinutes(1));
    shop.run(4);
    shop.node("n4").wipe();
    shop.run(10);
    assertThat(change).isNotDone();
    assertThat(shop.quorate("doctor").text()).contains("quorate replace n4 n3 --execute");
    shop.succeed("replace n4 n3 --execute");
    assertThat(shop.succeed("doctor").text()).contains("No problems on 3 nodes");
  }

  @Test
  void a_new_node_among_the_addresses_does_not_hide_the_cluster() {
    shop = new OperatedStores(1);
    assertThat(shop.replace("n1", "n3").code()).isZero();
    shop.node("n1").wipe();
    shop.start("n2");
    shop.run(1);
    assertThat(shop.succeed("doctor").text()).contains("No problems on 1 node");
  }

  @Test
  void a_bulk_read_of_small_and_then_large_values_succeeds_on_slow_links() {
    shop = new OperatedStores(6);
    List<QuorumStore<Long, byte[]>> stores =
        SimulatedSite.names(6).stream()
            .map(id -> QuorumStore.open(shop.cluster(id.value()), "sizes", Codec.LONG, Codec.BYTES))
            .toList();
    shop.run(3);
    List<Long> keys = LongStream.range(0, 360).boxed().toList();
    keys.forEach(key -> shop.await(stores.get(0).put(key, new byte[key < 300 ? 10 : 200_000])));
    shop.simulation.network().bandwidth(20_000_000);
    assertThat(shop.await(stores.get(1).getAll(keys)).values())
        .allMatch(found -> found.value().isPresent());
  }
}
