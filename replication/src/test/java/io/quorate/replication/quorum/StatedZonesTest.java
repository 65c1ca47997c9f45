package io.quorate.replication.quorum;

import static org.assertj.core.api.Assertions.assertThat;

import io.quorate.core.NodeId;
import io.quorate.core.codec.Codec;
import io.quorate.core.sim.SimNode;
import io.quorate.core.sim.Simulation;
import io.quorate.core.sim.SimulationOptions;
import io.quorate.partitioning.Member;
import io.quorate.partitioning.SlotOptions;
import io.quorate.partitioning.SlotTable;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;

/** The zones that nodes state, in stores that are opened without a cluster. */
class StatedZonesTest {
  private static final Duration LIMIT = Duration.ofMinutes(10);

  private final Simulation sim = Simulation.of(SimulationOptions.seeded(1).withBuggify(false));
  private final PlacementRegister register = PlacementRegister.inProcess();
  private final List<SimNode<CompletableFuture<QuorumStore<String, String>>>> nodes =
      new ArrayList<>();

  @AfterEach
  void close() {
    sim.close();
  }

  private static List<NodeId> ids(String names) {
    return Stream.of(names.split(" ")).map(NodeId::of).toList();
  }

  private static Placement slots(List<NodeId> ids) {
    return Placement.of(
        SlotTable.of(
            Member.all(ids, NodeId::value), SlotOptions.defaults().withSlots(16).withReplicas(3)));
  }

  private void start(List<NodeId> ids, Placement first, QuorumOptions options) {
    register.form(first);
    ids.forEach(id -> sim.network().zone(id.value().substring(0, 2), id));
    for (NodeId id : ids) {
      nodes.add(
          sim.node(
              id, node -> QuorumStore.open(node, register, Codec.STRING, Codec.STRING, options)));
    }
    IntStream.range(0, ids.size()).forEach(node -> sim.await(store(node).ready(), LIMIT));
  }

  private QuorumStore<String, String> store(int node) {
    return sim.await(nodes.get(node).service(), LIMIT);
  }

  private boolean writes(int node, Consistency level) {
    var put = store(node).put("k", "v", WriteOptions.at(level));
    return sim.await(put.handle((tag, failure) -> failure == null), LIMIT);
  }

  @Test
  void levels_count_by_zone_with_a_placement_without_zones_even_after_a_restart() {
    List<NodeId> ids = ids("eu-1 eu-2 us-1 us-2 ap-1");
    start(ids, Placement.everywhere(1, ids), QuorumOptions.in("profiles"));
    assertThat(writes(0, Consistency.EACH_QUORUM)).isTrue();
    sim.run(Duration.ofSeconds(2));
    sim.network().isolate(ids.get(4));
    nodes.get(4).stop();
    nodes.get(4).restart();

    assertThat(writes(0, Consistency.EACH_QUORUM)).isFalse();
    assertThat(writes(4, Consistency.LOCAL_QUORUM)).isTrue();
  }

  @Test
  void a_node_that_is_down_during_a_change_keeps_its_zone() {
    List<NodeId> ids = ids("eu-1 eu-2 us-1 us-2 ap-1 ap-2 eu-3");
    start(ids, slots(ids.subList(0, 6)), QuorumOptions.in("profiles"));
    sim.run(Duration.ofSeconds(40));
    nodes.get(5).crash();

    Placement next = sim.await(store(0).change(PlacementChange.to(slots(ids))), LIMIT).current();

    assertThat(next.sets())
        .allSatisfy(set ->
            assertThat(set)
                .extracting(id -> id.value().substring(0, 2))
                .containsExactly("ap", "eu", "us"));
  }

  @Test
  void a_cancelled_move_to_zones_does_not_begin_again() {
    List<NodeId> ids = ids("eu-1 eu-2 us-1 us-2 ap-1 ap-2");
    MoveOptions slow = MoveOptions.defaults().withBytesPerSecond(1 << 10);
    start(ids, slots(ids), QuorumOptions.in("profiles").withMoves(slow));
    IntStream.range(0, 100)
        .forEach(i -> sim.await(store(0).put("k" + i, "v".repeat(1_000)), LIMIT));
    sim.runUntil(() -> register.read().join().orElseThrow().isMoving(), LIMIT);

    PlacementState cancelled = sim.await(store(1).cancelChange(), LIMIT);
    sim.run(Duration.ofSeconds(70));

    assertThat(register.read().join()).contains(cancelled);
  }
}
