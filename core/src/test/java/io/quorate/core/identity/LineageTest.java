package io.quorate.core.identity;

import static org.assertj.core.api.Assertions.assertThat;

import io.quorate.core.Environment;
import io.quorate.core.NodeId;
import io.quorate.core.codec.ByteWriter;
import io.quorate.core.sim.Simulation;
import io.quorate.core.sim.SimulationOptions;
import io.quorate.core.storage.Storage;
import io.quorate.core.transport.Handler;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HexFormat;
import java.util.List;
import java.util.SplittableRandom;
import org.junit.jupiter.api.Test;

class LineageTest {
  private static final NodeId PEER = NodeId.of("a");
  private static final long HOME = 1;
  private static final long ELSEWHERE = 2;
  private static final DirectoryLineage EARLIER = DirectoryLineage.UNKNOWN.at(HOME, 10);
  private static final DirectoryLineage LATER = EARLIER.at(HOME, 20);

  @Test
  void only_an_outdated_directory_at_a_new_location_is_a_copy() {
    assertThat(EARLIER.at(ELSEWHERE, 30).isCopyOf(LATER)).isTrue();
    assertThat(LATER.at(ELSEWHERE, 5).isCopyOf(LATER)).as("moved").isFalse();
    assertThat(EARLIER.isCopyOf(LATER)).as("put back").isFalse();
    assertThat(DirectoryLineage.UNKNOWN.at(ELSEWHERE, 1).isCopyOf(LATER)).as("empty").isFalse();
    assertThat(LATER.isCopyOf(LATER.at(ELSEWHERE, 30))).as("the original returns").isFalse();
  }

  @Test
  void no_sequence_of_moves_looks_like_a_copy_whatever_the_clocks_say() {
    SplittableRandom random = new SplittableRandom(1);
    List<DirectoryLineage> history = new ArrayList<>(List.of(EARLIER));
    for (int i = 0; i < 200; i++) {
      DirectoryLineage next = history.get(i).at(random.nextInt(8), random.nextInt(1_000));
      assertThat(history).noneMatch(next::isCopyOf);
      history.add(next);
    }
  }

  @Test
  void the_bytes_are_those_of_the_table() {
    assertThat(HexFormat.of().formatHex(EARLIER.writeTo(new ByteWriter()).toByteArray()))
        .isEqualTo("0a0100000000000000010a");
  }

  private static Environment start(Simulation simulation, NodeId id, Storage storage) {
    Environment node = simulation.environment(id);
    Identity.of(node).adopt(new ClusterId("", 1, 0, 0));
    new LineageDriver(Identity.of(node), storage, node.clock(), id.value()).start(node);
    return node;
  }

  @Test
  void a_restarted_peer_recognizes_the_snapshot_of_a_running_node() {
    Storage disk = Storage.inMemory();
    try (Simulation simulation = Simulation.of(SimulationOptions.seeded(1).withBuggify(false))) {
      Environment original = start(simulation, PEER, Storage.inMemory());
      Environment judge = start(simulation, NodeId.of("b"), disk);
      original
          .transport()
          .open("test", original.eventLoop("test"), Handler.NONE)
          .send(judge.self(), new byte[1]);
      simulation.run(Duration.ofSeconds(10));
      DirectoryLineage snapshot = Identity.of(original).lineages().own();
      simulation.run(Duration.ofMinutes(1));

      LineageRegistry restarted = new LineageRegistry();
      restarted.load(disk);

      assertThat(restarted.admit(PEER, snapshot.at(ELSEWHERE, 1))).isFalse();
      assertThat(restarted.admit(PEER, Identity.of(original).lineages().own().at(ELSEWHERE, 1)))
          .isTrue();
    }
  }

  private static void connect(Simulation simulation, Environment from, Environment to) {
    from.transport()
        .open("test", from.eventLoop("test"), Handler.NONE)
        .send(to.self(), new byte[1]);
    simulation.run(Duration.ofSeconds(5));
  }

  @Test
  void a_snapshot_from_just_before_a_stop_is_refused_even_by_a_node_that_never_met_the_original() {
    try (Simulation simulation = Simulation.of(SimulationOptions.seeded(1).withBuggify(false))) {
      Environment original = start(simulation, PEER, Storage.inMemory());
      Environment witness = start(simulation, NodeId.of("b"), Storage.inMemory());
      connect(simulation, original, witness);
      LineageRegistry files = Identity.of(original).lineages();
      DirectoryLineage snapshot = files.own().at(ELSEWHERE, 1);
      original.close();
      simulation.run(Duration.ofSeconds(5));
      Environment newcomer = start(simulation, NodeId.of("c"), Storage.inMemory());
      connect(simulation, newcomer, witness);

      for (Environment judge : List.of(witness, newcomer)) {
        LineageRegistry known = Identity.of(judge).lineages();
        assertThat(known.admit(PEER, snapshot)).as("the snapshot at %s", judge.self()).isFalse();
        assertThat(known.admit(PEER, files.own().at(ELSEWHERE, 1))).as("a move").isTrue();
      }
    }
  }

  @Test
  void an_empty_directory_at_the_former_location_does_not_lock_out_a_moved_node() {
    LineageRegistry known = new LineageRegistry();
    DirectoryLineage moved = LATER.at(ELSEWHERE, 30);
    known.confirm(PEER, moved);

    known.admit(PEER, DirectoryLineage.UNKNOWN.at(HOME, 40));

    assertThat(known.admit(PEER, moved)).isTrue();
  }

  @Test
  void the_record_of_a_third_node_counts_only_if_it_is_newer() {
    DirectoryLineage copy = EARLIER.at(ELSEWHERE, 30);
    assertThat(LATER.supersedes(EARLIER)).isTrue();
    assertThat(LATER.supersedes(copy)).isTrue();
    assertThat(EARLIER.supersedes(LATER)).isFalse();
    assertThat(EARLIER.supersedes(copy)).as("a move").isFalse();
    assertThat(copy.supersedes(LATER)).isFalse();
    assertThat(LATER.supersedes(copy.pinned().at(ELSEWHERE, 40))).isFalse();
  }
}
