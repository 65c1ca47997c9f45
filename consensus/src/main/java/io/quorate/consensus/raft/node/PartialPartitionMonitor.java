package io.quorate.consensus.raft.node;

import io.quorate.consensus.raft.client.ClientService;
import io.quorate.consensus.raft.client.NodeQueryClient;
import io.quorate.core.NodeId;
import io.quorate.core.transport.Request;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.TreeSet;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Moves the leadership in a partial partition. A member that reaches a voter but not the leader
 * reports this to the voter, which asks the leader for a transfer. The former leader declines
 * transfers until it reaches that member again, so the leadership does not circulate. Owned by the
 * group's loop.
 */
final class PartialPartitionMonitor {

  /** A group accepts no writes during a transfer, so one that has failed is not repeated soon. */
  private static final long PAUSE_NANOS = 10_000_000_000L;

  private static final Logger log = LoggerFactory.getLogger(PartialPartitionMonitor.class);

  private final GroupState<?, ?> state;
  private final LeaderEligibility eligibility;
  private final PendingAdminCalls calls;
  private final NodeQueryClient queries;

  /** The members that could not reach this node while it led, and have not answered it since. */
  private final Set<NodeId> unreached = new TreeSet<>();

  private boolean transferring;

  PartialPartitionMonitor(
      GroupState<?, ?> state, LeaderEligibility eligibility, PendingAdminCalls calls) {
    this.state = state;
    this.eligibility = eligibility;
    this.calls = calls;
    this.queries = new NodeQueryClient(state.node().environment());
  }

  /** The members that this node cannot reach. Tests their links again for the next call. */
  List<NodeId> unreached() {
    unreached.removeIf(
        member -> !state.isRunning() || !state.log().configuration().members().contains(member));
    List<NodeId> members = List.copyOf(unreached);
    for (NodeId member : members) {
      state
          .scope()
          .then(
              queries.roster(state.group().id(), member),
              (roster, failure) -> {
                if (failure == null) {
                  unreached.remove(member);
                }
              });
    }
    return members;
  }

  /** The reason to decline a transfer to this node, if any. */
  Optional<String> whyNotSucceed() {
    List<NodeId> members = unreached();
    return members.isEmpty()
        ? eligibility.whyNotLead()
        : Optional.of(state.self() + " cannot reach " + members);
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
    unreached.add(member);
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
