package io.quorate.consensus.raft.node;

import io.quorate.consensus.raft.Role;
import io.quorate.consensus.raft.core.RaftCore;
import io.quorate.core.EventLoop;
import io.quorate.core.NodeId;
import java.time.Duration;
import java.util.List;
import java.util.SortedSet;
import java.util.concurrent.TimeUnit;

/**
 * The time in which a group has no work and sends nothing. The {@link Pulse} of its node watches
 * the other members, and a timer wakes the leader when its state machine has something to do. Owned
 * by the group's loop.
 */
final class Quiescence {
  private static final long MAX_MILLIS = Duration.ofDays(1).toMillis();

  private final RaftDriver<?, ?> driver;
  private final NodeHost host;
  private boolean resting;
  private EventLoop.Timer alarm = () -> {};

  Quiescence(RaftDriver<?, ?> driver, NodeHost host) {
    this.driver = driver;
    this.host = host;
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
      host.pulse().rests(driver, List.of(core.leader().orElseThrow()), core.leaderLife());
    }
  }

  private void lead(RaftCore core, long nextDeadlineMillis) {
    host.pulse().rests(driver, core.restingMembers(), 0);
    SortedSet<NodeId> missing =
        core.log().configuration().membersBesides(host.environment().self());
    missing.removeAll(core.restingMembers());
    host.pulse().misses(driver, missing);
    if (nextDeadlineMillis != Long.MAX_VALUE) {
      long delayMillis = Math.min(nextDeadlineMillis - core.logTimeMillis(), MAX_MILLIS);
      alarm = host.loop().schedule(TimeUnit.MILLISECONDS.toNanos(delayMillis), driver::endRest);
    }
  }

  void close() {
    alarm.cancel();
    host.pulse().wakes(driver);
  }
}
