package io.quorate.consensus.store;

import static org.assertj.core.api.Assertions.assertThat;

import io.quorate.consensus.raft.Raft;
import io.quorate.consensus.raft.RaftOptions;
import io.quorate.consensus.raft.Read;
import io.quorate.core.Environment;
import io.quorate.core.NodeId;
import io.quorate.core.codec.Codec;
import io.quorate.core.scale.Scale;
import io.quorate.core.sim.SimNode;
import io.quorate.core.sim.Simulation;
import java.time.Duration;
import java.util.List;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.function.BiConsumer;
import org.junit.jupiter.api.Test;

/**
 * The only node of a store on disk loses power before, or fails at, one call to its disk, while it
 * writes and merges files; one run for each of these calls. Then it restarts.
 */
class StoreSweepTest {
  /** The distance between the calls that are tried; with 1, all of them. */
  private static final int STRIDE = Scale.of(23, 1);

  private static final List<NodeId> SELF = List.of(NodeId.of("a"));
  private static final Duration LIMIT = Duration.ofSeconds(30);
  private static final int WRITES = 150;
  private static final int KEYS = 40;

  private final SortedMap<String, String> acknowledged = new TreeMap<>();

  private static ConsistentStore<String, String> open(Environment environment) {
    RaftOptions options = RaftOptions.defaults().withSnapshotLogBytes(500);
    return ConsistentStore.open(
        Raft.open(environment, options),
        "kv",
        SELF,
        Codec.STRING,
        Codec.STRING,
        StoreOptions.defaults().withOnDisk(true));
  }

  @Test
  void no_loss_of_power_loses_an_acknowledged_write() {
    sweep((node, call) -> node.disk().crashBefore(call));
  }

  @Test
  void no_failure_of_the_disk_loses_an_acknowledged_write() {
    sweep((node, call) -> node.disk().failAt(call));
  }

  @Test
  void a_snapshot_may_end_just_after_the_log_has_stopped() {
    survives((node, call) -> node.disk().failAt(call), 184);
  }

  private void sweep(BiConsumer<SimNode<?>, Long> harm) {
    long calls;
    try (Simulation simulation = Simulation.seeded(1)) {
      SimNode<ConsistentStore<String, String>> node =
          simulation.node(SELF.get(0), StoreSweepTest::open);
      long before = node.disk().callCount();
      work(simulation, node);
      calls = node.disk().callCount() - before;
    }
    assertThat(calls).isGreaterThan(WRITES);
    for (long call = 1; call <= calls; call += STRIDE) {
      survives(harm, call);
    }
  }

  private void survives(BiConsumer<SimNode<?>, Long> harm, long call) {
    try (Simulation simulation = Simulation.seeded(1)) {
      SimNode<ConsistentStore<String, String>> node =
          simulation.node(SELF.get(0), StoreSweepTest::open);
      harm.accept(node, call);
      work(simulation, node);
      node.disk().heal();
      node.crash();
      node.restart();

      SortedMap<String, String> found = new TreeMap<>();
      simulation
          .await(node.service().scanAll(1_000, Read.LINEARIZABLE), LIMIT)
          .items()
          .forEach(item -> found.put(item.key(), item.value()));

      // A write without an answer may have taken effect; each value has the number of its write.
      acknowledged.forEach((key, value) ->
          assertThat(found.get(key)).as("call %s, %s", call, key).isGreaterThanOrEqualTo(value));
      assertThat(found).hasSizeLessThanOrEqualTo(KEYS);
    }
  }

  private void work(Simulation simulation, SimNode<ConsistentStore<String, String>> node) {
    acknowledged.clear();
    for (int i = 0; i < WRITES && node.isRunning(); i++) {
      String key = "key-" + i * 7 % KEYS;
      String value = "%04d".formatted(i);
      CompletableFuture<Long> put = node.service().put(key, value);
      simulation.runUntil(() -> put.isDone() || !node.isRunning(), LIMIT);
      if (put.isDone() && !put.isCompletedExceptionally()) {
        acknowledged.put(key, value);
      } else if (put.isDone()) {
        return;
      }
    }
  }
}
