package io.quorate.consensus.raft.core;

import io.quorate.consensus.raft.Role;
import io.quorate.consensus.raft.core.Effect.Became;
import io.quorate.consensus.raft.core.Effect.ChangeEnded;
import io.quorate.consensus.raft.core.Effect.Refused;
import io.quorate.consensus.raft.core.Effect.TransferEnded;
import io.quorate.consensus.raft.core.Message.Append;
import io.quorate.consensus.raft.core.Message.AppendReply;
import io.quorate.consensus.raft.core.Message.Chunk;
import io.quorate.consensus.raft.core.Message.ChunkReply;
import io.quorate.consensus.raft.core.Message.PreVote;
import io.quorate.consensus.raft.core.Message.PreVoteReply;
import io.quorate.consensus.raft.core.Message.ReadIndex;
import io.quorate.consensus.raft.core.Message.ReadIndexReply;
import io.quorate.consensus.raft.core.Message.Rest;
import io.quorate.consensus.raft.core.Message.TimeoutNow;
import io.quorate.consensus.raft.core.Message.Vote;
import io.quorate.consensus.raft.core.Message.VoteReply;
import io.quorate.core.NodeId;
import java.util.Collections;
import java.util.List;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.SortedMap;
import java.util.SortedSet;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.random.RandomGenerator;

/**
 * One node of one Raft group, as a pure state machine. Not safe for use by several threads.
 *
 * <p>It begins as a follower. Silence makes it ask whether it could win (pre-vote), then campaign,
 * then lead; a newer term makes it follow again. Invariants: one vote per term, durable before it
 * is said; a leader's log only grows; the commit index never goes back; what is committed is never
 * contradicted. A violation throws {@link IllegalStateException} and the node must stop.
 *
 * @see <a href="https://raft.github.io/raft.pdf">Raft</a>
 * @see <a href="https://github.com/ongardie/dissertation">Ongaro, Consensus: Bridging Theory and
 *     Practice: pre-vote (9.6), leadership transfer (3.10), reads (6.4)</a>
 */
public final class RaftCore {
  private final RaftCoreState state;
  private final ElectionTimer timer;
  private final Following following;
  private final Election election;
  private final ReadIndexClient remoteReads;
  /** Not null exactly while this node leads. */
  private Leadership leadership;
  private SnapshotId latestSnapshot;
  /** True if this node has stopped its timers, because everybody has everything. */
  private boolean resting;
  private long leaderLife;
  private SortedSet<NodeId> restingMembers = Collections.emptySortedSet();
  private Became reported = new Became(Role.FOLLOWER, 0, Optional.empty());

  /**
   * A node as it was when it stopped, or a new one.
   *
   * @param firstTerm the first term of a log that this node founds, see {@link LogIds}
   */
  public RaftCore(
      MemberIncarnation self,
      CoreOptions options,
      RandomGenerator random,
      Recovered recovered,
      long firstTerm,
      long nowNanos) {
    LogView log = recovered.log();
    this.state = new RaftCoreState(self, options, log, recovered.term(), recovered.vote(), firstTerm);
    this.state.nowNanos = nowNanos;
    this.latestSnapshot = recovered.snapshot();
    this.timer = new ElectionTimer(options, random, recovered.term() > 0, nowNanos);
    this.election = new Election(state, timer);
    timer.start(nowNanos, log.configuration().isOnly(self.id()));
    this.following = new Following(state);
    this.remoteReads = new ReadIndexClient(state, random.nextLong() >>> 2);
  }

  /**
   * The state that a node has stored.
   *
   * @param term the term last made durable; 0 for a new node
   * @param vote whom it voted for in that term, or null
   * @param log its log, which the core takes over
   * @param snapshot the snapshot that covers what is before, or null if nothing is
   */
  public record Recovered(long term, NodeId vote, LogView log, SnapshotId snapshot) {}

  /** The memory of the entries in the heap, including those that wait for the state machine. */
  public long memoryBytes() {
    long callersBytes = leadership == null ? 0 : state.applying.backlogBytes();
    return state.log.memoryBytes() + state.applying.awaitedBytes() + callersBytes;
  }

  /** Returns whether committed entries wait in the log for the state machine, as in a replay. */
  public boolean hasBacklog() {
    return state.applying.nextIndex() <= state.commitIndex;
  }

  /** The index up to which the log still has the entries that this core started with. */
  public long loadedIndex() {
    return state.loadedIndex;
  }

  /** This node with the id of its directory. */
  public MemberIncarnation member() {
    return state.member;
  }

  /** Returns whether this node's vote counts in every majority, with its present directory. */
  public boolean votes() {
    return state.log.configuration().votesFully(state.member);
  }

  /** The time for which this node has been waiting for its disk. */
  public long diskWaitNanos(long nowNanos) {
    return state.out.waitingNanos(nowNanos);
  }

  /** The committed entries that the member furthest behind lacks; 0 unless this node leads. */
  public long largestLag() {
    return leadership == null ? 0 : leadership.largestLag();
  }

  /** The round of the messages that this leader sends now; 0 unless this node leads. */
  public long round() {
    return leadership == null ? 0 : leadership.replication().round();
  }

  /** An upper bound for the round trip from this leader to {@code peer}. */
  public long answerAgeNanos(NodeId peer) {
    Progress progress = leadership == null ? null : leadership.replication().peer(peer);
    return progress == null ? LogReplicator.FOREVER : LogReplicator.leaseAge(progress, state.nowNanos);
  }

  /** Returns whether this node does not count because its directory is a copy. */
  public boolean isDoubted() {
    return election.isDoubted();
  }

  /** Takes one input and says what is to be done about it. */
  public List<Effect> step(Input input) {
    state.nowNanos = input.nowNanos();
    if (resting) {
      wakeIfDisturbed(input);
    } else if (timer.observe(state.nowNanos) && leadership != null) {
      leadership.slept();
    }
    dispatch(input);
    if (leadership != null) {
      if (leadership.lost()) {
        follow(state.term, null);
      } else {
        leadership.flush();
      }
    }
    state.applying.advance(state.commitIndex);
    state.evict(leadership == null ? Long.MAX_VALUE : leadership.replication().neededIndex());
    report();
    return state.out.drain(state);
  }

  /** Returns whether this node needs no {@link Input.Tick} until something else comes. */
  public boolean resting() {
    return resting;
  }

  /** Returns whether this node leads a group that is awake and has no work. */
  public boolean mayRest() {
    return leadership != null && !resting && leadership.mayRest();
  }

  /**
   * The time from the last input on in which this node needs no {@link Input.Tick}, unless there is
   * other input. 0 or less during elections.
   */
  public long calmNanos() {
    if (state.leader == null) {
      return 0;
    }
    return leadership != null
        ? leadership.heartbeatDueNanos() - state.nowNanos
        : timer.calmNanos(state.nowNanos);
  }

  /** While this node rests as a follower: the life of the leader's node that told it to. */
  public long leaderLife() {
    return leaderLife;
  }

  /** While this node rests as the leader: the other members that rest too. */
  public SortedSet<NodeId> restingMembers() {
    return restingMembers;
  }

  public long term() {
    return state.term;
  }

  public Role role() {
    return state.role;
  }

  public long commitIndex() {
    return state.commitIndex;
  }

  public Optional<NodeId> leader() {
    return Optional.ofNullable(state.leader);
  }

  /** The log time of what this node would append now; 0 if it does not lead. */
  public long logTimeMillis() {
    return leadership == null ? 0 : leadership.timeMillis();
  }

  /** The lease that lets this node answer readers by itself from now on; null if there is none. */
  public Lease lease() {
    return leadership == null ? null : leadership.lease();
  }

  /** A moment at which this node led, as a majority has confirmed since; empty if it does not. */
  public OptionalLong confirmedNanos(long nowNanos) {
    state.nowNanos = nowNanos;
    return leadership == null ? OptionalLong.empty() : leadership.confirmedNanos();
  }

  /** Read-only to callers. */
  public LogView log() {
    return state.log;
  }

  /** The members of the group, as this leader knows them. */
  public MemberView view() {
    Electorate now = state.log.configuration();
    SortedSet<NodeId> ready = new TreeSet<>();
    if (leadership != null) {
      now.members().stream().filter(leadership::isReady).forEach(ready::add);
    }
    boolean changing = now.isJoint() || state.log.configurationIndex() > state.commitIndex;
    return new MemberView(state.log.configurationIndex(), changing, now, ready);
  }

  private void dispatch(Input input) {
    if (input instanceof Input.Receive i) {
      receive(i.from(), i.message());
    } else if (input instanceof Input.Propose i) {
      if (leadership != null) {
        leadership.propose(i.batch());
      } else {
        state.out.add(new Refused(Refusal.NOT_LEADER, leader()));
      }
    } else if (input instanceof Input.Stored i) {
      stored(i.persist());
    } else if (input instanceof Input.Applied i) {
      state.applying.applied(i.bytes());
    } else if (input instanceof Input.Loaded i) {
      loaded(i.load(), i.entries());
    } else if (input instanceof Input.Tick) {
      tick();
    } else if (input instanceof Input.Delayed i) {
      if (leadership != null) {
        leadership.delayed(i.peer());
      } else if (i.peer().equals(state.leader)) {
        timer.leaderDelayed(state.nowNanos);
      }
    } else if (input instanceof Input.Announce) {
      if (leadership != null && !resting) {
        leadership.replication().announce();
      }
    } else if (input instanceof Input.Read i) {
      read(i.id(), i.lease());
    } else if (input instanceof Input.Change i) {
      if (leadership != null) {
        leadership.change(i.expectedIndex(), i.target());
      } else {
        state.out.add(new ChangeEnded(Optional.of(Refusal.NOT_LEADER)));
      }
    } else if (input instanceof Input.Transfer i) {
      if (leadership != null) {
        leadership.transfer(i.target());
      } else {
        state.out.add(new TransferEnded(false));
      }
    } else if (input instanceof Input.Able i) {
      state.able = i.able();
    } else if (input instanceof Input.Leave) {
      if (leadership != null) {
        leadership.leave();
      }
    } else if (input instanceof Input.SnapshotTaken i) {
      snapshotTaken(i.id(), i.compactTo());
    } else if (input instanceof Input.SnapshotPulled i) {
      if (leadership != null) {
        leadership.replication().snapshotPulled(i.peer());
      }
    } else if (input instanceof Input.ChunkStored i) {
      following.chunkStored(i.id(), i.nextOffset());
    } else if (input instanceof Input.SnapshotReceived i) {
      if (i.mark().index() > state.commitIndex) {
        latestSnapshot = i.id();
      }
      following.received(i.id(), i.mark());
    } else if (input instanceof Input.ForceConfiguration i) {
      force(i.target(), LogIds.firstTerm(i.wallMillis()));
    } else if (input instanceof Input.SkipTime i) {
      if (leadership != null) {
        leadership.skipTo(i.timeMillis());
      }
    } else if (input instanceof Input.Found i) {
      found(i.members());
    } else if (input instanceof Input.Rest i) {
      if (mayRest()) {
        leadership.admit();
      }
      if (mayRest()) {
        restingMembers = leadership.rest(i.life());
        resting = true;
        state.log.trim();
      }
    } else if (!(input instanceof Input.Wake)) {
      throw new AssertionError("unhandled input " + input);
    }
  }

  /**
   * Wakes a resting group, except for inputs that only concern a candidate whom this node would
   * refuse, or that are older than the rest.
   */
  private void wakeIfDisturbed(Input input) {
    boolean unreachable = input instanceof Input.Wake wake && wake.unreachable();
    boolean disturbs =
        !(input instanceof Input.Tick
            || input instanceof Input.Announce
            || input instanceof Input.Delayed
            || input instanceof Input.Stored
            || input instanceof Input.Applied
            || input instanceof Input.Loaded
            || input instanceof Input.Able);
    if (input instanceof Input.Receive i) {
      boolean asksForHelp = i.message() instanceof PreVote || i.message() instanceof Vote;
      // A leader that asks for votes leads no more.
      unreachable = asksForHelp && i.from().id().equals(state.leader);
      boolean late =
          i.message() instanceof AppendReply reply && reply.success()
              || i.message() instanceof Rest;
      disturbs = !late && (!asksForHelp || unreachable || leadership != null && isMember(i.from().id()));
    }
    if (disturbs && !(input instanceof Input.Rest)) {
      resting = false;
      timer.awoke(unreachable, state.nowNanos);
      if (leadership != null) {
        leadership.awoke(input instanceof Input.Propose || input instanceof Input.Read);
      }
    }
  }

  private boolean isMember(NodeId node) {
    return state.log.configuration().members().contains(node);
  }

  private void receive(MemberIncarnation member, Message message) {
    NodeId from = member.id();
    if (message instanceof PreVote m) {
      election.preVote(from, m, leaderIsFresh());
      return;
    }
    if (message.term() > state.term) {
      if (message instanceof Vote m && !m.transfer() && leaderIsFresh()) {
        if (m.lastIndex() == 0 && state.log.lastIndex() > 0) {
          // Without a denial, former members with new disks would found a second group.
          state.out.sendAfterState(from, new VoteReply(m.term(), false));
        }
        return;
      }
      follow(message.term(), null);
    }
    if (message instanceof ReadIndex m) {
      readIndex(from, m);
    } else if (message instanceof ReadIndexReply m) {
      remoteReads.answered(m);
    } else if (message instanceof PreVoteReply m) {
      if (state.role == Role.PRE_CANDIDATE && m.granted() && m.requestTerm() == state.term + 1) {
        election.granted(member);
        campaignIfWelcome();
      }
    } else if (message.term() < state.term) {
      answerStale(from, message);
    } else {
      receiveInTerm(member, message);
    }
  }

  /** A message of exactly the current term. */
  private void receiveInTerm(MemberIncarnation member, Message message) {
    NodeId from = member.id();
    if (message instanceof Append m) {
      hearLeader(from);
      following.append(from, m);
    } else if (message instanceof AppendReply m) {
      if (leadership != null) {
        leadership.appendReply(member, m);
      }
    } else if (message instanceof Vote m) {
      election.vote(from, m);
    } else if (message instanceof VoteReply m) {
      if (state.role == Role.CANDIDATE && m.granted()) {
        election.granted(member);
        leadIfElected();
      } else if (!m.granted()) {
        election.denied();
      }
    } else if (message instanceof Chunk m) {
      hearLeader(from);
      following.chunk(from, m);
    } else if (message instanceof ChunkReply m) {
      if (leadership != null) {
        leadership.chunkReply(member, m);
      }
    } else if (message instanceof Rest m) {
      hearLeader(from);
      long last = state.log.lastIndex();
      resting =
          m.index() == last
              && state.commitIndex == last
              && state.out.storedIndex() == last
              && remoteReads.isEmpty();
      leaderLife = m.life();
      if (resting) {
        state.log.trim();
      }
    } else if (message instanceof TimeoutNow) {
      if (state.role != Role.LEADER && from.equals(state.leader) && election.mayCampaign()) {
        campaign(true);
      }
    } else {
      throw new AssertionError("unhandled message " + message);
    }
  }

  private void answerStale(NodeId from, Message message) {
    if (message instanceof Append m) {
      state.out.sendAfterState(
          from, new AppendReply(state.term, m.round(), false, m.prevIndex(), 0));
    } else if (message instanceof Vote) {
      state.out.sendAfterState(from, new VoteReply(state.term, false));
    } else if (message instanceof Chunk m) {
      state.out.sendAfterState(from, new ChunkReply(state.term, m.id(), 0, false));
    }
  }

  private void hearLeader(NodeId from) {
    if (state.role == Role.LEADER) {
      throw new IllegalStateException(
          "a second leader " + from + " in term " + state.term + " of " + state.self);
    }
    if (state.role != Role.FOLLOWER || !from.equals(state.leader)) {
      follow(state.term, from);
    }
    timer.heardLeader(state.nowNanos);
  }

  private void tick() {
    if (resting) {
      return;
    }
    if (leadership != null) {
      leadership.tick();
      return;
    }
    remoteReads.expire();
    if (state.role == Role.CANDIDATE) {
      election.remind();
      leadIfElected();
    }
    if (leadership == null && timer.expired(state.nowNanos)) {
      timer.restartSoon(state.nowNanos);
      if (election.mayCampaign()) {
        preCampaign();
      } else {
        state.leader = null;
      }
    }
  }

  private void preCampaign() {
    remoteReads.failAll();
    election.preCampaign();
    campaignIfWelcome();
  }

  private void campaignIfWelcome() {
    if (election.won()) {
      campaign(false);
    }
  }

  private void campaign(boolean transfer) {
    remoteReads.failAll();
    election.campaign(transfer);
  }

  private void stored(long persist) {
    state.out.stored(persist);
    if (leadership != null) {
      leadership.advance();
    } else if (state.role == Role.CANDIDATE && state.out.stateStored()) {
      // Its own vote counts like any other: once it is durable.
      election.granted(state.member);
      leadIfElected();
    }
  }

  private void loaded(Effect.Load load, List<RaftEntry> entries) {
    if (load.peer().isEmpty()) {
      state.applying.loaded(load.from(), entries);
    } else if (leadership != null && load.term() == state.term) {
      // In another term, other entries may have taken these places.
      leadership.replication().loaded(load.peer().get(), load, entries);
    }
  }

  private void leadIfElected() {
    if (!state.out.stateStored() || !election.elected()) {
      return;
    }
    state.role = Role.LEADER;
    state.leader = state.self;
    leadership = new Leadership(state, latestSnapshot, election.founded());
  }

  /** Follows {@code leader}, or whoever will lead {@code term} if that is not known. */
  private void follow(long term, NodeId leader) {
    resting = false;
    if (term > state.term) {
      state.term = term;
      state.vote = null;
      state.out.stateChanged();
    }
    if (leadership != null) {
      leadership.close();
      leadership = null;
    }
    if (state.role != Role.FOLLOWER) {
      timer.restart(state.nowNanos);
    }
    if (leader == null || !leader.equals(state.leader)) {
      remoteReads.failAll();
    }
    state.role = Role.FOLLOWER;
    state.leader = leader;
  }

  private void read(long id, boolean lease) {
    if (leadership != null) {
      leadership.read(state.self, id, lease);
    } else {
      remoteReads.ask(id);
    }
  }

  private void readIndex(NodeId from, ReadIndex request) {
    if (leadership != null) {
      leadership.read(from, request.id(), false);
    } else {
      state.out.sendAfterState(from, new ReadIndexReply(state.term, request.id(), false, 0));
    }
  }

  private void snapshotTaken(SnapshotId id, long compactTo) {
    if (latestSnapshot != null && id.index() < latestSnapshot.index()) {
      return;
    }
    latestSnapshot = id;
    // A snapshot from a leader may be ahead of this node's state machine.
    long index = Math.min(Math.min(compactTo, id.index()), state.applying.nextIndex() - 1);
    if (leadership != null) {
      index = leadership.replication().compactible(index);
      leadership.replication().snapshotTaken(id);
    }
    state.log.compactTo(index);
  }

  /**
   * Takes a new term, so that nothing of the lost majority counts any more. Entries that only the
   * others had are lost, so the log is another one from here on. Its terms follow the present time,
   * since fencing tokens must exceed those of all lost entries.
   */
  private void force(Electorate target, long firstTerm) {
    follow(LogIds.parted(state.term, Math.max(state.firstTerm, firstTerm)), null);
    SortedMap<NodeId, Long> births = new TreeMap<>(state.log.configuration().births());
    births.put(state.self, state.member.birth());
    Electorate alone = target.settled().withBirths(births);
    state.append(
        List.of(
            RaftEntry.of(Proposal.configuration(alone), state.term, state.log.lastTimeMillis())));
  }

  private void found(Electorate members) {
    if (state.log.lastIndex() == 0 && state.log.configuration().voters().isEmpty()) {
      state.log.reset(SnapshotMark.initial(members));
      timer.start(state.nowNanos, members.isOnly(state.self));
      election.takeTurn();
    }
  }

  private boolean leaderIsFresh() {
    return state.role == Role.LEADER || resting || timer.leaderIsFresh(state.nowNanos);
  }

  private void report() {
    boolean changed = state.reportConfiguration();
    if (reported == null
        || reported.role() != state.role
        || reported.term() != state.term
        || !reported.leader().equals(leader())) {
      reported = new Became(state.role, state.term, leader());
      state.out.add(reported);
      changed = true;
    }
    if (changed) {
      election.takeTurn();
    }
  }
}
