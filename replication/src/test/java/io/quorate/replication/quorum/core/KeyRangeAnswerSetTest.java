package io.quorate.replication.quorum.core;

import static org.assertj.core.api.Assertions.assertThat;

import io.quorate.core.NodeId;
import io.quorate.replication.quorum.Placement;
import io.quorate.replication.quorum.PlacementState;
import io.quorate.replication.scan.KeyScanPage;
import java.util.List;
import java.util.TreeMap;
import org.junit.jupiter.api.Test;

/** Tests which answers a scan needs. */
class KeyRangeAnswerSetTest {
  private static final NodeId A = NodeId.of("a");
  private static final NodeId B = NodeId.of("b");
  private static final NodeId C = NodeId.of("c");
  private static final NodeId D = NodeId.of("d");
  private static final PlacementState SETTLED =
      PlacementState.first(Placement.everywhere(1, List.of(A, B, C)));

  private static boolean suffice(PlacementState state, NodeId... nodes) {
    KeyRangeAnswerSet answers = new KeyRangeAnswerSet(state, new QuorumSizes(0, 0));
    for (NodeId node : nodes) {
      answers.add(node, new KeyScanPage(List.of(), new TreeMap<>(), 1));
    }
    return answers.suffice();
  }

  @Test
  void a_quorum_of_every_set_of_replicas_suffices() {
    assertThat(suffice(SETTLED, A)).isFalse();
    assertThat(suffice(SETTLED, A, C)).isTrue();
  }

  /** Otherwise a scan misses keys that were written after other nodes had completed the change. */
  @Test
  void while_keys_move_a_quorum_of_the_next_replicas_is_needed_too() {
    PlacementState moving = SETTLED.moveTo(Placement.everywhere(2, List.of(A, B, D)));

    assertThat(suffice(moving, A, C)).isFalse();
    assertThat(suffice(moving, A, D)).isFalse();
    assertThat(suffice(moving, A, B)).isTrue();
    assertThat(suffice(moving, A, C, D)).isTrue();
  }
}
