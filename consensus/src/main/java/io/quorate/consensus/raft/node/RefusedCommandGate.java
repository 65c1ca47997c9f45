package io.quorate.consensus.raft.node;

import io.quorate.consensus.raft.core.Proposal;
import io.quorate.consensus.raft.core.RaftEntry;
import java.util.Map;
import java.util.TreeMap;
import java.util.function.Predicate;

/**
 * Keeps a session's commands from overtaking one that the leader has refused. The sender repeats
 * that command, which would then overwrite the later ones. Owned by the group's loop.
 */
final class RefusedCommandGate {
  /** The oldest refused command of a session, and the reason and time of its last refusal. */
  private record Gap(long sequence, String reason, long refusedNanos) {}

  private final Map<Long, Gap> gaps = new TreeMap<>();
  private final long timeoutNanos;
  private final Predicate<Proposal> isUrgent;

  /**
   * Creates an open gate.
   *
   * @param timeoutNanos the time after which a sender no longer repeats a command
   * @param isUrgent identifies the commands that have no place in the order of their session
   */
  RefusedCommandGate(long timeoutNanos, Predicate<Proposal> isUrgent) {
    this.timeoutNanos = timeoutNanos;
    this.isUrgent = isUrgent;
  }

  /** Closes the gate behind {@code proposal}. */
  void refused(Proposal proposal, String reason, long nowNanos) {
    Gap former = gaps.get(proposal.session());
    if (former == null) {
      expire(nowNanos);
    }
    boolean isBehindFormer = former != null && former.sequence() <= proposal.sequence();
    if (isBehindFormer && former.sequence() >= proposal.lowestPending()) {
      gaps.put(proposal.session(), new Gap(former.sequence(), reason, nowNanos));
    } else if (isOrdered(proposal)) {
      gaps.put(proposal.session(), new Gap(proposal.sequence(), reason, nowNanos));
    }
  }

  /** Returns whether the gate admits the commands of every session. */
  boolean isOpen(long nowNanos) {
    expire(nowNanos);
    return gaps.isEmpty();
  }

  /**
   * The reason why the command that {@code proposal} would overtake was refused; empty if there is
   * no such command. Call this in arrival order.
   */
  String refusal(Proposal proposal) {
    Gap gap = gaps.get(proposal.session());
    if (gap == null || proposal.sequence() < gap.sequence() || !isOrdered(proposal)) {
      return "";
    }
    // The sender may have abandoned the refused command, and then continues with its oldest one.
    if (proposal.sequence() == Math.max(gap.sequence(), proposal.lowestPending())) {
      gaps.remove(proposal.session());
      return "";
    }
    return gap.reason();
  }

  private boolean isOrdered(Proposal proposal) {
    return proposal.kind() == RaftEntry.COMMAND
        && proposal.session() != 0
        && !isUrgent.test(proposal);
  }

  private void expire(long nowNanos) {
    if (!gaps.isEmpty()) {
      gaps.values().removeIf(gap -> nowNanos - gap.refusedNanos() > timeoutNanos);
    }
  }
}
