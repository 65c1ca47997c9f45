package io.quorate.consensus.raft.core;

import io.quorate.consensus.raft.Role;
import io.quorate.consensus.raft.core.Message.PreVote;
import io.quorate.consensus.raft.core.Message.PreVoteReply;
import io.quorate.consensus.raft.core.Message.Vote;
import io.quorate.consensus.raft.core.Message.VoteReply;
import io.quorate.core.NodeId;
import java.util.Optional;
import java.util.OptionalLong;

/** Asks for votes and gives them. What follows from it, to lead or to follow, is the core's. */
public final class Election {
  /** The time that nodes with enough votes to lead a new group wait for the others. */
  private static final int BOOTSTRAP_HEARTBEATS = 4;

  /** The number of elections that a node lets pass if it could not do a leader's work. */
  private static final int DECLINED_TURNS = 8;

  private final RaftCoreState state;
  private final ElectionTimer timer;
  private Ballot ballot = new Ballot();
  /** The vote request sent last, and its time. */
  private Vote request;
  private long requestedNanos;
  /** True if a voter has voted for another candidate. */
  private boolean denied;
  /** True if this election repeats one in which a vote was denied. */
  private boolean repeated;
  /** Since when enough have granted the votes asked for; empty if they have not. */
  private OptionalLong enoughSinceNanos = OptionalLong.empty();
  /** Turns let pass since somebody led. */
  private int declined;
  /** The last leader that this node knows of; null if there is none. */
  private NodeId lastLeader;
  /** The time at which this node last became a pre-candidate. */
  private long askingSinceNanos;

  Election(RaftCoreState state, ElectionTimer timer) {
    this.state = state;
    this.timer = timer;
    takeTurn();
  }

  /** Says whether it would help; changes nothing here, whatever the answer. */
  void preVote(NodeId from, PreVote request, boolean leaderIsFresh) {
    boolean granted =
        request.term() > state.term
            && !leaderIsFresh
            && !precedes(from, request)
            && state.log.isUpToDate(request.lastTerm(), request.lastIndex());
    state.out.sendAfterState(from, new PreVoteReply(state.term, request.term(), granted));
  }

  /**
   * Breaks the tie between two pre-candidates with equal logs by their names. Between regions their
   * requests cross, so both would campaign and split the votes. The precedence lasts for one
   * time-out, since this node may be unable to win.
   */
  private boolean precedes(NodeId rival, PreVote request) {
    return state.role == Role.PRE_CANDIDATE
        && state.nowNanos - askingSinceNanos < state.options.electionTimeoutNanos()
        && !state.log.configuration().isNew()
        && request.lastTerm() == state.log.lastTerm()
        && request.lastIndex() == state.log.lastIndex()
        && state.self.compareTo(rival) < 0;
  }

  void vote(NodeId from, Vote request) {
    boolean free = state.vote == null || state.vote.equals(from);
    boolean granted =
        free && state.log.isUpToDate(request.lastTerm(), request.lastIndex());
    if (granted && state.vote == null) {
      state.vote = from;
      state.out.stateChanged();
      timer.restart(state.nowNanos);
    }
    state.out.sendAfterState(from, new VoteReply(state.term, granted));
  }

  /**
   * Returns whether this node may ask for votes. One that could not do a leader's work leaves that
   * to the others, unless none of them does: perhaps it alone has a log that can win, and can hand
   * it on.
   */
  boolean mayCampaign() {
    if (!state.able && declined < DECLINED_TURNS) {
      declined++;
      return false;
    }
    return state.options.priority() > 0
        && (state.log.mayBeVoter(state.member, state.commitIndex) || isDoubted())
        && state.out.waitingNanos(state.nowNanos) < state.options.electionTimeoutNanos();
  }

  /** Returns whether this node does not count because its directory is a copy. */
  boolean isDoubted() {
    return state.log.configuration().doubts(state.member);
  }

  /** Asks whether this node could win. */
  void preCampaign() {
    if (state.role != Role.PRE_CANDIDATE) {
      askingSinceNanos = state.nowNanos;
    }
    state.role = Role.PRE_CANDIDATE;
    state.leader = null;
    ballot = new Ballot();
    ballot.grant(state.member);
    PreVote request = new PreVote(state.term + 1, state.log.lastIndex(), state.log.lastTerm());
    for (NodeId member : state.log.configuration().members()) {
      if (asks(member)) {
        state.out.sendNow(member, request);
      }
    }
  }

  /** Asks for votes, in a term of its own. */
  void campaign(boolean transfer) {
    state.term = nextTerm(transfer);
    state.vote = state.self;
    state.role = Role.CANDIDATE;
    state.leader = null;
    state.out.stateChanged();
    ballot = new Ballot();
    denied = false;
    repeated = false;
    enoughSinceNanos = OptionalLong.empty();
    timer.restart(state.nowNanos);
    request = new Vote(state.term, state.log.lastIndex(), state.log.lastTerm(), transfer);
    ask();
  }

  /** Founding a group, or bringing it back from copies that may be old, begins another log. */
  private long nextTerm(boolean transfer) {
    Electorate configuration = state.log.configuration();
    if (state.log.lastIndex() == 0 && configuration.isNew()) {
      return Math.max(state.firstTerm, state.term + 1);
    }
    return transfer || ballot.won(configuration)
        ? state.term + 1
        : LogIds.parted(state.term, state.firstTerm);
  }

  /**
   * In a new group, once a heartbeat, asks again those who have not answered: they may not have been
   * started yet, and whoever does not vote for the first leader must catch up to count. One that has
   * voted for another is asked in a new term, if the others suffice to win that too. That
   * happens once: a voter that denies again may have entries, and needs a quiet term to be elected.
   */
  void remind() {
    if (!state.log.configuration().isNew()
        || state.nowNanos - requestedNanos < state.options.heartbeatNanos()) {
      return;
    }
    if (denied && won() && !repeated) {
      campaign(false);
      repeated = true;
    } else {
      ask();
    }
  }

  private void ask() {
    requestedNanos = state.nowNanos;
    for (NodeId member : state.log.configuration().members()) {
      if (asks(member) && !ballot.births().containsKey(member)) {
        state.out.sendAfterState(member, request);
      }
    }
  }

  void granted(MemberIncarnation by) {
    ballot.grant(by);
  }

  void denied() {
    denied = true;
  }

  /** Returns whether enough have granted what was asked for last. */
  boolean won() {
    return ballot.won(state.log.configuration()) || ballot.isWhole(state.log.configuration());
  }

  /**
   * Returns the entry about the voters that such a leader writes first: in a new group, and in one
   * that copies have brought back. Empty if that is as before.
   */
  Optional<Electorate> founded() {
    Electorate configuration = state.log.configuration();
    if (!ballot.won(configuration)) {
      return Optional.of(configuration.refounded(ballot.births()));
    }
    return configuration.isNew() && !configuration.isJoint()
        ? Optional.of(configuration.withBirths(ballot.births()))
        : Optional.empty();
  }

  /**
   * Returns whether this node leads by what was granted. In a new group it waits a little for those
   * who have not answered, and does not while one denies it: that one has voted for another, which
   * it will not in the next term, or has entries, so that the group is not new.
   */
  boolean elected() {
    if (!won()) {
      return false;
    }
    Electorate configuration = state.log.configuration();
    if (!configuration.isNew() || ballot.isUnanimous(configuration.voters())) {
      return true;
    }
    if (denied) {
      return false;
    }
    if (enoughSinceNanos.isEmpty()) {
      enoughSinceNanos = OptionalLong.of(state.nowNanos);
    }
    return state.nowNanos - enoughSinceNanos.getAsLong()
        >= BOOTSTRAP_HEARTBEATS * state.options.heartbeatNanos();
  }

  /**
   * The voters besides the leader wait for its silence one after another, in the order of their
   * names. To be called whenever the leader or the configuration has changed.
   */
  void takeTurn() {
    if (state.leader != null) {
      lastLeader = state.leader;
      declined = 0;
    }
    int before = 0;
    int all = 0;
    for (NodeId member : state.log.configuration().members()) {
      if (state.log.isVoter(member) && !member.equals(lastLeader)) {
        all++;
        before += member.compareTo(state.self) < 0 ? 1 : 0;
      }
    }
    timer.turn(Math.min(before, Math.max(0, all - 1)), Math.max(1, all));
  }

  private boolean asks(NodeId member) {
    return !member.equals(state.self) && state.log.isVoter(member);
  }
}
