package io.quorate.consensus.raft.core;

import io.quorate.consensus.raft.Role;
import io.quorate.consensus.raft.core.Effect.Reconfigured;
import io.quorate.core.NodeId;
import java.util.List;

/** State shared by the parts of one core. Only the core's own step writes it. */
public final class RaftCoreState {
  /** The end of the message about a leader whose log contradicts committed entries. */
  static final String OTHER_LOG =
      "; the two nodes may have data of different groups with this name: call Raft.delete on the"
          + " nodes whose data is not needed";

  final NodeId self;

  /** This node, with its current directory id. */
  final MemberIncarnation member;

  final CoreOptions options;
  final LogView log;
  final Outbox out;
  final ApplyWindow applying;

  /** The first term of a log that this node bootstraps, see {@link LogIds}. */
  final long firstTerm;

  long nowNanos;
  long term;

  /** The candidate that this node votes for in {@link #term}, or null. */
  NodeId vote;

  Role role = Role.FOLLOWER;

  /** True if this node could do a leader's work. */
  boolean able = true;

  /** The leader of {@link #term}, or null while it is not known. */
  NodeId leader;

  long commitIndex;

  /** The entries up to this index are those that the node found on its disk. */
  long loadedIndex;

  private long uncommittedBytes;
  private long reportedConfiguration = -1;

  RaftCoreState(
      MemberIncarnation member,
      CoreOptions options,
      LogView log,
      long term,
      NodeId vote,
      long firstTerm) {
    this.firstTerm = firstTerm;
    this.self = member.id();
    this.member = member;
    this.options = options;
    this.log = log;
    this.term = term;
    this.vote = vote;
    this.out = new Outbox(log.lastIndex());
    this.commitIndex = log.baseIndex();
    this.loadedIndex = log.lastIndex();
    this.uncommittedBytes = log.heapBytes();
    this.applying = new ApplyWindow(options, log, out);
  }

  /** Everything up to {@code index} is committed. */
  void commitTo(long index) {
    if (index < commitIndex || index > log.lastIndex()) {
      throw new IllegalStateException(
          "commit index " + index + ", was " + commitIndex + ", log ends at " + log.lastIndex());
    }
    if (index == commitIndex) {
      return;
    }
    long bytes = log.heapBytes(commitIndex + 1, index + 1);
    uncommittedBytes -= bytes;
    if (role == Role.LEADER) {
      applying.committedAsLeader(bytes);
    }
    commitIndex = index;
    applying.advance(commitIndex);
  }

  /**
   * Removes committed, durable entries from the heap. One window of entries stays for the state
   * machine and for peers that need them: a reader of the files would otherwise never catch up.
   *
   * @param peersIndex the first entry that a peer will soon need
   */
  void evict(long peersIndex) {
    long end = Math.min(commitIndex, out.storedIndex()) + 1;
    log.evictBefore(Math.min(end, Math.min(applying.nextIndex(), peersIndex)));
    while (log.heapIndex() < end
        && log.heapBytes() - uncommittedBytes > options.maxInFlightBytes()) {
      log.evictBefore(log.heapIndex() + 1);
    }
  }

  /** Appends to the log, and requests a persist. */
  void append(List<RaftEntry> entries) {
    out.appended(log.lastIndex() + 1, entries);
    for (RaftEntry entry : entries) {
      log.append(entry);
      uncommittedBytes += entry.length;
    }
  }

  /** Cuts the log from {@code index} on, which must not be committed. */
  void truncateFrom(long index) {
    requireNoDataOfSingleNode();
    if (index <= commitIndex) {
      throw new IllegalStateException(
          "a leader contradicts the committed entry "
              + index
              + ", committed to "
              + commitIndex
              + OTHER_LOG);
    }
    uncommittedBytes -= log.heapBytes(index, log.lastIndex() + 1);
    log.truncateFrom(index);
    loadedIndex = Math.min(loadedIndex, index - 1);
    out.truncatedFrom(index);
  }

  /** Installs a snapshot. Keeps the entries after the snapshot if the log matches it. */
  void install(SnapshotMark mark) {
    if (log.termAt(mark.index()) == mark.term()) {
      out.covered(mark.index());
      uncommittedBytes -= log.heapBytes(commitIndex + 1, mark.index() + 1);
      log.compactTo(mark.index());
    } else {
      requireNoDataOfSingleNode();
      log.reset(mark);
      loadedIndex = Math.min(loadedIndex, commitIndex);
      out.reset(mark);
      uncommittedBytes = 0;
    }
    commitIndex = mark.index();
    applying.installed(commitIndex);
  }

  /**
   * Refuses a log that lacks the commands of this node while it is the only voter: such commands
   * are committed, also after a restart. New nodes that were started with a list of several members
   * form a group of their own, and its leader would delete them.
   */
  private void requireNoDataOfSingleNode() {
    if (log.configuration().isOnly(self) && log.hasCommands()) {
      throw new IllegalStateException(
          "this node was the only member, and other nodes have formed a new group without its data;"
              + " delete the new group, open it without members on new nodes, and call addMember");
    }
  }

  /** Encoded bytes of the entries in the heap that are not known to be committed. */
  long uncommittedBytes() {
    return uncommittedBytes;
  }

  /**
   * Reports a configuration that has taken effect or was restored by a truncation; returns whether
   * there was one.
   */
  boolean reportConfiguration() {
    boolean changed = log.configurationIndex() != reportedConfiguration;
    if (changed) {
      reportedConfiguration = log.configurationIndex();
      out.add(new Reconfigured(reportedConfiguration, log.configuration()));
    }
    return changed;
  }
}
