package io.quorate.consensus.raft.client;

import io.quorate.core.NodeId;
import java.util.List;

/**
 * Spreads large linearizable reads over the voters of a group, so that the answers use all their
 * links. Uses only voters that the caller has named: others may be distant or unreachable. Owned by
 * the loop of Raft.
 */
final class LargeReadRotation {
  /** Each return to a member that is still silent or slow delays some reads by a second or more. */
  private static final long PAUSE_NANOS = 1_800_000_000_000L;

  private final MemberRouter router;

  /** The position of the last read's voter among the named members. */
  private int turn;

  /** Reads stay with the router's member until this time. */
  private long resumeNanos;

  LargeReadRotation(MemberRouter router) {
    this.router = router;
    this.resumeNanos = router.scope().nowNanos();
  }

  /** Returns the next voter in turn, or the router's member if that voter is unusable. */
  NodeId next() {
    List<NodeId> named = router.namedMembers();
    turn = (turn + 1) % named.size();
    NodeId next = named.get(turn);
    boolean isPaused = router.scope().nowNanos() - resumeNanos < 0;
    return !isPaused && router.isResponsiveVoter(next) ? next : router.choose();
  }

  /** Keeps the reads with one member for a long time. Call this after a read has failed. */
  void pause() {
    resumeNanos = router.scope().nowNanos() + PAUSE_NANOS;
  }
}
