package io.quorate.replication.quorum.core;

import static org.assertj.core.api.Assertions.assertThat;

import io.quorate.core.NodeId;
import io.quorate.replication.quorum.MoveProgress;
import io.quorate.replication.quorum.Placement;
import io.quorate.replication.quorum.PlacementState;
import java.util.List;
import org.junit.jupiter.api.Test;

/** Tests the decisions during a change of the placement. */
class MoveCoreTest {
  private static final NodeId A = NodeId.of("a");
  private static final NodeId B = NodeId.of("b");
  private static final NodeId C = NodeId.of("c");
  private static final long DROP_DELAY = 1_000;
  private static final QuorumSizes MAJORITIES = new QuorumSizes(0, 0);
  private static final PlacementState MOVING =
      PlacementState.first(Placement.everywhere(1, List.of(A, B)))
          .moveTo(Placement.everywhere(2, List.of(B, C)));
  private static final PlacementState SETTLED = MOVING.settled();

  /** The nodes that hold the keys that have moved away. */
  private static final List<NodeId> OWNERS = List.of(B, C);

  private final MoveCore core = new MoveCore(B, MAJORITIES, DROP_DELAY);

  private static MoveMessage.Report report(long epoch, boolean received, boolean serving) {
    return new MoveMessage.Report(epoch, received, serving, true, "", List.of());
  }

  private MoveCore.Step next(PlacementState state, int movedAway, long nowNanos) {
    PlacementTopology topology = new PlacementTopology(state);
    return core.next(topology, core.progress(topology, OWNERS), movedAway, nowNanos);
  }

  @Test
  void a_change_is_settled_once_every_node_of_the_new_placement_has_its_keys() {
    core.answered(B, report(MOVING.epoch(), true, true));
    core.answered(C, report(MOVING.epoch(), false, false));
    assertThat(next(MOVING, 0, 0)).isEqualTo(MoveCore.Step.WAIT);
    assertThat(core.progress(new PlacementTopology(MOVING), OWNERS).waitingFor())
        .containsExactly(C);

    core.answered(C, report(MOVING.epoch(), true, false));

    assertThat(next(MOVING, 0, 0)).isEqualTo(MoveCore.Step.SETTLE);
  }

  @Test
  void who_is_silent_or_goes_by_another_epoch_does_not_count() {
    core.answered(B, report(MOVING.epoch(), true, true));
    core.answered(C, report(MOVING.epoch() - 1, true, true));
    assertThat(next(MOVING, 0, 0)).isEqualTo(MoveCore.Step.WAIT);

    core.unreachable(C, 0);

    MoveProgress progress = core.progress(new PlacementTopology(MOVING), OWNERS);
    assertThat(progress.nodes().get(C).problem()).isEqualTo("it does not answer");
    assertThat(core.next(new PlacementTopology(MOVING), progress, 0, 0))
        .isEqualTo(MoveCore.Step.WAIT);
  }

  @Test
  void a_silent_node_is_not_waited_for_if_the_others_make_every_quorum() {
    PlacementState growing =
        PlacementState.first(Placement.everywhere(1, List.of(A, B)))
            .moveTo(Placement.everywhere(2, List.of(A, B, C)));
    core.answered(A, report(growing.epoch(), true, true));
    core.answered(B, report(growing.epoch(), true, true));
    core.unreachable(C, 0);
    assertThat(next(growing, 0, MoveCore.SILENCE_NANOS - 1)).isEqualTo(MoveCore.Step.WAIT);
    assertThat(next(growing, 0, MoveCore.SILENCE_NANOS)).isEqualTo(MoveCore.Step.SETTLE);

    core.unreachable(B, 0);
    assertThat(next(growing, 0, MoveCore.SILENCE_NANOS)).isEqualTo(MoveCore.Step.WAIT);
  }

  @Test
  void only_nodes_that_receive_keys_are_asked_unless_one_of_them_is_silent() {
    PlacementTopology topology = new PlacementTopology(MOVING);
    assertThat(core.nodesToAsk(topology, List.of())).containsExactly(C);
    core.unreachable(B, 0);
    assertThat(core.nodesToAsk(topology, List.of())).containsExactly(C);
    core.unreachable(C, 0);
    assertThat(core.nodesToAsk(topology, List.of())).containsExactly(B, C);
  }

  @Test
  void keys_that_have_moved_away_are_forgotten_once_all_have_served_for_a_while_without_a_break() {
    core.answered(B, report(SETTLED.epoch(), true, true));
    core.answered(C, report(SETTLED.epoch(), true, true));
    assertThat(next(SETTLED, 1, 0)).isEqualTo(MoveCore.Step.WAIT);
    core.answered(C, report(SETTLED.epoch(), true, false));
    assertThat(next(SETTLED, 1, DROP_DELAY)).isEqualTo(MoveCore.Step.WAIT);
    core.answered(C, report(SETTLED.epoch(), true, true));
    assertThat(next(SETTLED, 1, DROP_DELAY)).isEqualTo(MoveCore.Step.WAIT);

    assertThat(next(SETTLED, 1, 2 * DROP_DELAY - 1)).isEqualTo(MoveCore.Step.WAIT);
    assertThat(next(SETTLED, 1, 2 * DROP_DELAY)).isEqualTo(MoveCore.Step.FORGET);
    assertThat(next(SETTLED, 0, 2 * DROP_DELAY)).isEqualTo(MoveCore.Step.WAIT);
  }

  @Test
  void the_first_node_by_name_asks_most_often_and_none_while_there_is_nothing_to_do() {
    int asked = 0;
    for (int round = 0; round < 10; round++) {
      asked += core.isTurn(new PlacementTopology(MOVING), 0) ? 1 : 0;
    }

    assertThat(asked).isEqualTo(5);
    assertThat(new MoveCore(A, MAJORITIES, DROP_DELAY).isTurn(new PlacementTopology(MOVING), 0))
        .isTrue();
    assertThat(new MoveCore(A, MAJORITIES, DROP_DELAY).isTurn(new PlacementTopology(SETTLED), 0))
        .isFalse();
    assertThat(new MoveCore(A, MAJORITIES, DROP_DELAY).isTurn(new PlacementTopology(SETTLED), 1))
        .isTrue();
  }
}
