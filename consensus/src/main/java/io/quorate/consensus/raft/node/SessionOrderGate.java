package io.quorate.consensus.raft.node;

import io.quorate.consensus.raft.client.ForwardedBatchCodec;
import io.quorate.core.NodeId;
import java.util.Optional;
import java.util.Set;
import java.util.TreeSet;

/**
 * Keeps the commands of a process outside the group in order when the leader changes. Earlier
 * commands may have been lost with the former leader, so a session must continue with its oldest
 * pending command. Owned by the group's loop.
 */
final class SessionOrderGate {
  private static final int MAX_SESSIONS = 10_000;

  /** The sessions whose oldest pending command has arrived under {@link #leader}. */
  private final Set<Long> inOrder = new TreeSet<>();

  private long term;
  private Optional<NodeId> leader = Optional.empty();

  /** Returns whether {@code batch} cannot overtake a lost command, under the present leader. */
  boolean admits(ForwardedBatchCodec.Position batch, long presentTerm, Optional<NodeId> present) {
    if (term != presentTerm || !leader.equals(present) || inOrder.size() > MAX_SESSIONS) {
      inOrder.clear();
      term = presentTerm;
      leader = present;
    }
    if (present.isEmpty() || batch.session() == 0) {
      // Without a leader, the batch is refused with that reason.
      return true;
    }
    if (batch.hasOldest()) {
      inOrder.add(batch.session());
    }
    return inOrder.contains(batch.session());
  }
}
