package io.quorate.consensus.raft.node;

import io.quorate.consensus.raft.RaftOptions;
import io.quorate.consensus.raft.apply.EntryApplier;
import io.quorate.consensus.raft.core.Electorate;
import io.quorate.consensus.raft.core.Input;
import io.quorate.consensus.raft.node.snapshot.SnapshotCoordinator;
import io.quorate.consensus.raft.storage.JournalDriver;
import io.quorate.core.NodeId;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Determines whether this node can do the work of a leader. If not, it does not campaign, and as a
 * leader it tries to transfer the leadership to one node after the other. If no node accepts, it
 * remains the leader, so that at least reads succeed. Owned by the group's loop.
 */
final class LeaderEligibility {
  private static final int MAX_DOUBLINGS = 6;
  private static final Logger log = LoggerFactory.getLogger(LeaderEligibility.class);

  private final GroupState<?, ?> state;
  private final JournalDriver journal;
  private final SnapshotCoordinator<?, ?> snapshots;
  private final PendingAdminCalls calls;

  /** The time for one command after which this node hands over its leadership. */
  private final long timeoutNanos;

  /** The delay before the next node is asked. */
  private final long retryNanos;

  /** The reason why this node cannot lead; empty if it can. */
  private String obstacle = "";

  private long applied = -1;
  private long appliedSinceNanos;
  private long triedNanos;
  private int tried;

  LeaderEligibility(
      GroupState<?, ?> state, SnapshotCoordinator<?, ?> snapshots, PendingAdminCalls calls) {
    RaftOptions options = state.node().options();
    this.state = state;
    this.journal = state.journal();
    this.snapshots = snapshots;
    this.calls = calls;
    this.timeoutNanos = options.operationTimeout().toNanos();
    this.retryNanos = 3 * options.electionTimeout().toNanos();
  }

  String obstacle() {
    return obstacle;
  }

  /** The reason why this node would decline the leadership now; empty if it would accept. */
  Optional<String> whyNotLead() {
    if (!state.isRunning()) {
      return Optional.of("the group is not running");
    }
    // A resting group has not noticed any change.
    check();
    return Optional.of(obstacle).filter(reason -> !reason.isEmpty());
  }

  /** Checks again, and informs the core of a change. */
  void check() {
    String next = findObstacle(state.core().commitIndex(), state.nowNanos());
    if (next.equals(obstacle)) {
      return;
    }
    obstacle = next;
    if (next.isEmpty()) {
      tried = 0;
      log.info("raft member can lead again group={}", state.name());
    } else {
      log.warn("raft member cannot lead group={} reason={}", state.name(), next);
    }
    state.step(new Input.Able(next.isEmpty(), state.nowNanos()));
  }

  private String findObstacle(long commitIndex, long nowNanos) {
    EntryApplier<?, ?> applier = state.applier();
    long now = applier.appliedIndex();
    if (now != applied || now >= commitIndex) {
      applied = now;
      appliedSinceNanos = nowNanos;
    }
    if (!journal.trouble().isEmpty()) {
      return journal.trouble();
    }
    if (applier.failure() != null) {
      return applier.failure().getMessage();
    }
    Optional<String> divergence = applier.answers().divergence();
    if (divergence.isPresent()) {
      return divergence.get();
    }
    if (nowNanos - appliedSinceNanos > timeoutNanos) {
      return "the state machine has been at work on index " + (now + 1) + " for too long";
    }
    return snapshots.sender().trouble();
  }

  /** Transfers the leadership of this node if it cannot lead and an attempt is due. */
  void handOverIfDue(Electorate configuration) {
    if (obstacle.isEmpty() || calls.isTransferring()) {
      return;
    }
    List<NodeId> others = new ArrayList<>(configuration.voters());
    others.remove(state.self());
    if (others.isEmpty()) {
      return;
    }
    // If all nodes have the same problem, each attempt only disturbs the remaining operations.
    long pauseNanos = retryNanos << Math.min(tried / others.size(), MAX_DOUBLINGS);
    if (tried == 0 || state.nowNanos() - triedNanos >= pauseNanos) {
      triedNanos = state.nowNanos();
      calls.transfer(Optional.of(others.get(tried++ % others.size())), handedOver -> {});
    }
  }
}
