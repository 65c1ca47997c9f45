package io.quorate.consensus.raft.core;

import io.quorate.consensus.raft.core.Effect.Load;
import io.quorate.consensus.raft.core.Effect.SendChunk;
import io.quorate.consensus.raft.core.Message.Append;
import io.quorate.consensus.raft.core.Message.AppendReply;
import io.quorate.consensus.raft.core.Message.ChunkReply;
import io.quorate.core.NodeId;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.function.ToIntFunction;

/**
 * Replicates the leader's log to every peer. Entries are pipelined up to a limit in bytes. The gap
 * that a lost message leaves is detected by the next message, at the latest by the next heartbeat.
 */
public final class LogReplicator {
  private static final int CHUNK_TIMEOUT_HEARTBEATS = 6;
  private static final int OLD_CHUNK_REPEATS = 3;
  private static final int SPARING_TIMEOUTS = 10;
  static final long FOREVER = Long.MAX_VALUE;

  private final RaftCoreState state;
  private final Rounds rounds;

  /** In the order of their ids. A group has few, so a search is faster than a map. */
  private Progress[] peers = {};

  private SnapshotId latestSnapshot;
  private long configurationIndex = -1;

  LogReplicator(RaftCoreState state, Rounds rounds, SnapshotId latestSnapshot) {
    this.state = state;
    this.rounds = rounds;
    this.latestSnapshot = latestSnapshot;
    reconfigured();
  }

  /** The progress of {@code node}, or null if it is not a peer. */
  Progress peer(NodeId node) {
    for (Progress peer : peers) {
      if (peer.peer.equals(node)) {
        return peer;
      }
    }
    return null;
  }

  /** The progress of {@code from}, which has sent a message; null if it is not a peer. */
  Progress heard(MemberIncarnation from) {
    Progress peer = peer(from.id());
    if (peer != null && peer.birth != from.birth()) {
      peer.born(from.birth());
      peer.bornIndex = state.log.lastIndex();
    }
    return peer;
  }

  /**
   * As {@link #peer}, but also null if the peer's directory id does not match {@code birth}; see
   * {@link Electorate.Reached}.
   */
  Progress counted(NodeId node, long birth) {
    Progress peer = peer(node);
    return peer != null && Electorate.counts(birth, peer.birth) ? peer : null;
  }

  long round() {
    return rounds.current();
  }

  Iterable<Progress> peers() {
    return List.of(peers);
  }

  /**
   * The index up to which {@code node} has stored the log durably, in the directory {@code birth}.
   */
  long matchIndex(NodeId node, long birth) {
    if (state.member.counts(node, birth)) {
      return state.out.storedIndex();
    }
    Progress peer = counted(node, birth);
    return peer == null ? 0 : peer.matchIndex;
  }

  /**
   * Returns whether all peers have the whole log and know that it is committed, except for voters
   * that are unreachable.
   *
   * @param round the first round that announced this commit index
   * @param awakeNanos the time that this leader has waited for answers to its heartbeats
   */
  boolean mayRest(long round, long awakeNanos) {
    for (Progress peer : peers) {
      boolean complete =
          peer.mode == Progress.Mode.REPLICATE
              && peer.matchIndex == state.log.lastIndex()
              && peer.ackedRound >= round
              && !isUnreachable(peer);
      if (!complete && !isAbsent(peer, awakeNanos)) {
        return false;
      }
    }
    return true;
  }

  /** Returns whether all peers have the whole log and have answered the latest round. */
  boolean isAnswered() {
    for (Progress peer : peers) {
      if (peer.matchIndex != state.log.lastIndex() || peer.ackedRound != rounds.current()) {
        return false;
      }
    }
    return true;
  }

  /** Makes the unreachable voters absent, and returns the other peers. */
  List<Progress> restingPeers(long awakeNanos) {
    List<Progress> resting = new ArrayList<>();
    for (Progress peer : peers) {
      peer.absent = isAbsent(peer, awakeNanos);
      if (!peer.absent) {
        resting.add(peer);
      }
    }
    return resting;
  }

  private boolean isAbsent(Progress peer, long awakeNanos) {
    // The return of a learner with an older release would not be noticed, since it does not
    // campaign.
    return state.log.isVoter(peer.peer)
        && isUnreachable(peer)
        && (peer.absent || awakeNanos >= state.options.electionTimeoutNanos());
  }

  private boolean isUnreachable(Progress peer) {
    return contactAge(peer, state.nowNanos) > state.options.electionTimeoutNanos();
  }

  /** Nanoseconds since {@code peer} was last heard. */
  static long contactAge(Progress peer, long nowNanos) {
    return peer.contacted ? nowNanos - peer.lastContactNanos : FOREVER;
  }

  /** Nanoseconds since the beginning of the latest round that {@code peer} has answered. */
  static long leaseAge(Progress peer, long nowNanos) {
    return peer.leased ? nowNanos - peer.leaseFromNanos : FOREVER;
  }

  /** As {@link #leaseAge}, but older if the peer has a shorter election time-out. */
  static long promiseAge(Progress peer, long nowNanos) {
    return peer.leased ? leaseAge(peer, nowNanos) + peer.leaseCutNanos : FOREVER;
  }

  void snapshotTaken(SnapshotId id) {
    latestSnapshot = id;
  }

  /** Counts a request for a piece of the snapshot as an answer to the last chunk. */
  void snapshotPulled(NodeId node) {
    Progress peer = peer(node);
    if (peer != null && peer.mode == Progress.Mode.SNAPSHOT) {
      peer.chunkRepeats = 0;
      peer.chunkSentNanos = state.nowNanos;
    }
  }

  /**
   * Limits compaction, to keep the entries that a peer will need after the snapshot that it is
   * receiving.
   */
  long compactible(long index) {
    long spared = index;
    for (Progress peer : peers) {
      long timeout = SPARING_TIMEOUTS * state.options.electionTimeoutNanos();
      if (peer.mode == Progress.Mode.SNAPSHOT && contactAge(peer, state.nowNanos) < timeout) {
        spared = Math.min(spared, peer.snapshot.index());
      }
    }
    return spared;
  }

  /** Applies the current configuration: adds new members as peers, and removes former members. */
  private void reconfigured() {
    if (configurationIndex == state.log.configurationIndex()) {
      return;
    }
    configurationIndex = state.log.configurationIndex();
    peers =
        state.log.configuration().membersBesides(state.self).stream()
            .map(id -> peer(id) != null ? peer(id) : new Progress(id, state.log.lastIndex() + 1))
            .toArray(Progress[]::new);
  }

  /**
   * Appends {@code batch} to the log and sends it. The entries of each message get an array of
   * their own, which becomes the message to the peers that are in step.
   */
  void append(List<Proposal> batch, long timeMillis) {
    for (List<Proposal> part : split(batch, p -> RaftEntry.MAX_HEADER_BYTES + p.payload().length)) {
      Append empty = message(state.log.lastIndex(), List.of());
      int headBytes = MessageCodec.headBytes(empty, part.size());
      state.append(RaftEntry.encode(part, state.term, timeMillis, headBytes));
      reconfigured();
      for (Progress peer : peers) {
        replicate(peer);
      }
    }
  }

  /** Divides {@code items} into the parts for one message each. */
  private <T> List<List<T>> split(List<T> items, ToIntFunction<T> size) {
    List<List<T>> parts = new ArrayList<>(1);
    int first = 0;
    long bytes = 0;
    for (int i = 0; i < items.size(); i++) {
      int next = size.applyAsInt(items.get(i));
      if (i > first && bytes + next > state.options.maxAppendBytes()) {
        parts.add(items.subList(first, i));
        first = i;
        bytes = 0;
      }
      bytes += next;
    }
    parts.add(items.subList(first, items.size()));
    return parts;
  }

  /** Sends a heartbeat to every peer, which also triggers the resending of lost entries. */
  void beat() {
    for (Progress peer : peers) {
      if (peer.mode == Progress.Mode.SNAPSHOT) {
        sendAppend(peer, 0, List.of());
        repeatChunk(peer);
      } else if (peer.nextIndex <= state.log.baseIndex()) {
        replicate(peer);
      } else {
        sendAppend(peer, peer.nextIndex - 1, List.of());
        peer.probing = peer.mode == Progress.Mode.PROBE;
      }
    }
  }

  /** Sends the commit index to the peers that are in step, unless they have been sent it. */
  void announce() {
    for (Progress peer : peers) {
      if (peer.mode == Progress.Mode.REPLICATE
          && peer.sentCommitIndex < state.commitIndex
          && peer.nextIndex > state.log.lastIndex()) {
        sendAppend(peer, peer.nextIndex - 1, List.of());
      }
    }
  }

  void answered(Progress peer, AppendReply reply) {
    if (reply.success()) {
      peer.matchedRound = Math.max(peer.matchedRound, reply.round());
      succeeded(peer, reply.index());
    } else if (hasLostEntries(peer, reply)) {
      peer.matchIndex = 0;
      peer.probe(Math.min(reply.index(), reply.hint()));
    } else if (isNews(peer, reply)) {
      peer.probe(Math.min(reply.index(), reply.hint()));
    } else {
      return;
    }
    replicate(peer);
  }

  void chunkAnswered(Progress peer, ChunkReply reply) {
    if (reply.installed()) {
      if (reply.id().index() <= state.log.lastIndex()) {
        peer.matched(reply.id().index());
        replicate(peer);
      }
    } else if (peer.mode == Progress.Mode.SNAPSHOT && reply.id().equals(peer.snapshot)) {
      peer.chunkRepeats = 0;
      sendChunk(peer, reply.nextOffset());
    }
  }

  private void succeeded(Progress peer, long index) {
    if (index > state.log.lastIndex()) {
      throw new IllegalStateException(
          peer.peer + " acknowledges " + index + ", the log ends at " + state.log.lastIndex());
    }
    // The answer to a heartbeat during a snapshot transfer gives no index from which replication
    // could continue.
    if (peer.mode == Progress.Mode.SNAPSHOT && index < state.log.baseIndex()) {
      return;
    }
    peer.matched(index);
  }

  /**
   * Returns whether a peer lacks entries that it has acknowledged in an earlier round: its disk was
   * restored from an image. It would otherwise reject the same message for ever.
   */
  private static boolean hasLostEntries(Progress peer, AppendReply reply) {
    return peer.mode != Progress.Mode.SNAPSHOT
        && reply.index() <= peer.matchIndex
        && reply.round() > peer.matchedRound;
  }

  /**
   * Returns whether a rejection refers to the leader's current view of the peer, rather than to an
   * outdated one.
   */
  private static boolean isNews(Progress peer, AppendReply reply) {
    return switch (peer.mode) {
      case PROBE -> reply.index() == peer.nextIndex - 1;
      case REPLICATE -> reply.index() > peer.matchIndex && reply.index() < peer.nextIndex;
      case SNAPSHOT -> false;
    };
  }

  private void replicate(Progress peer) {
    if (peer.mode == Progress.Mode.SNAPSHOT) {
      return;
    }
    if (peer.nextIndex <= state.log.baseIndex()) {
      offerSnapshot(peer);
      return;
    }
    if (peer.mode == Progress.Mode.PROBE) {
      if (!peer.probing) {
        peer.probing = true;
        sendNext(peer);
      }
      return;
    }
    while (peer.nextIndex <= state.log.lastIndex()
        && peer.hasRoom(state.options.maxInFlightBytes())) {
      if (peer.nextIndex < loadedEnd(peer)) {
        load(peer);
        return;
      }
      peer.paced = false;
      List<RaftEntry> entries = sendNext(peer);
      peer.sent(peer.nextIndex + entries.size() - 1, RaftEntry.bytes(entries));
    }
  }

  /** The index before which the driver reads the entries for {@code peer}. */
  private long loadedEnd(Progress peer) {
    long durableEnd = Math.min(state.commitIndex, state.out.storedIndex()) + 1;
    return Math.max(state.log.heapIndex(), peer.paced ? durableEnd : 0);
  }

  private void load(Progress peer) {
    if (!peer.loading) {
      peer.loading = true;
      long maxBytes = state.options.loadBytes();
      long to = loadedEnd(peer);
      state.out.add(new Load(peer.nextIndex, to, maxBytes, Optional.of(peer.peer), state.term));
    }
  }

  /**
   * Sends the entries that were read for {@code node}, if it still needs them. Otherwise its next
   * answer continues the replication.
   */
  void loaded(NodeId node, Load load, List<RaftEntry> entries) {
    long from = load.from();
    Progress peer = peer(node);
    if (peer == null) {
      return;
    }
    peer.loading = false;
    boolean needed = peer.mode == Progress.Mode.REPLICATE && peer.nextIndex == from;
    if (!needed || from <= state.log.baseIndex() || entries.isEmpty()) {
      return;
    }
    peer.paced =
        load.maxBytes() < state.options.maxAppendBytes()
            && (!peer.paced || from + entries.size() < load.to());
    for (List<RaftEntry> part : split(entries, entry -> entry.length)) {
      sendAppend(peer, peer.nextIndex - 1, part);
      peer.sent(peer.nextIndex + part.size() - 1, RaftEntry.bytes(part));
    }
    replicate(peer);
  }

  /** The first entry that has not been sent to all peers that answer. */
  long neededIndex() {
    long needed = Long.MAX_VALUE;
    for (Progress peer : peers) {
      if (peer.mode != Progress.Mode.SNAPSHOT && !isUnreachable(peer)) {
        needed = Math.min(needed, peer.nextIndex);
      }
    }
    return needed;
  }

  /** Sends as many of the entries that the peer lacks as one message may hold. */
  private List<RaftEntry> sendNext(Progress peer) {
    long prevIndex = peer.nextIndex - 1;
    // Peers that are in step are sent the same message, which is encoded once.
    if (state.out.lastSent() instanceof Append latest
        && latest.prevIndex() == prevIndex
        && latest.commitIndex() == state.commitIndex
        && latest.round() == rounds.current()
        && prevIndex + latest.entries().size() == state.log.lastIndex()) {
      peer.sentCommitIndex = state.commitIndex;
      state.out.sendNow(peer.peer, latest);
      return latest.entries();
    }
    // A probe may be rejected, so no file is read for it.
    long to = peer.nextIndex < state.log.heapIndex() ? peer.nextIndex : state.log.lastIndex() + 1;
    List<RaftEntry> entries = state.log.entries(peer.nextIndex, to, state.options.maxAppendBytes());
    sendAppend(peer, prevIndex, entries);
    return entries;
  }

  private void sendAppend(Progress peer, long prevIndex, List<RaftEntry> entries) {
    peer.sentCommitIndex = state.commitIndex;
    state.out.sendNow(peer.peer, message(prevIndex, entries));
  }

  private Append message(long prevIndex, List<RaftEntry> entries) {
    long prevTerm = prevIndex == 0 ? 0 : state.log.termAt(prevIndex);
    return new Append(
        state.term, prevIndex, prevTerm, state.commitIndex, rounds.current(), entries);
  }

  private void offerSnapshot(Progress peer) {
    if (latestSnapshot == null) {
      throw new IllegalStateException("log starts after a snapshot that does not exist");
    }
    peer.beginSnapshot(latestSnapshot, state.nowNanos);
    sendChunk(peer, 0);
  }

  private void repeatChunk(Progress peer) {
    long timeout = CHUNK_TIMEOUT_HEARTBEATS * state.options.heartbeatNanos();
    if (state.nowNanos - peer.chunkSentNanos < timeout) {
      return;
    }
    // The file of an older snapshot may be gone by now, but one lost chunk is no sign of that.
    if (!peer.snapshot.equals(latestSnapshot) && peer.chunkRepeats++ >= OLD_CHUNK_REPEATS) {
      offerSnapshot(peer);
    } else {
      sendChunk(peer, Math.max(0, peer.chunkOffset));
    }
  }

  private void sendChunk(Progress peer, long offset) {
    peer.chunkOffset = offset;
    peer.chunkSentNanos = state.nowNanos;
    state.out.add(new SendChunk(peer.peer, state.term, peer.snapshot, offset));
  }
}
