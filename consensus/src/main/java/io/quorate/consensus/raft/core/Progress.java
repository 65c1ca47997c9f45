package io.quorate.consensus.raft.core;

import io.quorate.consensus.memory.LongRowQueue;
import io.quorate.core.NodeId;

/** The state of one peer, as its leader knows it. */
public final class Progress {
  enum Mode {
    /** Where the logs part is not known: one message at a time. */
    PROBE,
    /** The logs agree up to {@link #matchIndex}: entries are sent ahead of their answers. */
    REPLICATE,
    /** The peer needs what a snapshot has replaced. */
    SNAPSHOT
  }

  private static final int LAST_INDEX = 0;
  private static final int BYTES = 1;

  final NodeId peer;
  /** In which birth it spoke last; 0 if it has not spoken in this term. */
  long birth;

  /** The leader's last index when the peer first spoke in {@link #birth}. */
  long bornIndex;

  Mode mode = Mode.PROBE;
  long matchIndex;
  long nextIndex;

  /** The latest round of a message that the peer has accepted. */
  long matchedRound;

  /** The commit index in the last message to the peer. */
  long sentCommitIndex;

  boolean probing;

  /** True while entries for this peer are read from the log's files. */
  boolean loading;

  /** True while the driver shortens these reads. Committed entries in the heap then wait too. */
  boolean paced;

  boolean contacted;
  /** True if the group rests, or rested last, without this voter, which has been unreachable since. */
  boolean absent;
  long lastContactNanos;
  long ackedRound;
  boolean leased;
  long leaseFromNanos;

  /** The time by which the peer's lease is shorter than the leader's own options allow; >= 0. */
  long leaseCutNanos;

  SnapshotId snapshot;
  long chunkOffset;
  long chunkSentNanos;

  /** Requests without an answer since a newer snapshot has replaced {@link #snapshot}. */
  int chunkRepeats;

  /** The messages with entries that have no answer yet. */
  private final LongRowQueue sent = new LongRowQueue(2);

  private long inFlightBytes;

  Progress(NodeId peer, long nextIndex) {
    this.peer = peer;
    this.nextIndex = nextIndex;
  }

  /** It speaks in another birth than before: what it had, it has no more. */
  void born(long newBirth) {
    if (birth != 0) {
      matchIndex = 0;
      ackedRound = 0;
      contacted = false;
      leased = false;
      probe(nextIndex);
    }
    birth = newBirth;
  }

  boolean hasRoom(long maxBytes) {
    return inFlightBytes < maxBytes;
  }

  void sent(long lastIndex, long bytes) {
    sent.add(lastIndex, bytes);
    inFlightBytes += bytes;
    nextIndex = lastIndex + 1;
  }

  /** The peer has all up to {@code index}, durably. */
  void matched(long index) {
    matchIndex = Math.max(matchIndex, index);
    while (!sent.isEmpty() && sent.get(0, LAST_INDEX) <= matchIndex) {
      inFlightBytes -= sent.get(0, BYTES);
      sent.removeFirst(1);
    }
    if (mode != Mode.REPLICATE) {
      mode = Mode.REPLICATE;
      snapshot = null;
      nextIndex = matchIndex + 1;
    } else {
      nextIndex = Math.max(nextIndex, matchIndex + 1);
    }
  }

  /** Forgets what was sent ahead and asks from {@code index} on. */
  void probe(long index) {
    mode = Mode.PROBE;
    snapshot = null;
    probing = false;
    nextIndex = Math.max(matchIndex + 1, index);
    sent.truncate(0);
    inFlightBytes = 0;
  }

  void beginSnapshot(SnapshotId id, long nowNanos) {
    probe(nextIndex);
    mode = Mode.SNAPSHOT;
    snapshot = id;
    chunkOffset = -1;
    chunkRepeats = 0;
    chunkSentNanos = nowNanos;
  }
}
