package io.quorate.consensus.raft.node;

import io.quorate.consensus.raft.Role;
import io.quorate.consensus.raft.core.Electorate;
import io.quorate.consensus.raft.core.Input;
import io.quorate.consensus.raft.core.RaftCore;
import io.quorate.core.EventLoop;
import io.quorate.core.NodeId;
import java.time.Duration;
import java.util.List;
import java.util.SortedSet;
import java.util.concurrent.TimeUnit;

/**
 * Begins and ends the rest of a group: the period in which an idle group sends no messages. The
 * {@link NodeHeartbeatMonitor} of its node monitors the other members, and a timer wakes the leader
 * when its state machine has work to do. Owned by the group's loop.
 */
final class GroupQuiescence implements NodeHeartbeatMonitor.RestingGroup {
  private static final long MAX_MILLIS = Duration.ofDays(1).toMillis();

  private final GroupState<?, ?> state;
  private final ReadStalenessTracker freshness;
  private final NodeHeartbeatMonitor heartbeats;
  private boolean resting;
  private EventLoop.Timer alarm = () -> {};

  GroupQuiescence(GroupState<?, ?> state, ReadStalenessTracker freshness) {
    this.state = state;
    this.freshness = freshness;
    this.heartbeats = state.node().heartbeats();
  }

  /** Returns whether {@code core} has begun or ended a rest since the last {@link #follow}. */
  boolean hasChanged(RaftCore core) {
    return core.resting() != resting;
  }

  /**
   * Begins or ends the rest, as {@code core} has done.
   *
   * @param nextDeadlineMillis the log time at which the leader has to append an entry
   */
  void follow(RaftCore core, long nextDeadlineMillis) {
    resting = core.resting();
    close();
    if (resting && core.role() == Role.LEADER) {
      lead(core, nextDeadlineMillis);
    } else if (resting) {
      heartbeats.rests(this, List.of(core.leader().orElseThrow()), core.leaderLife());
    }
  }

  private void lead(RaftCore core, long nextDeadlineMillis) {
    heartbeats.rests(this, core.restingMembers(), 0);
    SortedSet<NodeId> missing = core.log().configuration().membersBesides(state.self());
    missing.removeAll(core.restingMembers());
    heartbeats.misses(this, missing);
    if (nextDeadlineMillis != Long.MAX_VALUE) {
      long delayMillis = Math.min(nextDeadlineMillis - core.logTimeMillis(), MAX_MILLIS);
      alarm = state.scope().schedule(TimeUnit.MILLISECONDS.toNanos(delayMillis), this::endRest);
    }
  }

  @Override
  public void leaderUnreachable() {
    if (state.isRunning()) {
      freshness.restEnds(state.core(), state.nowNanos());
    }
    state.step(new Input.Wake(true, state.nowNanos()));
  }

  @Override
  public void endRest() {
    state.endRest();
  }

  /**
   * A member asks for the voters while it has no leader. A learner does not campaign, and neither
   * does a voter with a new directory, so a resting group would not notice them otherwise.
   */
  void askedForMembers(NodeId from) {
    if (!state.leads()) {
      return;
    }
    Electorate members = state.log().configuration();
    if (members.learners().contains(from)
        || members.votes(from) && !state.core().restingMembers().contains(from)) {
      endRest();
    }
  }

  void close() {
    alarm.cancel();
    heartbeats.wakes(this);
  }
}
