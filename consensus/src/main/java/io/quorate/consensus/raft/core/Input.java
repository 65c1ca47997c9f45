package io.quorate.consensus.raft.core;

import io.quorate.core.NodeId;
import java.util.List;
import java.util.Optional;

/**
 * An event for a {@link RaftCore}. Each input carries the monotonic time at which it was taken up;
 * that reading must be later than the events the input stands for.
 */
public sealed interface Input {
  long nowNanos();

  /** Time has passed. */
  record Tick(long nowNanos) implements Input {}

  /** A leader is to send its commit index to the peers that have not been sent it. */
  record Announce(long nowNanos) implements Input {}

  /**
   * A long message delays the exchange with {@code peer}, whose node is alive. This postpones
   * elections, and extends no lease.
   */
  record Delayed(NodeId peer, long nowNanos) implements Input {
    /** The longest excused silence, in election timeouts: a live node may have a stuck group. */
    public static final int MAX_TIMEOUTS = 16;
  }

  /** A message has arrived. */
  record Receive(MemberIncarnation from, Message message, long nowNanos) implements Input {}

  /**
   * There is no work: a leader may let the group rest, if all members have everything.
   *
   * @param life in which of its lives this node is, for followers to recognise a restart by
   */
  record Rest(long life, long nowNanos) implements Input {}

  /**
   * A group that rests has to look after itself again.
   *
   * @param unreachable whether a node that it relied on has become unreachable
   */
  record Wake(boolean unreachable, long nowNanos) implements Input {}

  /** Commands for the log: all are accepted, or all are refused. */
  record Propose(List<Proposal> batch, long nowNanos) implements Input {}

  /** {@link Effect.Persist} number {@code persist} and all before it are durable. */
  record Stored(long persist, long nowNanos) implements Input {}

  /** The answer to {@code load}; it has no entries if a snapshot replaces them. */
  record Loaded(Effect.Load load, List<RaftEntry> entries, long nowNanos) implements Input {}

  /** The answer to the {@link Effect.AwaitApplied} with these {@code bytes}. */
  record Applied(long bytes, long nowNanos) implements Input {}

  /** Requests a linearizable read; {@code lease} if a clock may stand in for a quorum. */
  record Read(long id, boolean lease, long nowNanos) implements Input {}

  /**
   * Changes who takes part.
   *
   * @param expectedIndex where the configuration to replace came into force, or -1 for any
   */
  record Change(long expectedIndex, Electorate target, long nowNanos) implements Input {}

  /**
   * This node can do a leader's work from now on, or cannot: then it does not campaign.
   *
   * @param able whether it can
   */
  record Able(boolean able, long nowNanos) implements Input {}

  /** Hands leadership to {@code target}, or to the voter that is furthest along. */
  record Transfer(Optional<NodeId> target, long nowNanos) implements Input {}

  /** This node is about to stop: if it leads, another is to campaign at once. */
  record Leave(long nowNanos) implements Input {}

  /** A snapshot of this node's own state is durable; entries up to {@code compactTo} may go. */
  record SnapshotTaken(SnapshotId id, long compactTo, long nowNanos) implements Input {}

  /** {@link Effect.StoreChunk} is done, or undone: the transfer goes on at {@code nextOffset}. */
  record ChunkStored(SnapshotId id, long nextOffset, long nowNanos) implements Input {}

  /** {@code peer} downloads the snapshot that it was offered, so no chunk needs to be repeated. */
  record SnapshotPulled(NodeId peer, long nowNanos) implements Input {}

  /** A snapshot has been received in full, checked, and made durable. */
  record SnapshotReceived(SnapshotId id, SnapshotMark mark, long nowNanos) implements Input {}

  /**
   * Replaces the configuration without asking anybody, after a majority is lost for good. May lose
   * acknowledged entries; never to be used while the lost majority may come back.
   */
  record ForceConfiguration(Electorate target, long wallMillis, long nowNanos) implements Input {}

  /** Gives a node without log and members its initial members, as a restart with them would. */
  record Found(Electorate members, long nowNanos) implements Input {}

  /** Moves the log time of a leader forward to at least {@code timeMillis}, for a restore. */
  record SkipTime(long timeMillis, long nowNanos) implements Input {}
}
