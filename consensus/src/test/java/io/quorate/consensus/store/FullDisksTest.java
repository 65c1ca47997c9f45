package io.quorate.consensus.store;

import static org.assertj.core.api.Assertions.assertThat;

import io.quorate.consensus.raft.Raft;
import io.quorate.consensus.raft.Read;
import io.quorate.consensus.raft.Role;
import io.quorate.core.Environment;
import io.quorate.core.IndeterminateException;
import io.quorate.core.MemoryBudget;
import io.quorate.core.MetricsRegistry;
import io.quorate.core.NodeId;
import io.quorate.core.RefusedException;
import io.quorate.core.codec.Codec;
import io.quorate.core.sim.SimCluster;
import io.quorate.core.sim.SimNode;
import io.quorate.core.sim.Simulation;
import java.io.ByteArrayInputStream;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.InputStream;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** While no node has room for more data, reads, deletions and locks still work. */
class FullDisksTest extends SimCluster<ConsistentStore<String, byte[]>> {
  private static final List<NodeId> IDS = ids("a", "b", "c");
  private static final Duration LIMIT = Duration.ofSeconds(30);
  private static final long MEMORY_BYTES = 4 << 20;

  private long memoryBytes = MEMORY_BYTES;

  FullDisksTest() {
    super(Simulation.seeded(4), LIMIT);
    startAll(IDS, this::open);
  }

  private ConsistentStore<String, byte[]> open(Environment environment) {
    MemoryBudget.limit(environment, memoryBytes);
    connect(environment, IDS);
    return ConsistentStore.open(Raft.open(environment), "kv", IDS, Codec.STRING, Codec.BYTES);
  }

  private Throwable failureOf(CompletableFuture<?> future) {
    simulation.runUntil(future::isDone, LIMIT);
    Throwable failure = future.handle((value, error) -> error).join();
    return failure instanceof CompletionException ? failure.getCause() : failure;
  }

  private static boolean leads(SimNode<ConsistentStore<String, byte[]>> node) {
    return node.isRunning() && node.service().node().status().role() == Role.LEADER;
  }

  /** Calls {@code put} until it fails for lack of disk space or memory; returns the failure. */
  private Throwable fill(ConsistentStore<String, byte[]> store, int bytes) {
    for (int i = 0; i < 10_000; i++) {
      Throwable failure = failureOf(store.put("k" + i, new byte[bytes]));
      if (failure != null) {
        return failure;
      }
    }
    throw new AssertionError("it never became full");
  }

  @Test
  void reads_deletions_and_renewals_go_on_while_all_disks_are_full() throws IOException {
    ConsistentStore<String, byte[]> store = nodes.get(0).service();
    await(store.put("old", new byte[10]));
    Kept kept =
        await(store.keepIfAbsent("lock", new byte[1], Duration.ofSeconds(10), LIMIT)).orElseThrow();
    nodes.forEach(node -> node.disk().freeBytes(0));

    assertThat(fill(store, 500_000)).hasMessageContaining("the disk is full");
    assertThat(failureOf(store.put("more", new byte[10])))
        .isInstanceOf(RefusedException.class)
        .hasMessageContaining("the disk is full");

    assertThat(metrics()).contains("raft_disk_full 1");
    assertThat(await(store.get("old", Read.LINEARIZABLE))).isPresent();
    assertThat(await(store.delete("old"))).isPresent();
    simulation.run(Duration.ofMinutes(1));
    assertThat(kept.isKept()).isTrue();

    var leader = nodes.stream().filter(FullDisksTest::leads).findFirst().orElseThrow();
    leader.crash();
    ConsistentStore<String, byte[]> other =
        nodes.stream().filter(node -> node != leader).findFirst().orElseThrow().service();
    assertThat(await(other.get("old", Read.LINEARIZABLE))).isEmpty();
    assertThat(await(other.delete("k0"))).isPresent();
    leader.restart();
    assertThat(await(leader.service().get("k0", Read.LINEARIZABLE))).isEmpty();

    nodes.forEach(node -> node.disk().restoreCapacity());
    simulation.run(Duration.ofSeconds(5));
    assertThat(await(other.put("new", new byte[10]))).isPositive();
    assertThat(metrics()).contains("raft_disk_full 0");
  }

  private String metrics() throws IOException {
    StringBuilder text = new StringBuilder();
    ((MetricsRegistry) nodes.get(0).environment().metrics()).writePrometheus(text);
    return text.toString();
  }

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void deletions_make_room_once_a_snapshot_of_the_rest_fits(boolean withIdleGroup) {
    memoryBytes = 1L << 30;
    nodes.forEach(SimNode::stop);
    nodes.forEach(SimNode::restart);
    if (withIdleGroup) {
      List<ConsistentStore<String, byte[]>> idle =
          nodes.stream()
              .map(node -> Raft.open(node.environment()))
              .map(raft -> ConsistentStore.open(raft, "idle", IDS, Codec.STRING, Codec.BYTES))
              .toList();
      await(idle.get(0).put("k", new byte[10]));
    }
    ConsistentStore<String, byte[]> store = nodes.get(0).service();
    await(store.put("kept", new byte[10]));
    simulation.run(Duration.ofSeconds(1));
    nodes.forEach(node -> node.disk().freeBytes(21 << 20));
    // A snapshot that replaces the log can make room after the first refusal.
    Throwable refusal = null;
    for (int round = 0; round < 5 && refusal == null; round++) {
      assertThat(fill(store, 500_000)).hasMessageContaining("or delete data");
      simulation.run(Duration.ofSeconds(5));
      refusal = failureOf(store.put("new", new byte[10]));
    }
    assertThat(refusal).isInstanceOf(RefusedException.class);

    for (int i = 2; i < 50; i++) {
      await(store.delete("k" + i));
    }
    simulation.run(Duration.ofSeconds(20));

    assertThat(await(store.put("new", new byte[10]))).isPositive();
    nodes.forEach(SimNode::crash);
    nodes.forEach(SimNode::restart);
    assertThat(await(nodes.get(1).service().get("k1"))).isPresent();
  }

  @Test
  void a_restore_that_runs_out_of_room_reports_that_it_has_taken_effect_in_part() {
    ConsistentStore<String, byte[]> store = nodes.get(0).service();
    ConsistentStore<String, byte[]> source = store.view("a/", Codec.STRING, Codec.BYTES);
    for (int i = 0; i < 20; i++) {
      await(source.put("k" + i, new byte[100_000]));
    }
    ByteArrayOutputStream backup = new ByteArrayOutputStream();
    await(source.backup(backup));
    InputStream in =
        new ByteArrayInputStream(backup.toByteArray()) {
          @Override
          public synchronized int read(byte[] bytes, int from, int length) {
            if (pos > count / 2) {
              nodes.forEach(
                  node -> MemoryBudget.of(node.environment()).account("other").add(MEMORY_BYTES));
            }
            return super.read(bytes, from, length);
          }
        };

    assertThat(failureOf(source.restore(in)))
        .isInstanceOf(IndeterminateException.class)
        .hasMessageContaining("no memory")
        .hasMessageContaining("items were restored");
  }

  @Test
  void overwrites_succeed_on_disks_that_are_too_small_for_the_log_between_two_snapshots() {
    memoryBytes = 1L << 30;
    nodes.forEach(SimNode::stop);
    nodes.forEach(node -> node.disk().capacityBytes(40 << 20));
    nodes.forEach(SimNode::restart);

    for (int i = 0; i < 150; i++) {
      assertThat(await(nodes.get(0).service().put("k", new byte[500_000]))).isPositive();
    }
  }

  @Test
  void an_agreed_placement_can_be_changed_while_all_disks_are_full() {
    ConsistentStore<String, byte[]> store = nodes.get(0).service();
    long version = await(store.put("placement", new byte[10]));
    nodes.forEach(node -> node.disk().freeBytes(0));
    assertThat(fill(store, 500_000)).hasMessageContaining("the disk is full");

    assertThat(await(store.item("placement").compareAndSet(version, new byte[20]))).isTrue();
    assertThat(await(store.item("placement").compareAndSet(version, new byte[30]))).isFalse();
    assertThat(await(store.item("of a new store").compareAndSet(0, new byte[20]))).isTrue();
  }

  @Test
  void deletions_go_on_while_most_disks_are_full_but_not_that_of_the_leader() {
    await(nodes.get(0).service().put("old", new byte[10]));
    nodes.get(0).disk().freeBytes(0);
    nodes.get(1).disk().freeBytes(0);

    Throwable failure = null;
    for (int i = 0; i < 2_000 && failure == null; i++) {
      failure = failureOf(nodes.get(2).service().put("k" + i % 9, new byte[50_000]));
    }

    assertThat(failure).hasMessageContaining("the disks of [a, b] are full");
    for (int i = 0; i < 9; i++) {
      assertThat(await(nodes.get(i % 3).service().delete("k" + i))).isPresent();
    }

    nodes.get(1).disk().restoreCapacity();
    simulation.run(Duration.ofSeconds(10));
    assertThat(await(nodes.get(2).service().put("new", new byte[10]))).isPositive();
  }

  @Test
  void values_expire_while_all_disks_are_full_and_the_leadership_moves_around() {
    ConsistentStore<String, byte[]> store = nodes.get(0).service();
    await(store.put("session", new byte[1], Duration.ofMinutes(2)));
    nodes.forEach(node -> node.disk().freeBytes(0));
    Throwable failure = null;
    while (failure == null) {
      failure = failureOf(store.put("k", new byte[100_000]));
    }

    simulation.run(Duration.ofMinutes(5));

    assertThat(await(store.get("session"))).isEmpty();
  }

  @Test
  void reads_and_deletions_go_on_while_the_memory_is_full() {
    ConsistentStore<String, byte[]> store = nodes.get(0).service();

    assertThat(fill(store, 100_000))
        .isInstanceOf(RefusedException.class)
        .hasMessageContaining("no memory for more data")
        .hasMessageContaining("state of Raft groups");

    assertThat(await(store.get("k0"))).isPresent();
    // Memory is counted once per tick, so the state can exceed the budget by some values.
    for (int i = 0; i < 20; i++) {
      assertThat(await(store.delete("k" + i))).isPresent();
    }
    simulation.run(Duration.ofSeconds(10));
    assertThat(await(store.put("new", new byte[100_000]))).isPositive();
  }

  @Test
  void an_idle_group_sends_few_messages_while_the_memory_is_full() {
    await(nodes.get(0).service().put("old", new byte[10]));
    nodes.forEach(node -> await(node.service().node().snapshot()));
    nodes.forEach(node -> MemoryBudget.of(node.environment()).account("other").add(MEMORY_BYTES));
    await(nodes.get(0).service().delete("old"));
    int[] messages = {0};
    simulation.trace(line -> messages[0] += line.contains(" NETWORK ") ? 1 : 0);

    simulation.run(Duration.ofSeconds(2));

    assertThat(messages[0]).isLessThan(500);
  }

  @Test
  void logs_make_room_for_data() {
    for (SimNode<?> node : nodes) {
      MemoryBudget.of(node.environment()).account("other data").add(MEMORY_BYTES / 10 * 6);
    }
    ConsistentStore<String, byte[]> store = nodes.get(0).service();
    await(store.put("large", new byte[(int) MEMORY_BYTES / 10]));
    await(store.put("larger", new byte[(int) MEMORY_BYTES / 10]));
    for (int i = 0; i < 300; i++) {
      if (failureOf(store.put("small", new byte[(int) MEMORY_BYTES / 100])) != null) {
        simulation.run(Duration.ofSeconds(2));
        assertThat(await(store.put("small", new byte[10]))).isPositive();
      }
    }
  }
}
