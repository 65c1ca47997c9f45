package io.quorate.core.flow;

import static org.assertj.core.api.Assertions.assertThat;

import io.quorate.core.Environment;
import io.quorate.core.NodeId;
import io.quorate.core.lifecycle.Scope;
import io.quorate.core.sim.Simulation;
import io.quorate.core.sim.SimulationOptions;
import java.time.Duration;
import java.util.List;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;

/** Endless transfers of indivisible pieces on a model of one link. */
class TransferBudgetTest {
  private static final long MILLI = 1_000_000;

  private final Simulation sim = Simulation.of(SimulationOptions.seeded(1).withBuggify(false));
  private final Environment node = sim.environment(NodeId.of("self"));
  private final Scope scope = new Scope(node.eventLoop("test"), node.clock(), "test");
  private int pieceBytes = 30_000;
  private long pieceNanos = 120 * MILLI;
  private long distanceNanos = MILLI;
  private long freeNanos;
  private long longestQueueNanos;

  @Test
  void transfers_take_turns_on_a_narrow_link() {
    List<Transfer> all = List.of(new Transfer("a"), new Transfer("b"), new Transfer("c"));
    sim.run(Duration.ofSeconds(12));

    assertThat(longestQueueNanos).isEqualTo(pieceNanos);
    assertThat(all).allSatisfy(transfer -> assertThat(transfer.answered).isBetween(30, 34));
  }

  @Test
  void the_transfers_of_two_nodes_keep_a_narrow_link_busy() {
    pieceBytes = LaneLimit.MIN_BYTES;
    Transfer first = new Transfer("source");
    Transfer second = new Transfer(sim.environment(NodeId.of("other")), "source");
    sim.run(Duration.ofSeconds(12));

    // The link carries 100 pieces.
    assertThat(List.of(first.answered, second.answered)).allMatch(pieces -> pieces >= 45);
  }

  @Test
  void a_silent_peer_blocks_only_its_own_transfer() {
    Transfer stuck = new Transfer("a");
    stuck.isUnreachable = true;
    Transfer other = new Transfer("b");
    sim.run(Duration.ofSeconds(12));

    assertThat(stuck.sent).isEqualTo(1);
    assertThat(other.answered).isGreaterThan(85);
  }

  @Test
  void a_long_link_is_filled_within_a_few_round_trips() {
    pieceNanos = 3 * MILLI;
    distanceNanos = 300 * MILLI;
    Transfer transfer = new Transfer("a");
    sim.run(Duration.ofSeconds(6));

    assertThat(transfer.answered).isGreaterThan(1_400);
  }

  @Test
  void a_path_that_has_become_longer_is_filled_again() {
    pieceNanos = 30 * MILLI;
    Transfer transfer = new Transfer("a");
    distanceNanos = 300 * MILLI;
    sim.run(Duration.ofSeconds(70));
    transfer.answered = 0;
    sim.run(Duration.ofSeconds(3));

    assertThat(transfer.answered).isGreaterThan(90);
  }

  /** After losses, TCP can pace a connection as if the link were this narrow. */
  @Test
  void a_piece_that_is_late_by_its_own_transmission_does_not_stay_alone() {
    pieceBytes = LaneLimit.MIN_BYTES;
    pieceNanos = 90 * MILLI;
    distanceNanos = 150 * MILLI;
    Transfer transfer = new Transfer("a");
    sim.run(Duration.ofSeconds(6));
    transfer.answered = 0;
    sim.run(Duration.ofSeconds(36));

    // The link carries 400 pieces, and 150 if each waits for the one before.
    assertThat(transfer.answered).isGreaterThan(280);
  }

  @Test
  void a_transfer_on_a_long_link_gives_way_to_steady_traffic() {
    pieceNanos = 3 * MILLI;
    distanceNanos = 200 * MILLI;
    Transfer transfer = new Transfer("a");
    sim.run(Duration.ofSeconds(6));
    takeFourFifthsOfTheLink();
    // The other traffic never slows down, so the first queue takes seconds to drain.
    sim.run(Duration.ofSeconds(6));
    longestQueueNanos = 0;
    transfer.answered = 0;
    sim.run(Duration.ofSeconds(12));

    assertThat(longestQueueNanos).isLessThan(AdaptiveByteLimit.QUEUE_NANOS);
    // The rest of the link carries 800 pieces.
    assertThat(transfer.answered).isGreaterThan(600);
  }

  @Test
  void one_piece_at_a_time_gives_way_too() {
    pieceNanos = 48 * MILLI;
    Transfer transfer = new Transfer("a");
    sim.run(Duration.ofSeconds(2));
    takeFourFifthsOfTheLink();
    sim.run(Duration.ofSeconds(2));
    longestQueueNanos = 0;
    transfer.answered = 0;
    sim.run(Duration.ofSeconds(12));

    assertThat(longestQueueNanos).isLessThan(3 * pieceNanos);
    // The rest of the link carries 50 pieces.
    assertThat(transfer.answered).isGreaterThan(25);
  }

  @Test
  void a_transfer_that_continues_after_a_break_sends_no_burst() {
    pieceNanos = 12 * MILLI;
    distanceNanos = 300 * MILLI;
    Transfer transfer = new Transfer("a");
    sim.run(Duration.ofSeconds(6));
    transfer.hasMore = false;
    sim.runUntil(() -> transfer.answered == transfer.sent, Duration.ofSeconds(5));
    longestQueueNanos = 0;
    transfer.hasMore = true;
    scope.execute(transfer::proceed);
    sim.run(Duration.ofMillis(50));

    assertThat(longestQueueNanos).isBetween(pieceNanos, 60 * MILLI);
  }

  @Test
  void a_reservation_keeps_other_lanes_out_until_it_expires() {
    TransferLane first = TransferBudget.of(node).lane(NodeId.of("a"), scope, () -> {});
    TransferLane second = TransferBudget.of(node).lane(NodeId.of("b"), scope, () -> {});
    assertThat(first.admits(pieceBytes)).isTrue();
    assertThat(second.admits(pieceBytes)).isFalse();
    assertThat(first.admits(pieceBytes)).isTrue();

    sim.run(Duration.ofMillis(60));
    assertThat(second.admits(pieceBytes)).isTrue();
  }

  @Test
  void a_waiting_transfer_that_is_closed_loses_its_turn() {
    Transfer running = new Transfer("a");
    sim.run(Duration.ofMillis(1));
    Scope closing = new Scope(scope, node.clock(), "closing");
    assertThat(TransferBudget.of(node).lane(NodeId.of("b"), closing, () -> {}).admits()).isFalse();
    closing.close();

    sim.run(Duration.ofSeconds(1));
    assertThat(running.answered).isEqualTo(8);
  }

  @Test
  void a_transfer_that_outranks_calls_keeps_a_longer_queue_than_they_do() {
    pieceNanos = 3 * MILLI;
    Transfer transfer = new Transfer("a");
    transfer.lane.outrankCalls();

    sim.run(Duration.ofSeconds(3));
    assertThat(longestQueueNanos).isBetween(AdaptiveByteLimit.QUEUE_NANOS, 200 * MILLI);
    assertThat(transfer.lane.pieceBytes()).isGreaterThan(LaneLimit.FIRST_BYTES);
  }

  private void takeFourFifthsOfTheLink() {
    sim.every(
        Duration.ofMillis(5), () -> freeNanos = Math.max(freeNanos, sim.nowNanos()) + 4 * MILLI);
  }

  @AfterEach
  void close() {
    sim.close();
  }

  private final class Transfer {
    final TransferBudget.Lane lane;
    boolean hasMore = true;
    boolean isUnreachable;
    int sent;
    int answered;

    Transfer(String peer) {
      this(node, peer);
    }

    Transfer(Environment owner, String peer) {
      lane = TransferBudget.of(owner).lane(NodeId.of(peer), scope, this::proceed);
      TransferBudget.of(owner).measured(NodeId.of(peer), distanceNanos);
      scope.execute(this::proceed);
    }

    void proceed() {
      while (hasMore && lane.admits(pieceBytes)) {
        int number = sent++;
        lane.sent(number, pieceBytes);
        freeNanos = Math.max(freeNanos, sim.nowNanos()) + pieceNanos;
        longestQueueNanos = Math.max(longestQueueNanos, freeNanos - sim.nowNanos());
        if (!isUnreachable) {
          scope.later(freeNanos - sim.nowNanos() + distanceNanos, () -> answer(number));
        }
      }
    }

    void answer(int number) {
      answered++;
      lane.answered(number, pieceBytes);
      proceed();
    }
  }
}
