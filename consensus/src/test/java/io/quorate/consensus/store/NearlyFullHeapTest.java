package io.quorate.consensus.store;

import static org.assertj.core.api.Assertions.assertThat;

import io.quorate.consensus.raft.Raft;
import io.quorate.core.Environment;
import io.quorate.core.MemoryBudget;
import io.quorate.core.NodeId;
import io.quorate.core.codec.Codec;
import io.quorate.core.sim.SimNode;
import io.quorate.core.sim.Simulation;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Tests a store whose records fit into the memory, but not together with a long log. */
@Tag("slow")
class NearlyFullHeapTest {
  private static final List<NodeId> IDS = List.of(NodeId.of("a"), NodeId.of("b"), NodeId.of("c"));
  private static final Duration LIMIT = Duration.ofMinutes(1);
  private static final int BUDGET = 8 << 20;
  private static final int VALUE_BYTES = 2_000;
  private static final int IN_FLIGHT = 50;

  @ParameterizedTest
  @CsvSource({"0, 70", "0, 85", "1, 85"})
  void values_can_be_overwritten_for_ever(int node, int percentFull) {
    try (Simulation simulation = Simulation.seeded(1)) {
      List<SimNode<ConsistentStore<Long, byte[]>>> nodes =
          IDS.stream().map(id -> simulation.node(id, NearlyFullHeapTest::open)).toList();
      ConsistentStore<Long, byte[]> store = nodes.get(node).service();
      long keys = (long) BUDGET * percentFull / 100 / (VALUE_BYTES + 64);

      List<CompletableFuture<Long>> writes = new ArrayList<>();
      for (long i = 0; i < 3 * keys; i++) {
        writes.add(store.put(i % keys, new byte[VALUE_BYTES]));
        if (writes.size() % IN_FLIGHT == 0 || i == 3 * keys - 1) {
          simulation.runUntil(() -> writes.stream().allMatch(CompletableFuture::isDone), LIMIT);
          assertThat(writes).noneMatch(CompletableFuture::isCompletedExceptionally);
          writes.clear();
        }
      }
    }
  }

  private static ConsistentStore<Long, byte[]> open(Environment environment) {
    MemoryBudget.limit(environment, BUDGET);
    return ConsistentStore.open(Raft.open(environment), "full", IDS, Codec.LONG, Codec.BYTES);
  }
}
