package io.quorate.consensus.raft.node;

import io.quorate.consensus.raft.core.Electorate;
import io.quorate.consensus.raft.core.RaftCore;

/** Explains to callers why a group does not answer on this node. Owned by the group's loop. */
final class UnavailabilityDiagnosis {
  private final GroupState<?, ?> state;
  private final PeerContactTracker contacts;
  private final RemovalDetector removal;
  private final LeaderEligibility eligibility;

  UnavailabilityDiagnosis(
      GroupState<?, ?> state,
      PeerContactTracker contacts,
      RemovalDetector removal,
      LeaderEligibility eligibility) {
    this.state = state;
    this.contacts = contacts;
    this.removal = removal;
    this.eligibility = eligibility;
  }

  /** The reason why no leader answers, for a caller that has waited for one. */
  String whyNoLeader() {
    RaftCore core = state.core();
    if (core == null) {
      return "this node is still reading its files";
    }
    if (core.leader().isPresent() && !state.leads() && !isStranger()) {
      return "the leader "
          + core.leader().get()
          + " does not answer in time; on a slow network, see RaftOptions.withElectionTimeout"
          + trouble();
    }
    Electorate members = core.log().configuration();
    if (state.node().wasRepaired(state.name()) && members.voters().isEmpty()) {
      return "the files of "
          + state.self()
          + " were damaged, and it waits for a leader with the data; if most members are damaged,"
          + " see RaftNode.unsafeForceMembers for an intact one, or restore a backup elsewhere";
    }
    String why =
        removal.isCertain()
            ? removal.reason()
            : contacts.whyNoLeader(members, state.nowNanos()) + removal.findings();
    if (core.isDoubted()) {
      why +=
          "; the directory of "
              + state.self()
              + " is a copy, which has no vote until it has caught up or all voters are reachable";
    }
    return why + trouble();
  }

  /** A problem of this node, to append to an error; empty if there is none. */
  String trouble() {
    return eligibility.obstacle().isEmpty() ? "" : "; here " + eligibility.obstacle();
  }

  /** Returns whether this node is not a member, so that it may wait for ever. */
  boolean isStranger() {
    return state.core() != null
        && (contacts.isStranger(state.log().configuration()) || removal.isCertain());
  }

  /** Returns whether this node gets no entries, since it was removed or has not been added. */
  boolean isOutside() {
    return state.core() != null
        && state.leader().isEmpty()
        && (isStranger() || state.log().configuration().voters().isEmpty());
  }
}
