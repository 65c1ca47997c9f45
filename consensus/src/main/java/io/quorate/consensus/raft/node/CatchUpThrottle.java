package io.quorate.consensus.raft.node;

import io.quorate.consensus.raft.core.Effect;
import io.quorate.consensus.raft.core.Input;
import io.quorate.consensus.raft.core.Message;
import io.quorate.consensus.raft.core.RaftEntry;
import io.quorate.core.NodeId;
import io.quorate.core.flow.TransferLane;
import io.quorate.core.remote.BulkTraffic;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.List;

/**
 * Keeps the old entries that a leader sends to one peer within the node's budget for transfers.
 * Serves one term. Owned by the group's loop.
 */
final class CatchUpThrottle {
  /** After this silence, the catch-up pauses until the peer's next answer. */
  private static final long SILENCE_NANOS = 10_000_000_000L;

  private record Read(Effect.Load load, List<RaftEntry> entries) {}

  private record Piece(long number, int bytes, long lastIndex, long round, long sentNanos) {}

  private final GroupState<?, ?> state;
  private final NodeId peer;
  private final TransferLane lane;
  private final Deque<Piece> pieces = new ArrayDeque<>();
  private long sentPieces;

  /** The read that waits for the budget, or null. */
  private Read waiting;

  CatchUpThrottle(GroupState<?, ?> state, NodeId peer) {
    this.state = state;
    this.peer = peer;
    this.lane = BulkTraffic.lane(state.node().environment(), peer, state.scope(), this::proceed);
    lane.outrankCalls();
  }

  /** Returns the part of {@code load} that makes one piece. */
  Effect.Load shorten(Effect.Load load) {
    measureDistance();
    long bytes = Math.min(load.maxBytes(), lane.pieceBytes());
    return new Effect.Load(load.from(), load.to(), bytes, load.peer(), load.term());
  }

  /** Passes one piece to the core once the budget has room; a record of the log may have more. */
  void offer(Effect.Load load, List<RaftEntry> entries) {
    waiting = new Read(load, RaftEntry.prefix(entries, lane.pieceBytes()));
    proceed();
  }

  private void proceed() {
    Read read = waiting;
    if (read == null) {
      return;
    }
    long nowNanos = state.nowNanos();
    int bytes = (int) RaftEntry.bytes(read.entries);
    if (!pieces.isEmpty() && nowNanos - pieces.element().sentNanos > SILENCE_NANOS) {
      clear();
      state.step(new Input.Loaded(read.load, List.of(), nowNanos));
    } else if (lane.admits(bytes)) {
      waiting = null;
      long lastIndex = read.load.from() + read.entries.size() - 1;
      pieces.add(new Piece(++sentPieces, bytes, lastIndex, state.core().round(), nowNanos));
      lane.sent(sentPieces, bytes);
      state.step(new Input.Loaded(read.load, read.entries, nowNanos));
    }
  }

  /** The answer to a later heartbeat ends a piece too, since it does not wait for the disk. */
  void answered(Message.AppendReply reply) {
    if (!pieces.isEmpty()) {
      measureDistance();
    }
    while (!pieces.isEmpty()
        && (reply.round() > pieces.element().round
            || reply.index() >= pieces.element().lastIndex)) {
      Piece piece = pieces.remove();
      if (reply.success()) {
        lane.answered(piece.number, piece.bytes);
      } else {
        lane.lost(piece.number);
      }
    }
  }

  private void measureDistance() {
    BulkTraffic.measuredWithoutHistory(
        state.node().environment(), peer, state.core().answerAgeNanos(peer));
  }

  /** Drops the waiting read, and returns the pieces in flight to the budget. */
  void clear() {
    waiting = null;
    pieces.forEach(piece -> lane.lost(piece.number));
    pieces.clear();
  }
}
