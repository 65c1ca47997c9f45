package io.quorate.consensus.raft.core;

import io.quorate.consensus.raft.core.Effect.Accepted;
import io.quorate.consensus.raft.core.Effect.ReadReady;
import io.quorate.consensus.raft.core.Effect.Refused;
import io.quorate.consensus.raft.core.Message.AppendReply;
import io.quorate.consensus.raft.core.Message.ChunkReply;
import io.quorate.consensus.raft.core.Message.Rest;
import io.quorate.core.NodeId;
import java.util.List;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.SortedSet;
import java.util.TreeSet;

/**
 * One term of leading: replicates the log, commits, confirms that it still leads, and gives up when
 * it cannot. Made anew for each term, so nothing of an earlier term can leak into it.
 *
 * <p>What ends it is reported by {@link #lost}; the core then makes the node a follower.
 *
 * @see <a href="https://raft.github.io/raft.pdf">Raft, sections 5.3 and 5.4</a>
 */
public final class Leadership {
  private static final int CHECK_QUORUM_TIMEOUTS = 2;

  /** The largest distance from the end of the log at which a learner may become a voter. */
  private static final int NEARLY_ALL_ENTRIES = 1_000;

  private final RaftCoreState state;
  private final LogReplicator replication;
  private final Readers readers;
  private final Rounds rounds = new Rounds();
  private final Handover handover;
  private final Reconfiguration reconfiguration;
  private final long electedNanos;
  private long firstTimeMillis;
  private final long firstIndex;
  private long heartbeatDueNanos;
  private long patientUntilNanos;
  /** The time of the last read; a group that is read keeps its lease. */
  private long readNanos;
  /** The time of the last proposal. */
  private long appendedNanos;
  /** The time since which this leader has waited for signs of life. */
  private long awakeSinceNanos;
  /** The first round that told the members that the whole log is committed; 0 if none has. */
  private long settledRound;
  private boolean lost;

  /**
   * Begins to lead.
   *
   * @param founded who counts from now on, if that is to be said
   */
  Leadership(RaftCoreState state, SnapshotId latestSnapshot, Optional<Electorate> founded) {
    this.state = state;
    this.electedNanos = state.nowNanos;
    this.awakeSinceNanos = state.nowNanos;
    this.readNanos = state.nowNanos - silenceNanos();
    this.firstTimeMillis = state.log.lastTimeMillis();
    this.firstIndex = state.log.lastIndex() + 1;
    this.replication = new LogReplicator(state, rounds, latestSnapshot);
    this.readers = new Readers(state);
    this.handover = new Handover(state, replication);
    this.reconfiguration = new Reconfiguration(state, this, replication);
    this.patientUntilNanos = state.nowNanos + CHECK_QUORUM_TIMEOUTS * silenceNanos();
    this.heartbeatDueNanos = state.nowNanos + state.options.heartbeatNanos();
    rounds.begin(state.nowNanos);
    append(
        founded
            .map(members -> List.of(Proposal.noop(), Proposal.configuration(members)))
            .orElseGet(() -> List.of(Proposal.noop())));
  }

  /** Returns whether this node must lead no more. */
  boolean lost() {
    return lost;
  }

  LogReplicator replication() {
    return replication;
  }

  void tick() {
    if (state.nowNanos - heartbeatDueNanos >= 0 && !diskIsStuck()) {
      beat();
    }
    handover.tick();
    reconfiguration.admit();
    boolean quorumHeard =
        agreedAge(LogReplicator::contactAge) > -CHECK_QUORUM_TIMEOUTS * silenceNanos();
    boolean patient = state.nowNanos - patientUntilNanos < 0;
    if (!quorumHeard && !patient || diskHangs()) {
      lost = true;
    }
  }

  /** The answers of {@code node}, or the messages to it, wait behind a long message. */
  void delayed(NodeId node) {
    long unreachableNanos = Math.min(awakeNanos(), -agreedAge(LogReplicator::contactAge));
    if (state.log.isVoter(node) && unreachableNanos / Input.Delayed.MAX_TIMEOUTS < silenceNanos()) {
      patientUntilNanos = state.nowNanos + CHECK_QUORUM_TIMEOUTS * silenceNanos();
    }
  }

  /** This node itself stood still: gives answers that are queueing time to be taken up. */
  void slept() {
    patientUntilNanos = state.nowNanos + silenceNanos();
  }

  /**
   * Returns whether the group has no work: the log is durable and committed on all members that
   * answer, which are enough to commit more, and nothing was proposed or read for a while.
   */
  boolean mayRest() {
    long last = state.log.lastIndex();
    return settledRound != 0
        && termCommitted()
        && state.out.storedIndex() == last
        && state.nowNanos - appendedNanos >= state.options.heartbeatNanos()
        // A member that has just returned may have missed the first heartbeat.
        && awakeNanos() >= state.options.heartbeatNanos()
        && state.nowNanos - readNanos >= silenceNanos()
        && !(handover.underWay() || handover.nominated())
        && !state.log.configuration().isJoint()
        && readers.isEmpty()
        && replication.mayRest(settledRound, awakeNanos())
        && agreedAge(LogReplicator::contactAge) >= -silenceNanos();
  }

  /** Records the directories of members that have caught up, which must precede a rest. */
  void admit() {
    reconfiguration.admit();
  }

  /** Lets the group rest, and returns the members that rest too. */
  SortedSet<NodeId> rest(long life) {
    SortedSet<NodeId> resting = new TreeSet<>();
    for (Progress peer : replication.restingPeers(awakeNanos())) {
      state.out.sendNow(peer.peer, new Rest(state.term, state.log.lastIndex(), life));
      resting.add(peer.peer);
    }
    return resting;
  }

  private long awakeNanos() {
    return state.nowNanos - awakeSinceNanos;
  }

  /**
   * Begins a round after a rest, and gives the members time to answer it.
   *
   * @param working whether this step sends messages of that round anyway
   */
  void awoke(boolean working) {
    awakeSinceNanos = state.nowNanos;
    patientUntilNanos = state.nowNanos + CHECK_QUORUM_TIMEOUTS * silenceNanos();
    if (working) {
      beginRound();
    } else {
      beat();
    }
  }

  void propose(List<Proposal> batch) {
    long bytes = state.applying.backlogBytes();
    for (Proposal proposal : batch) {
      bytes += proposal.payload().length;
    }
    if (handover.underWay()) {
      refuse(Refusal.TRANSFERRING);
    } else if (state.uncommittedBytes() + bytes > state.options.maxUncommittedBytes()) {
      refuse(Refusal.OVERLOADED);
    } else {
      state.out.add(new Accepted(state.log.lastIndex() + 1, state.term));
      if (readers.isEmpty() && replication.isAnswered()) {
        // The entries replace the next heartbeat. Their answers wait for the disks, so this happens
        // only while the disks keep up.
        beginRound();
      }
      append(batch);
    }
  }

  /** Puts {@code batch} into the log and sends it before this node's own disk has it. */
  void append(List<Proposal> batch) {
    appendedNanos = state.nowNanos;
    settledRound = 0;
    replication.append(batch, timeMillis());
  }

  void read(NodeId from, long id, boolean lease) {
    readNanos = state.nowNanos;
    if (lease && leaseHolds()) {
      state.out.add(new ReadReady(id, state.commitIndex));
    } else {
      readers.add(from, id);
    }
  }

  void change(long expectedIndex, Electorate target) {
    reconfiguration.request(expectedIndex, target);
  }

  void transfer(Optional<NodeId> target) {
    handover.request(target);
  }

  void appendReply(MemberIncarnation from, AppendReply reply) {
    Progress peer = replication.heard(from);
    if (peer != null) {
      heard(peer, reply.round());
      peer.leaseCutNanos = leaseCutNanos(reply);
      replication.answered(peer, reply);
      handover.progressed(peer);
      advance();
    }
  }

  /** A rejection names no election time-out, so it grants no lease. */
  private long leaseCutNanos(AppendReply reply) {
    if (!reply.success()) {
      return state.options.leaseNanos();
    }
    long promisedNanos = reply.hint() * 1_000_000;
    return promisedNanos == 0
        ? 0
        : Math.max(0, state.options.leaseNanos() - CoreOptions.leaseNanos(promisedNanos));
  }

  void chunkReply(MemberIncarnation from, ChunkReply reply) {
    Progress peer = replication.heard(from);
    if (peer != null) {
      heard(peer, 0);
      replication.chunkAnswered(peer, reply);
      advance();
    }
  }

  /** Counts what this node's own disk has, and whatever else may have become enough. */
  void advance() {
    long agreed = state.log.configuration().agreed(replication::matchIndex);
    if (agreed > state.commitIndex && state.log.termAt(agreed) == state.term) {
      state.commitTo(agreed);
      reconfiguration.committed();
    }
  }

  /** Ends a step: answers readers, and begins a round for those who came meanwhile. */
  void flush() {
    if (readers.isEmpty()) {
      return;
    }
    long confirmed = confirmedRound();
    readers.confirmed(confirmed);
    if (termCommitted() && readers.needRound(rounds, confirmed)) {
      beat();
      readers.confirmed(confirmedRound());
    }
  }

  /** Fails all who wait; this node leads no more. */
  void close() {
    readers.failAll();
    handover.close();
    reconfiguration.close();
  }

  /** Leaves office because this node stops. */
  void leave() {
    beat();
    handover.leave();
    lost = true;
  }

  /** Leaves office after the change that removed this node is committed. */
  void resign() {
    beat();
    handover.nominateBest();
    lost = true;
  }

  long largestLag() {
    long lag = 0;
    for (Progress peer : replication.peers()) {
      lag = Math.max(lag, state.commitIndex - peer.matchIndex);
    }
    return lag;
  }

  /** Returns whether the member {@code node} can vote now, see {@link MemberView#ready}. */
  boolean isReady(NodeId node) {
    Progress peer = replication.peer(node);
    if (peer == null) {
      return node.equals(state.self);
    }
    boolean caughtUp =
        peer.mode == Progress.Mode.REPLICATE
            && peer.matchIndex + NEARLY_ALL_ENTRIES >= state.commitIndex;
    // A voter with a new directory is never admitted during a change, so none must depend on it.
    boolean counts = peer.birth != 0 && state.log.configuration().votes(new MemberIncarnation(node, peer.birth));
    return LogReplicator.contactAge(peer, state.nowNanos) < CHECK_QUORUM_TIMEOUTS * silenceNanos()
        && (state.log.isVoter(node) ? counts : caughtUp);
  }

  boolean termCommitted() {
    return state.commitIndex >= firstIndex;
  }

  private void heard(Progress peer, long round) {
    peer.contacted = true;
    peer.absent = false;
    peer.lastContactNanos = state.nowNanos;
    rounds.answered(peer, round);
  }

  /** Begins a round and tells everybody. */
  private void beat() {
    beginRound();
    if (settledRound == 0 && state.commitIndex == state.log.lastIndex()) {
      settledRound = rounds.current();
    }
    replication.beat();
  }

  long heartbeatDueNanos() {
    return heartbeatDueNanos;
  }

  private void beginRound() {
    rounds.begin(state.nowNanos);
    // Heartbeats begin rounds too. If the members are far away, such a round is always under way.
    if (termCommitted()) {
      readers.roundBegan(rounds.current());
    }
    heartbeatDueNanos = state.nowNanos + state.options.heartbeatNanos();
  }

  private long confirmedRound() {
    return state
        .log
        .configuration()
        .agreed(
            (node, birth) -> {
              Progress peer = replication.counted(node, birth);
              return peer != null
                  ? peer.ackedRound
                  : state.member.counts(node, birth) ? rounds.current() : 0;
            });
  }

  private boolean leaseHolds() {
    return lease() != null;
  }

  /** The lease as it is now, or null if there is none. */
  Lease lease() {
    if (!termCommitted() || handover.nominated()) {
      return null;
    }
    long leftNanos = agreedAge(LogReplicator::promiseAge) + state.options.leaseNanos();
    return leftNanos > 0 ? new Lease(state.nowNanos + leftNanos, state.commitIndex) : null;
  }

  /**
   * When the latest round began that a majority has answered; empty if there is none yet, or if
   * another was told to campaign: then nobody may rely on this leader any more.
   */
  OptionalLong confirmedNanos() {
    long age = agreedAge(LogReplicator::leaseAge);
    return handover.nominated() || age == -LogReplicator.FOREVER
        ? OptionalLong.empty()
        : OptionalLong.of(state.nowNanos + age);
  }

  /** The least negative age that a majority has; ages are negative so that newer is more. */
  private long agreedAge(AgeOf ageOf) {
    return state
        .log
        .configuration()
        .agreed(
            (node, birth) -> {
              Progress peer = replication.counted(node, birth);
              return peer != null
                  ? -ageOf.nanos(peer, state.nowNanos)
                  : state.member.counts(node, birth) ? 0 : -Long.MAX_VALUE;
            });
  }

  private interface AgeOf {
    long nanos(Progress peer, long nowNanos);
  }

  private long silenceNanos() {
    return state.options.electionTimeoutNanos();
  }

  /** Signs of life vouch for the disk too: none while it does not answer. */
  private boolean diskIsStuck() {
    return state.out.waitingNanos(state.nowNanos) > 2 * state.options.electionTimeoutNanos();
  }

  private boolean diskHangs() {
    return state.out.waitingNanos(state.nowNanos) > 4 * state.options.electionTimeoutNanos();
  }

  /** Log time: it passes while somebody leads, and never goes back, whatever clocks do. */
  long timeMillis() {
    return firstTimeMillis + (state.nowNanos - electedNanos) / 1_000_000;
  }

  private void refuse(Refusal reason) {
    state.out.add(new Refused(reason, Optional.of(state.self)));
  }

  void skipTo(long millis) {
    firstTimeMillis += Math.max(0, millis - timeMillis());
  }
}
