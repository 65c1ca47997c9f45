package io.quorate.core.remote;

import io.quorate.core.Environment;
import io.quorate.core.NodeId;
import io.quorate.core.flow.CongestionWindow;
import io.quorate.core.flow.TransferBudget;
import io.quorate.core.lifecycle.Scope;

/**
 * Limits the rounds that a collective transfer, such as an all-reduce, has in flight. A round is
 * one segment from each peer, and draws on the node's budget for bulk traffic as one piece.
 *
 * <p>Single segments must not wait for the budget. Their answers depend on the requests of other
 * nodes, whose budgets could be full of requests to this node. For the same reason a few rounds
 * always pass; the others wait their turn. Owned by the scope.
 */
public final class SegmentWindow {
  private final Scope scope;
  private final int minRounds;
  private final CongestionWindow window;
  private final TransferBudget.Lane lane;

  /**
   * Creates a window that always has room for {@code minRounds}.
   *
   * @param path the name under which the budget keeps the round trips, which span several peers
   */
  public SegmentWindow(Environment environment, Scope scope, String path, int minRounds) {
    this.scope = scope;
    this.minRounds = minRounds;
    this.window = CongestionWindow.of(environment);
    // A refused sender has rounds in flight, and asks again when one of them ends.
    this.lane = TransferBudget.of(environment).lane(NodeId.of(path), scope, () -> {});
    lane.disablePacing();
  }

  /** Returns whether a transfer with {@code flyingRounds} may begin another round now. */
  public boolean admits(int flyingRounds, int roundBytes) {
    return flyingRounds < minRounds
        || (flyingRounds < window.limitBytes() / roundBytes && lane.admits(roundBytes));
  }

  /** Counts a round until it has {@linkplain #ended ended}. */
  public CongestionWindow.Piece sent(int roundBytes) {
    CongestionWindow.Piece round = window.sent(roundBytes, scope.nowNanos());
    lane.sent(round.number(), roundBytes);
    return round;
  }

  /** Ends a round; call it once for each. */
  public void ended(CongestionWindow.Piece round, boolean answered) {
    if (answered) {
      lane.answered(round.number(), round.bytes());
      window.answered(round, scope.nowNanos());
    } else {
      lane.lost(round.number());
      window.lost(round);
    }
  }
}
