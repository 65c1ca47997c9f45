package io.quorate.consensus.raft.node;

import io.quorate.consensus.raft.core.Proposal;
import io.quorate.consensus.raft.core.RaftEntry;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.function.Predicate;

/**
 * Keeps a session's commands from overtaking one that the leader has refused because its disk was
 * behind. The sender repeats that command, which would then overwrite the later ones. Owned by the
 * group's loop.
 */
final class RefusedCommandGate {
  /** The oldest refused command of a session, and the time of the session's last refusal. */
  private record Gap(long sequence, long refusedNanos) {}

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

  /** Closes the gate behind the commands of {@code batch}. */
  void refused(List<Proposal> batch, long nowNanos) {
    expire(nowNanos);
    for (Proposal proposal : batch) {
      if (isOrdered(proposal)) {
        gaps.merge(
            proposal.session(),
            new Gap(proposal.sequence(), nowNanos),
            (former, next) -> new Gap(Math.min(former.sequence(), next.sequence()), nowNanos));
      }
    }
  }

  /** Returns whether the gate admits the commands of every session. */
  boolean isOpen(long nowNanos) {
    expire(nowNanos);
    return gaps.isEmpty();
  }

  /** Returns whether {@code proposal} overtakes no refused command. Call this in arrival order. */
  boolean admits(Proposal proposal) {
    Gap gap = gaps.get(proposal.session());
    if (gap == null || proposal.sequence() < gap.sequence() || !isOrdered(proposal)) {
      return true;
    }
    // The sender may have abandoned the refused command, and then continues with its oldest one.
    boolean isNext = proposal.sequence() == Math.max(gap.sequence(), proposal.lowestPending());
    if (isNext) {
      gaps.remove(proposal.session());
    }
    return isNext;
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
