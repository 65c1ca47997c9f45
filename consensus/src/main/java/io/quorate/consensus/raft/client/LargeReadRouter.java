package io.quorate.consensus.raft.client;

import io.quorate.core.NodeId;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;

/**
 * Chooses the member for a large read. Prefers this node's replica, and otherwise spreads
 * linearizable reads over the voters of a group that answer equally fast, so that the answers use
 * all their links. Uses only voters that the caller has named: others may be unreachable. Owned by
 * the loop of Raft.
 */
final class LargeReadRouter {
  /**
   * Each return to a member that is still unreachable or slow delays some reads by a second or
   * more.
   */
  private static final long PAUSE_NANOS = 1_800_000_000_000L;

  /** The number of answers in each median. A single answer may be unusually slow or fast. */
  private static final int ANSWERS = 4;

  /** A voter may take twice as long as the fastest one, and this much more. */
  private static final long MARGIN_NANOS = 2_000_000;

  /**
   * Reads stay with one member until an answer arrives within this time, which no majority across
   * regions allows. A follower's answer takes a round trip more than the leader's, and on a long
   * path such mixed times cause refusals.
   */
  private static final long NEAR_NANOS = 30_000_000;

  /**
   * The pause in the use of this node's replica after a failure; it doubles with each further one.
   */
  private static final long MIN_OWN_PAUSE_NANOS = 1_000_000_000L;

  private static final long MAX_OWN_PAUSE_NANOS = 60_000_000_000L;

  /** Answers up to this size share a turn, and with it a bundle and the leader's confirmation. */
  private static final int MAX_SHARED_BYTES = 2 << 10;

  private static final int TURN_BYTES = 256 << 10;

  /** The times of a voter's last answers. */
  private static final class Pace {
    private final long[] recentNanos = new long[ANSWERS];
    private long answers;

    /** The median of the last full set of answers, including queueing; 0 before the first set. */
    private long nanos;

    /** The arrival of the last answer that was counted. */
    private long countedNanos;

    /** True from a read of this voter until its next answer. */
    private boolean isProbed;

    void add(long sentNanos, long nowNanos) {
      if (answers > 0 && sentNanos - countedNanos < 0) {
        // One pause delays all reads in flight, and must count only once.
        return;
      }
      countedNanos = nowNanos;
      recentNanos[(int) (answers++ % ANSWERS)] = nowNanos - sentNanos;
      if (answers % ANSWERS == 0) {
        Arrays.sort(recentNanos);
        nanos = recentNanos[ANSWERS / 2];
      }
    }
  }

  private final MemberRouter router;

  /** Cleared after {@link #PAUSE_NANOS}, so that a slow voter gets reads again. */
  private final Map<NodeId, Pace> paces = new TreeMap<>();

  private long clearedNanos;

  /** True once an answer has arrived within {@link #NEAR_NANOS}. */
  private boolean isNear;

  /** The position of the last read's voter among the named members. */
  private int turn;

  /** The expected size of the answers in that voter's turn. */
  private int turnBytes;

  /** Reads stay with the router's member until this time. */
  private long resumeNanos;

  /** The last pause in the use of this node's replica, and its end; 0 if the replica answers. */
  private long ownPauseNanos;

  private long ownResumeNanos;

  LargeReadRouter(MemberRouter router) {
    this.router = router;
    this.resumeNanos = router.scope().nowNanos();
    this.clearedNanos = resumeNanos;
  }

  /** Returns whether this node is a member that can answer, so that values need no link. */
  boolean hasOwnReplica() {
    return router.presumedVoters().contains(router.environment().self()) && !isOwnPaused();
  }

  private boolean isOwnPaused() {
    return ownPauseNanos > 0 && router.scope().nowNanos() - ownResumeNanos < 0;
  }

  /** Records that {@code member} has answered a request of any kind. */
  void memberAnswered(NodeId member) {
    if (ownPauseNanos > 0 && member.equals(router.environment().self())) {
      ownPauseNanos = 0;
    }
  }

  /** Records that a request of any kind to {@code member} has failed. */
  void memberFailed(NodeId member) {
    if (member.equals(router.environment().self()) && !isOwnPaused()) {
      ownPauseNanos =
          Math.min(MAX_OWN_PAUSE_NANOS, Math.max(MIN_OWN_PAUSE_NANOS, 2 * ownPauseNanos));
      ownResumeNanos = router.scope().nowNanos() + ownPauseNanos;
    }
  }

  /** Returns the next usable voter in turn, or else the router's member. */
  NodeId next(int answerBytes) {
    List<NodeId> named = router.namedMembers();
    boolean isPaused = router.scope().nowNanos() - resumeNanos < 0;
    boolean staysWithVoter = answerBytes <= MAX_SHARED_BYTES && turnBytes < TURN_BYTES;
    turnBytes = staysWithVoter ? turnBytes + answerBytes : 0;
    for (int i = 0; i < named.size() && isNear && !isPaused; i++) {
      turn = (turn + (i == 0 && staysWithVoter ? 0 : 1)) % named.size();
      NodeId next = named.get(turn);
      if (router.isResponsiveVoter(next) && !isSlow(next) && mayProbe(next)) {
        return next;
      }
    }
    return router.choose();
  }

  /** Allows one read at a time until the voter's pace is known, since it may be distant. */
  private boolean mayProbe(NodeId voter) {
    Pace pace = paces.computeIfAbsent(voter, any -> new Pace());
    boolean allowed = pace.nanos > 0 || !pace.isProbed;
    pace.isProbed = true;
    return allowed;
  }

  private boolean isSlow(NodeId voter) {
    Pace own = paces.get(voter);
    return own != null
        && paces.values().stream()
            .anyMatch(other -> other.nanos > 0 && own.nanos > 2 * other.nanos + MARGIN_NANOS);
  }

  /**
   * Records the answer to a read that was sent at {@code sentNanos}.
   *
   * @param isLarge false if the answer is too small to reveal the rate of a link
   */
  void answered(NodeId voter, long sentNanos, boolean isLarge) {
    long nowNanos = router.scope().nowNanos();
    if (nowNanos - clearedNanos >= PAUSE_NANOS) {
      paces.clear();
      clearedNanos = nowNanos;
    }
    Pace pace = paces.computeIfAbsent(voter, any -> new Pace());
    pace.isProbed = false;
    if (isLarge) {
      isNear |= nowNanos - sentNanos < NEAR_NANOS;
      pace.add(sentNanos, nowNanos);
    }
  }

  /** Keeps the reads with one member for a long time. Call this after a read has failed. */
  void pause() {
    resumeNanos = router.scope().nowNanos() + PAUSE_NANOS;
  }
}
