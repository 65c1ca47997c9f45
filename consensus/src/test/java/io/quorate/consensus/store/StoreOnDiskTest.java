package io.quorate.consensus.store;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.quorate.consensus.raft.Raft;
import io.quorate.consensus.raft.RaftOptions;
import io.quorate.consensus.raft.Read;
import io.quorate.consensus.raft.Role;
import io.quorate.core.Environment;
import io.quorate.core.MemoryBudget;
import io.quorate.core.NodeId;
import io.quorate.core.RefusedException;
import io.quorate.core.codec.Codec;
import io.quorate.core.sim.DiskOptions;
import io.quorate.core.sim.SimDisk;
import io.quorate.core.sim.SimNode;
import io.quorate.core.sim.Simulation;
import io.quorate.core.sim.SimulationOptions;
import java.io.ByteArrayInputStream;
import java.io.ByteArrayOutputStream;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.TreeSet;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

@Tag("slow")
class StoreOnDiskTest {
  private static final List<NodeId> IDS = List.of(NodeId.of("a"), NodeId.of("b"), NodeId.of("c"));
  private static final Duration LIMIT = Duration.ofMinutes(2);
  private static final String VALUE = "v".repeat(800);

  private Simulation simulation = Simulation.seeded(5);
  private final List<SimNode<ConsistentStore<String, String>>> nodes = new ArrayList<>();
  private boolean onDisk = true;
  private boolean repair;
  private long budget = 4 << 20;

  @AfterEach
  void close() {
    simulation.close();
  }

  private void start() {
    IDS.forEach(id -> nodes.add(simulation.node(id, this::open)));
  }

  private ConsistentStore<String, String> open(Environment environment) {
    MemoryBudget.limit(environment, budget);
    RaftOptions options = RaftOptions.defaults().withSnapshotLogBytes(20_000).withRepair(repair);
    return ConsistentStore.open(
        Raft.open(environment, options),
        "big",
        IDS,
        Codec.STRING,
        Codec.STRING,
        StoreOptions.defaults().withOnDisk(onDisk));
  }

  private ConsistentStore<String, String> store(int node) {
    return nodes.get(node).service();
  }

  private <T> T await(CompletableFuture<T> future) {
    return simulation.await(future, LIMIT);
  }

  private static String key(int number) {
    return "key-%05d".formatted(number);
  }

  /** Writes the keys of {@code [from, to)}, some at the same time. */
  private void fill(int from, int to) {
    for (int i = from; i < to; i += 100) {
      List<CompletableFuture<Long>> writes = new ArrayList<>();
      for (int at = i; at < Math.min(to, i + 100); at++) {
        writes.add(store(0).put(key(at), VALUE + at));
      }
      writes.forEach(this::await);
    }
  }

  private void assertHasAll(int node, int count) {
    List<Scan.Item<String, String>> items =
        await(store(node).scanAll(100_000, Read.LINEARIZABLE)).items();
    assertThat(items).hasSize(count);
    for (int i = 0; i < count; i++) {
      assertThat(items.get(i).key()).isEqualTo(key(i));
      assertThat(items.get(i).value()).isEqualTo(VALUE + i);
    }
    assertThat(await(store(node).get(key(count / 2)))).isPresent();
  }

  @Test
  void data_may_be_larger_than_the_memory() {
    start();

    fill(0, 10_000);

    assertHasAll(1, 10_000);
  }

  @ParameterizedTest
  @CsvSource({"0, 8", "1, 16"})
  void large_values_wait_for_memory(int node, int inFlight) {
    budget = 16 << 20;
    start();
    String large = "v".repeat(500_000);
    List<CompletableFuture<Long>> writes = new ArrayList<>();

    for (int i = 0; i < 300; i++) {
      // Only a little more than the budget, since the simulated disks are in the heap.
      writes.add(store(node).put(key(i % 40), large));
      if (writes.size() == inFlight) {
        simulation.runUntil(() -> writes.stream().anyMatch(CompletableFuture::isDone), LIMIT);
        writes.stream().filter(CompletableFuture::isDone).forEach(this::await);
        writes.removeIf(CompletableFuture::isDone);
      }
    }

    writes.forEach(this::await);
    assertThat(await(store(2).get(key(39)))).isPresent();
  }

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void reads_wait_for_the_disk_in_parallel_and_return_the_value_of_their_moment(boolean remote) {
    simulation.close();
    Duration quick = Duration.ofMillis(1);
    DiskOptions disk = DiskOptions.defaults().withLatency(Duration.ofMillis(100), quick, quick);
    simulation = Simulation.of(SimulationOptions.seeded(5).withDisk(disk));
    start();
    fill(0, 300);
    SimNode<ConsistentStore<String, String>> client =
        simulation.node(
            NodeId.of("client"),
            outside -> ConsistentStore.remote(outside, "big", IDS, Codec.STRING, Codec.STRING));
    ConsistentStore<String, String> reader = remote ? client.service() : store(0);
    simulation.run(Duration.ofSeconds(60));
    List<CompletableFuture<String>> reads = new ArrayList<>();

    for (int i = 0; i < 32; i++) {
      reads.add(reader.get(key(i)).thenApply(found -> found.orElseThrow().value()));
    }
    simulation.run(Duration.ofMillis(20));
    CompletableFuture<Long> write = store(0).put(key(31), "later");
    assertThat(reads).as("the reads need the disk").anyMatch(read -> !read.isDone());
    simulation.run(Duration.ofMillis(1500));

    assertThat(write).isCompleted();
    for (int i = 0; i < reads.size(); i++) {
      assertThat(reads.get(i)).isCompletedWithValue(VALUE + i);
    }
  }

  @Test
  void a_slow_merge_delays_no_heartbeat() {
    simulation.close();
    // Only merges read the disk, and each takes several election time-outs.
    Duration quick = Duration.ofMillis(1);
    DiskOptions disk = DiskOptions.defaults().withLatency(Duration.ofMillis(500), quick, quick);
    simulation = Simulation.of(SimulationOptions.seeded(5).withDisk(disk));
    start();
    simulation.run(Duration.ofSeconds(30));
    long term = store(0).node().status().term();
    Set<String> runs = new TreeSet<>();

    for (int i = 0; i < 600; i++) {
      simulation.await(store(0).put(key(i), VALUE + i), Duration.ofSeconds(1));
      simulation.run(Duration.ofMillis(200));
      nodes.get(0).disk().paths().stream().filter(path -> path.contains("run-")).forEach(runs::add);
    }

    runs.removeAll(nodes.get(0).disk().paths());
    assertThat(runs).as("merged runs").isNotEmpty();
    assertThat(store(0).node().status().term()).isEqualTo(term);
  }

  @Test
  void deleted_values_leave_the_disk_without_further_writes() {
    start();
    for (int i = 0; i < 100; i++) {
      await(store(0).put(key(i), "v".repeat(10_000)));
    }

    for (int i = 0; i < 100; i++) {
      await(store(0).delete(key(i)));
      simulation.run(Duration.ofMillis(100));
    }
    simulation.run(Duration.ofSeconds(10));

    SimDisk disk = nodes.get(0).disk();
    assertThat(
            disk.paths().stream()
                .filter(path -> path.contains("run-"))
                .mapToInt(path -> disk.visible(path).length)
                .sum())
        .isLessThan(300_000);
  }

  @Test
  void the_same_data_does_not_fit_into_the_heap() {
    onDisk = false;
    start();

    assertThatThrownBy(() -> fill(0, 10_000))
        .hasRootCauseInstanceOf(RefusedException.class)
        .hasStackTraceContaining("no memory for more data");
  }

  @Test
  void all_data_survives_a_loss_of_power() {
    start();
    fill(0, 3_000);

    nodes.forEach(SimNode::crash);
    nodes.forEach(SimNode::restart);

    assertHasAll(2, 3_000);
  }

  @Test
  void a_member_that_was_away_copies_the_files_of_the_leader() {
    start();
    fill(0, 1_000);
    nodes.get(2).crash();
    fill(1_000, 6_000);
    nodes.get(2).restart();

    await(store(2).ready());

    assertHasAll(2, 6_000);
    nodes.get(0).crash();
    nodes.get(2).crash();
    nodes.get(2).restart();
    assertHasAll(2, 6_000);
  }

  @Test
  void an_own_snapshot_deletes_no_files_of_a_received_one() {
    start();
    await(store(0).put("first", VALUE));
    simulation.run(Duration.ofSeconds(1));
    SimNode<ConsistentStore<String, String>> late = nodes.get(2);
    late.crash();
    fill(0, 2_000);
    late.restart();

    simulation.runUntil(
        () -> late.disk().paths().stream().anyMatch(path -> path.startsWith("raft/big/snapshot")),
        LIMIT);
    late.disk().stall(Duration.ofMillis(20));
    late.service().node().snapshot();

    simulation.run(Duration.ofSeconds(5));
    assertThat(late.service().node().failure()).isEmpty();
    late.crash();
    late.restart();
    await(store(2).ready());
    nodes.get(0).crash();
    assertThat(await(store(2).scanAll(10_000, Read.LINEARIZABLE)).items()).hasSize(2_001);
  }

  @ParameterizedTest
  @CsvSource({"true, raft/big/run-", "false, raft/big/snapshot-"})
  void a_leader_with_a_damaged_snapshot_lets_another_one_fill_a_new_disk(
      boolean setting, String prefix) {
    onDisk = setting;
    start();
    // Writes more than the leader keeps of its log.
    for (int round = 0; round < 6; round++) {
      fill(0, 500);
    }
    simulation.run(Duration.ofSeconds(5));
    int leader = IDS.indexOf(store(0).node().status().leader().orElseThrow());
    SimDisk disk = nodes.get(leader).disk();
    disk.paths().stream()
        .filter(path -> path.startsWith(prefix))
        .forEach(path -> disk.flipBit(path, 8 * 1_000));
    int empty = (leader + 1) % 3;
    nodes.get(empty).crash();
    nodes.get(empty).wipe();
    nodes.get(empty).restart();

    await(store(empty).ready());
    assertHasAll(empty, 500);
    simulation.run(Duration.ofSeconds(5));

    nodes.get(leader).stop();
    nodes.get(leader).restart();
    assertThatThrownBy(() -> await(store(leader).ready())).hasStackTraceContaining("corrupt file");
    if (!setting) {
      assertThat(store(leader).node().failure().orElseThrow()).hasMessageContaining("withRepair");
    }
    repair = true;
    nodes.get(leader).stop();
    nodes.get(leader).restart();
    await(store(leader).ready());
    assertHasAll(leader, 500);
  }

  @ParameterizedTest
  @CsvSource({"true, raft/big/run-", "false, raft/big/snapshot-"})
  void a_leader_whose_snapshot_was_deleted_lets_another_one_fill_a_new_disk(
      boolean setting, String prefix) {
    onDisk = setting;
    start();
    for (int round = 0; round < 6; round++) {
      fill(0, 500);
    }
    simulation.run(Duration.ofSeconds(5));
    int leader = IDS.indexOf(store(0).node().status().leader().orElseThrow());
    Environment environment = nodes.get(leader).environment();
    List<String> paths =
        nodes.get(leader).disk().paths().stream().filter(path -> path.startsWith(prefix)).toList();
    assertThat(paths).isNotEmpty();
    environment
        .blockingExecutor("operator")
        .execute(() -> paths.forEach(environment.storage()::delete));
    int empty = (leader + 1) % 3;
    nodes.get(empty).crash();
    nodes.get(empty).wipe();
    nodes.get(empty).restart();

    await(store(empty).ready());
    assertHasAll(empty, 500);
  }

  @Test
  void a_new_disk_is_filled_while_writing_goes_on() {
    start();
    fill(0, 4_000);
    nodes.get(2).crash();
    nodes.get(2).wipe();
    nodes.get(2).restart();

    fill(4_000, 8_000);

    assertHasAll(2, 8_000);
  }

  @Test
  void data_moves_between_heap_and_disk_with_the_setting() {
    start();
    fill(0, 500);
    for (int round = 0; round < 4; round++) {
      onDisk = !onDisk;
      for (SimNode<ConsistentStore<String, String>> node : nodes) {
        node.crash();
        simulation.run(Duration.ofSeconds(1));
        node.restart();
        await(node.service().ready());
      }
      fill(500 + 100 * round, 600 + 100 * round);
      assertHasAll(round % 3, 600 + 100 * round);
    }
  }

  @Test
  void values_expire_at_their_newest_time() {
    start();
    for (int i = 0; i < 300; i++) {
      await(store(0).put(key(i), VALUE, Duration.ofSeconds(10)));
    }
    await(store(0).put("renewed", VALUE, Duration.ofSeconds(10)));
    await(store(0).put("renewed", VALUE, Duration.ofSeconds(100)));
    await(store(0).put("kept", VALUE, Duration.ofSeconds(10)));
    await(store(0).put("kept", VALUE));
    fill(1_000, 1_200);
    nodes.forEach(SimNode::crash);
    nodes.forEach(SimNode::restart);
    await(store(0).ready());

    simulation.run(Duration.ofSeconds(20));

    assertThat(await(store(0).scan(key(0), key(1_000), 1_000, Read.LINEARIZABLE)).items())
        .isEmpty();
    assertThat(await(store(0).get("renewed"))).isPresent();
    simulation.run(Duration.ofSeconds(100));
    assertThat(await(store(1).get("renewed"))).isEmpty();
    assertThat(await(store(1).get("kept"))).isPresent();
  }

  @Test
  void expired_keys_leave_the_heap_without_further_writes() {
    start();
    List<CompletableFuture<Long>> writes = new ArrayList<>();
    for (int i = 0; i < 2_000; i++) {
      writes.add(store(0).put(key(i) + "-".repeat(100), "v", Duration.ofMinutes(1)));
    }
    writes.forEach(this::await);
    simulation.run(Duration.ofSeconds(1));
    await(store(0).node().snapshot());
    await(store(0).put("other", "v"));
    simulation.run(Duration.ofSeconds(10));
    MemoryBudget memory = MemoryBudget.of(nodes.get(0).environment());
    long before = memory.usedBytes();

    simulation.run(Duration.ofMinutes(2));

    assertThat(memory.usedBytes()).isLessThan(before + 100_000);
  }

  @Test
  void a_restore_waits_for_memory_longer_than_a_single_write() {
    start();
    fill(0, 10);
    ByteArrayOutputStream backup = new ByteArrayOutputStream();
    await(store(0).backup(backup));
    for (SimNode<?> node : nodes) {
      MemoryBudget.Account other = MemoryBudget.of(node.environment()).account("other");
      other.add(budget);
      simulation.at(Duration.ofSeconds(12), other::close);
    }

    assertThat(await(store(0).restore(new ByteArrayInputStream(backup.toByteArray()))))
        .isEqualTo(10);
  }

  private ConsistentStore<String, String> outside() {
    return simulation
        .node(
            NodeId.of("guest"),
            environment -> {
              MemoryBudget.limit(environment, budget);
              return ConsistentStore.remote(environment, "big", IDS, Codec.STRING, Codec.STRING);
            })
        .service();
  }

  @Test
  void a_client_reads_from_another_member_if_the_files_of_its_own_are_damaged() {
    start();
    fill(0, 100);
    simulation.run(Duration.ofSeconds(5));
    ConsistentStore<String, String> client = outside();

    for (int node : List.of(0, 1)) {
      SimDisk disk = nodes.get(node).disk();
      disk.paths().stream()
          .filter(path -> path.contains("/run-"))
          .forEach(path -> disk.flipBit(path, 800));
    }

    for (int i = 0; i < 100; i++) {
      assertThat(await(client.get(key(i)))).isPresent();
    }
  }

  @Test
  void a_leader_whose_read_finds_damage_reports_it_and_hands_over() {
    start();
    fill(0, 100);
    simulation.run(Duration.ofSeconds(5));
    int leader = IDS.indexOf(store(0).node().status().leader().orElseThrow());
    SimDisk disk = nodes.get(leader).disk();
    disk.paths().stream()
        .filter(path -> path.contains("/run-"))
        .forEach(path -> disk.flipBit(path, 800));

    assertThatThrownBy(() -> await(store(leader).get(key(0)))).hasStackTraceContaining("/run-");
    simulation.run(Duration.ofSeconds(3));

    assertThat(store(leader).node().failure().orElseThrow()).hasMessageContaining("withRepair");
    assertThat(store(leader).node().status().role()).isNotEqualTo(Role.LEADER);
    assertThat(await(store((leader + 1) % 3).get(key(0)))).isPresent();
  }

  @Test
  void a_client_names_the_damage_if_no_member_can_answer() {
    start();
    fill(0, 100);
    simulation.run(Duration.ofSeconds(5));
    ConsistentStore<String, String> client = outside();
    for (SimNode<?> node : nodes) {
      SimDisk disk = node.disk();
      disk.paths().stream()
          .filter(path -> path.contains("/run-"))
          .forEach(path -> disk.flipBit(path, 800));
    }

    // The time that remains for the last attempt differs from read to read.
    for (int i = 0; i < 30; i++) {
      assertThatThrownBy(() -> await(client.get(key(0)))).hasStackTraceContaining("/run-");
    }
  }

  @Test
  void a_client_writes_while_its_own_memory_is_full() {
    start();
    ConsistentStore<String, String> client = outside();
    MemoryBudget memory = MemoryBudget.of(client.environment());
    memory.account("other data").set(memory.limitBytes());

    await(client.put("key", VALUE));

    assertThat(await(store(0).get("key"))).isPresent();
  }

  @Test
  void a_watch_from_outside_reports_no_gap_before_the_first_write() {
    start();
    List<StoreEvent<String, String>> events = new ArrayList<>();
    await(outside().watch(WatchOptions.all(), events::add).begun());
    simulation.run(Duration.ofSeconds(30));

    long version = await(store(0).put("key", "value"));
    simulation.run(Duration.ofSeconds(2));

    assertThat(events).containsExactly(new StoreEvent.Put<>("key", "value", version));
  }

  @Test
  void a_backup_is_that_of_a_store_in_the_heap() {
    start();
    fill(0, 1_000);
    ByteArrayOutputStream backup = new ByteArrayOutputStream();

    await(store(1).backup(backup));

    nodes.forEach(SimNode::crash);
    nodes.forEach(SimNode::wipe);
    onDisk = false;
    nodes.forEach(SimNode::restart);
    await(store(0).restore(new ByteArrayInputStream(backup.toByteArray())));
    assertHasAll(2, 1_000);
  }

  @Test
  void files_that_are_no_longer_used_are_deleted() {
    start();
    for (int round = 0; round < 30; round++) {
      fill(0, 300);
    }
    simulation.run(Duration.ofSeconds(10));

    for (SimNode<ConsistentStore<String, String>> node : nodes) {
      assertThat(node.disk().paths())
          .filteredOn(path -> path.contains("/run-"))
          .hasSizeBetween(1, 15);
    }
  }

  @Test
  void half_copies_and_files_of_no_use_are_deleted_while_the_node_runs() {
    for (boolean setting : new boolean[] {true, false}) {
      onDisk = setting;
      if (nodes.isEmpty()) {
        start();
      } else {
        nodes.forEach(SimNode::crash);
        nodes.forEach(SimNode::restart);
      }
      fill(0, 200);
      SimNode<ConsistentStore<String, String>> away = nodes.get(2);
      simulation.network().isolate(away.id());
      List<String> files = List.of("raft/big/incoming-run-0123", "raft/big/run-0000000000000001");
      files.forEach(file -> away.environment().storage().create(file).close());
      for (int round = 0; round < 8; round++) {
        fill(200, 1_200);
      }
      simulation.network().heal();
      assertHasAll(2, 1_200);

      assertThat(away.disk().paths()).doesNotContainAnyElementsOf(files);
    }
  }
}
