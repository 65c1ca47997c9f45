package io.quorate.consensus.raft.core;

import io.quorate.consensus.raft.core.Effect.ChangeEnded;
import io.quorate.core.NodeId;
import java.util.List;
import java.util.Optional;
import java.util.SortedMap;
import java.util.TreeMap;

/**
 * Changes who takes part, through a joint configuration whenever voters change. One change at a
 * time, and none before this leader has committed an entry of its own term: otherwise two leaders
 * could hold configurations whose majorities do not meet.
 *
 * @see <a href="https://raft.github.io/raft.pdf">Raft, section 6</a>
 * @see <a href="https://groups.google.com/g/raft-dev/c/t4xj6dJTP6E">Ongaro, the single-server
 * bug</a>
 */
public final class Reconfiguration {
  private final RaftCoreState state;
  private final Leadership leadership;
  private final LogReplicator replication;
  private boolean requested;

  Reconfiguration(RaftCoreState state, Leadership leadership, LogReplicator replication) {
    this.state = state;
    this.leadership = leadership;
    this.replication = replication;
  }

  void request(long expectedIndex, Electorate target) {
    Electorate current = state.log.configuration();
    if (target.voters().isEmpty()) {
      refuse(Refusal.NO_VOTERS);
    } else if (!leadership.termCommitted()) {
      refuse(Refusal.NOT_READY);
    } else if (current.isJoint() || state.log.configurationIndex() > state.commitIndex) {
      refuse(Refusal.CHANGE_UNDER_WAY);
    } else if (expectedIndex >= 0 && expectedIndex != state.log.configurationIndex()) {
      refuse(Refusal.STALE_CONFIGURATION);
    } else {
      Electorate next = target.settled().withBirths(births(current, target));
      for (NodeId voter : next.voters()) {
        if (!current.voters().contains(voter) && !next.births().containsKey(voter)) {
          refuse(Refusal.NOT_READY);
          return;
        }
      }
      requested = true;
      boolean votersStay = current.voters().equals(target.voters());
      append(votersStay ? next : current.jointWith(next));
    }
  }

  /**
   * Has the voters count in the births in which they are there now, once they have all that is
   * committed. Until then one that has lost its directory, or looks like that since it was never
   * heard, has no vote, for it does not know what it has promised; the change needs the majority of
   * those who do.
   */
  void admit() {
    Electorate current = state.log.configuration();
    if (current.isJoint()
        || state.log.configurationIndex() > state.commitIndex
        || !leadership.termCommitted()
        || current.hasBirths(this::admittedBirth)) {
      return;
    }
    SortedMap<NodeId, Long> births = new TreeMap<>(current.births());
    for (NodeId voter : current.voters()) {
      long birth = admittedBirth(voter, Electorate.NO_BIRTH);
      if (birth != Electorate.NO_BIRTH) {
        births.put(voter, birth);
      }
    }
    append(current.jointWith(current.withBirths(births)));
  }

  /**
   * The directory id of {@code voter} if it has all committed entries that its former directory may
   * have acknowledged, else {@code otherwise}.
   */
  private long admittedBirth(NodeId voter, long otherwise) {
    if (voter.equals(state.self)) {
      return state.out.storedIndex() >= state.commitIndex ? state.member.birth() : otherwise;
    }
    Progress peer = replication.peer(voter);
    // A distant voter trails the commit index for as long as writes continue.
    return peer != null
            && peer.birth != 0
            && peer.matchIndex >= Math.min(state.commitIndex, peer.bornIndex)
        ? peer.birth
        : otherwise;
  }

  /**
   * In which births the voters of {@code target} count: as before, or as they are there now. A new
   * voter must have been heard, as a learner, to be of use.
   */
  private SortedMap<NodeId, Long> births(Electorate current, Electorate target) {
    SortedMap<NodeId, Long> births = new TreeMap<>(current.births());
    births.putIfAbsent(state.self, state.member.birth());
    for (NodeId voter : target.voters()) {
      Progress peer = replication.peer(voter);
      if (peer != null && peer.birth != 0 && !current.voters().contains(voter)) {
        births.put(voter, peer.birth);
      }
    }
    return births;
  }

  /** The commit index has moved: goes on with the change under way, also one of an earlier term. */
  void committed() {
    if (state.log.configurationIndex() > state.commitIndex || !leadership.termCommitted()) {
      return;
    }
    Electorate current = state.log.configuration();
    if (current.isJoint()) {
      append(current.settled());
      return;
    }
    if (requested) {
      requested = false;
      state.out.add(new ChangeEnded(Optional.empty()));
    }
    if (!current.votes(state.self)) {
      leadership.resign();
    }
  }

  void close() {
    if (requested) {
      requested = false;
      refuse(Refusal.UNKNOWN);
    }
  }

  private void append(Electorate next) {
    leadership.append(List.of(Proposal.configuration(next)));
  }

  private void refuse(Refusal reason) {
    state.out.add(new ChangeEnded(Optional.of(reason)));
  }
}
