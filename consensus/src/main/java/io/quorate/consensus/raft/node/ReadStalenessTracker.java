package io.quorate.consensus.raft.node;

import io.quorate.consensus.raft.Role;
import io.quorate.consensus.raft.core.RaftCore;
import io.quorate.core.NodeId;
import java.util.OptionalLong;
import java.util.SortedSet;
import java.util.function.Predicate;

/**
 * Tracks the last contact of this node with a working group, which bounds the age of stale reads.
 * Owned by the group's loop.
 */
final class ReadStalenessTracker {
  /** The absence of node heartbeats is noticed well within this number of election time-outs. */
  private static final int NOTICED_TIMEOUTS = 10;

  /** A leader that runs steps down after about this number of time-outs without a majority. */
  private static final int DOUBT_TIMEOUTS = 2;

  private final RaftNodeResources node;
  private boolean known;
  private long contactNanos;

  /** The commit index in the last message of a leader. */
  private long heardIndex;

  ReadStalenessTracker(RaftNodeResources node) {
    this.node = node;
  }

  /** Records a message of the leader. */
  void heard(long commitIndex, long nowNanos) {
    heardIndex = commitIndex;
    contactAt(nowNanos);
  }

  /** Records a contact with the leader, or of the leader with a majority. */
  void contactAt(long nanos) {
    if (!known || nanos - contactNanos > 0) {
      known = true;
      contactNanos = nanos;
    }
  }

  /**
   * Records the contact through node heartbeats, before an unreachable node ends the group's rest.
   */
  void restEnds(RaftCore core, long nowNanos) {
    long recentNanos = NOTICED_TIMEOUTS * node.options().electionTimeout().toNanos();
    if (restsInContactWithin(core, recentNanos)) {
      contactAt(nowNanos - recentNanos);
    }
  }

  /** The index that this node must have applied to be as fresh as its last contact. */
  long index(RaftCore core) {
    return core.role() == Role.LEADER ? core.commitIndex() : heardIndex;
  }

  /** Returns whether this leader may have been replaced unknowingly, for example during a pause. */
  boolean isInDoubt(RaftCore core, long nowNanos) {
    if (core.role() != Role.LEADER) {
      return false;
    }
    long recentNanos = DOUBT_TIMEOUTS * node.options().electionTimeout().toNanos();
    OptionalLong confirmed = core.confirmedNanos(nowNanos);
    return !(confirmed.isPresent() && nowNanos - confirmed.getAsLong() <= recentNanos
        || restsInContactWithin(core, recentNanos));
  }

  boolean isWithin(RaftCore core, long boundNanos, long nowNanos) {
    return core.role() == Role.LEADER
        || known && nowNanos - contactNanos <= boundNanos
        || restsInContactWithin(core, boundNanos);
  }

  private boolean restsInContactWithin(RaftCore core, long nanos) {
    if (!core.resting()) {
      return false;
    }
    Predicate<NodeId> heard =
        peer ->
            peer.equals(node.environment().self()) || node.heartbeats().heardWithin(peer, nanos);
    SortedSet<NodeId> voters = core.log().configuration().voters();
    return core.role() == Role.LEADER
        ? 2 * voters.stream().filter(heard).count() > voters.size()
        : core.leader().filter(heard).isPresent();
  }
}
