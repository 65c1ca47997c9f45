package io.quorate.consensus.raft.core;

import io.quorate.consensus.raft.Role;
import io.quorate.consensus.raft.core.Effect.Apply;
import io.quorate.consensus.raft.core.Effect.Reconfigured;
import io.quorate.core.NodeId;
import java.util.List;

/** State shared by the parts of one core. Only the core's own step writes it. */
public final class NodeState {
  /** The end of the message about a leader whose log contradicts committed entries. */
  static final String OTHER_LOG =
      "; the two nodes may have data of different groups with this name: call Raft.delete on the"
          + " nodes whose data is not needed";

  final NodeId self;
  /** This node, in its present birth. */
  final Member member;
  final CoreOptions options;
  final LogView log;
  final Outbox out;
  /** The first term of a log that this node founds, see {@link LogIds}. */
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
  private long uncommittedBytes;
  private long reportedConfiguration = -1;

  NodeState(
      Member member, CoreOptions options, LogView log, long term, NodeId vote, long firstTerm) {
    this.firstTerm = firstTerm;
    this.self = member.id();
    this.member = member;
    this.options = options;
    this.log = log;
    this.term = term;
    this.vote = vote;
    this.out = new Outbox(log.lastIndex());
    this.commitIndex = log.baseIndex();
    this.uncommittedBytes = log.bytes();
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
    long first = commitIndex + 1;
    commitIndex = index;
    long bytes = 0;
    for (long i = first; i <= index; i++) {
      bytes += log.length(i);
    }
    uncommittedBytes -= bytes;
    out.add(new Apply(first, log.range(first, index + 1), bytes));
  }

  /** Appends to the log and has it made durable. */
  void append(List<Entry> entries) {
    out.appended(log.lastIndex() + 1, entries);
    for (Entry entry : entries) {
      log.append(entry);
      uncommittedBytes += entry.length;
    }
  }

  /** Cuts the log from {@code index} on, which must not be committed. */
  void truncateFrom(long index) {
    requireNoDataOfSingleNode();
    if (index <= commitIndex) {
      throw new IllegalStateException(
          "a leader contradicts the committed entry " + index + ", committed to " + commitIndex
              + OTHER_LOG);
    }
    for (long i = index; i <= log.lastIndex(); i++) {
      uncommittedBytes -= log.length(i);
    }
    log.truncateFrom(index);
    out.truncatedFrom(index);
  }

  /**
   * Takes over the state of a snapshot; keeps what follows it in the log if that is of one piece.
   */
  void install(SnapshotMark mark) {
    if (log.termAt(mark.index()) == mark.term()) {
      out.covered(mark.index());
      for (long i = commitIndex + 1; i <= mark.index(); i++) {
        uncommittedBytes -= log.length(i);
      }
      log.compactTo(mark.index());
    } else {
      requireNoDataOfSingleNode();
      log.reset(mark);
      out.reset(mark);
      uncommittedBytes = 0;
    }
    commitIndex = mark.index();
  }

  /**
   * Refuses a log that lacks the commands of this node while it is the only voter: such commands are
   * committed, also after a restart. New nodes that were started with a list of several members form
   * a group of their own, and its leader would delete them.
   */
  private void requireNoDataOfSingleNode() {
    if (log.configuration().isOnly(self) && hasCommands()) {
      throw new IllegalStateException(
          "this node was the only member, and other nodes have formed a new group without its data;"
              + " delete the new group, open it without members on new nodes, and call addMember");
    }
  }

  private boolean hasCommands() {
    for (long i = log.baseIndex() + 1; i <= log.lastIndex(); i++) {
      if (log.entry(i).kind == Entry.COMMAND) {
        return true;
      }
    }
    return log.baseIndex() > 0;
  }

  /** Encoded bytes of the entries that are not known to be committed. */
  long uncommittedBytes() {
    return uncommittedBytes;
  }

  /** Tells of a configuration that has come into force, or come back; whether one has. */
  boolean reportConfiguration() {
    boolean changed = log.configurationIndex() != reportedConfiguration;
    if (changed) {
      reportedConfiguration = log.configurationIndex();
      out.add(new Reconfigured(reportedConfiguration, log.configuration()));
    }
    return changed;
  }
}
