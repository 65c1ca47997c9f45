package io.quorate.consensus.raft.node;

import io.quorate.consensus.raft.client.ClientService;
import io.quorate.consensus.raft.client.NodeQueries;
import io.quorate.core.NodeId;
import io.quorate.core.transport.Request;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Moves the leadership in a partial partition. A member that reaches a voter but not the leader
 * reports this to the voter, which asks the leader for a transfer. The former leader declines
 * transfers until it reaches that member again, so the leadership does not circulate. Owned by the
 * group's loop.
 */
final class BrokenLinks {
  /** A member that stays silent for this long is probably down, and no reason to decline. */
  private static final long MEMORY_NANOS = 600_000_000_000L;

  /** A group accepts no writes during a transfer, so one that has failed is not repeated soon. */
  private static final long PAUSE_NANOS = 10_000_000_000L;

  private static final Logger log = LoggerFactory.getLogger(BrokenLinks.class);

  private final GroupState<?, ?> state;
  private final Eligibility eligibility;
  private final LeaderCalls calls;
  private final NodeQueries queries;

  /** The members that could not reach this node while it led, with the time of their report. */
  private final Map<NodeId, Long> unreached = new TreeMap<>();

  private boolean transferring;

  BrokenLinks(GroupState<?, ?> state, Eligibility eligibility, LeaderCalls calls) {
    this.state = state;
    this.eligibility = eligibility;
    this.calls = calls;
    this.queries = new NodeQueries(state.node().environment());
  }

  /** The reason to decline a transfer to this node, if any. Tests the broken links again. */
  Optional<String> whyNotSucceed() {
    unreached.values().removeIf(nanos -> state.nowNanos() - nanos > MEMORY_NANOS);
    if (unreached.isEmpty()) {
      return eligibility.whyNotLead();
    }
    unreached.keySet().retainAll(state.log().configuration().members());
    for (NodeId member : unreached.keySet()) {
      queries
          .roster(state.group().id(), member)
          .thenRunAsync(() -> unreached.remove(member), state.scope());
    }
    return Optional.of(state.self() + " has recently failed to reach a member");
  }

  /** Handles a request of the kind {@link ClientService#CUT_OFF} about {@code member}. */
  void reported(Request request, NodeId member) {
    request.respond(new byte[0]);
    if (!state.isRunning()) {
      return;
    }
    boolean isPassedOn = !request.from().equals(member);
    if (state.leads() && isPassedOn) {
      transfer(request.from(), member);
    } else if (!state.leads() && !isPassedOn && whyNotSucceed().isEmpty()) {
      state
          .core()
          .leader()
          .ifPresent(leader -> queries.reportCutOff(state.group().id(), leader, member));
    }
  }

  private void transfer(NodeId successor, NodeId member) {
    unreached.put(member, state.nowNanos());
    if (!transferring) {
      transferring = true;
      log.warn(
          "raft member cannot reach its leader, transferring group={} member={} to={}",
          state.group().name(),
          member,
          successor);
      calls.transfer(
          Optional.of(successor),
          moved -> state.scope().later(moved ? 0 : PAUSE_NANOS, () -> transferring = false));
    }
  }
}
