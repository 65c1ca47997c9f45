package io.quorate.consensus.store;

import static org.assertj.core.api.Assertions.assertThat;

import io.quorate.consensus.raft.Raft;
import io.quorate.consensus.raft.Role;
import io.quorate.core.Environment;
import io.quorate.core.NodeId;
import io.quorate.core.OperationException;
import io.quorate.core.codec.Codec;
import io.quorate.core.sim.SimCluster;
import io.quorate.core.sim.SimDisk;
import io.quorate.core.sim.SimNode;
import io.quorate.core.sim.Simulation;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.function.Consumer;
import org.junit.jupiter.api.Test;

/** A leader whose disk accepts no more writes gives up its leadership, and reports the reason. */
class DisabledDiskTest extends SimCluster<ConsistentStore<String, byte[]>> {
  private static final List<NodeId> IDS = ids("a", "b", "c");
  private static final Duration LIMIT = Duration.ofSeconds(30);

  DisabledDiskTest() {
    super(Simulation.seeded(4), LIMIT);
    startAll(IDS, DisabledDiskTest::open);
  }

  private static ConsistentStore<String, byte[]> open(Environment environment) {
    connect(environment, IDS);
    return ConsistentStore.open(Raft.open(environment), "kv", IDS, Codec.STRING, Codec.BYTES);
  }

  @Test
  void a_leader_whose_disk_is_full_hands_over_and_does_not_come_back() {
    handsOver(disk -> disk.freeBytes(0), "full");
  }

  @Test
  void a_leader_whose_disk_is_read_only_hands_over_and_does_not_come_back() {
    handsOver(disk -> disk.readOnly(true), "read-only");
  }

  private static boolean leads(SimNode<ConsistentStore<String, byte[]>> node) {
    return node.service().node().status().role() == Role.LEADER;
  }

  private void handsOver(Consumer<SimDisk> disable, String reason) {
    simulation.await(nodes.get(0).service().put("k", new byte[1]), LIMIT);
    var leader = nodes.stream().filter(DisabledDiskTest::leads).findFirst().orElseThrow();
    var others = nodes.stream().filter(node -> node != leader).toList();
    disable.accept(leader.disk());

    // More than still fits into an existing segment.
    for (int i = 0; i < 400; i++) {
      simulation.await(others.get(i % 2).service().put("k" + i % 9, new byte[100_000]), LIMIT);
    }
    simulation.run(Duration.ofSeconds(5));

    assertThat(others).filteredOn(DisabledDiskTest::leads).hasSize(1);
    assertThat(leads(leader)).isFalse();
    others.get(0).crash();
    CompletableFuture<Long> vain = leader.service().put("k", new byte[1]);
    simulation.runUntil(vain::isDone, LIMIT);
    Throwable failure = vain.handle((value, error) -> error).join();
    Throwable cause = failure instanceof CompletionException ? failure.getCause() : failure;
    assertThat(cause).isInstanceOf(OperationException.class).hasMessageContaining(reason);
  }
}
