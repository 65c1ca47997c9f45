package io.quorate.consensus.raft.node;

import io.quorate.consensus.raft.apply.LocalGroupConfig;
import io.quorate.consensus.raft.core.Proposal;
import io.quorate.consensus.raft.core.RaftEntry;
import io.quorate.consensus.raft.storage.JournalDriver;
import io.quorate.core.NodeId;
import io.quorate.core.codec.ByteReader;
import java.util.function.Supplier;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Decides which commands a leader accepts while its disk or its memory is full: those that do not
 * increase the size of the state, such as deletions and the renewal of locks. Owned by the group's
 * loop.
 */
final class CommandAdmission<C, R> {
  private static final Logger log = LoggerFactory.getLogger(CommandAdmission.class);

  private final LocalGroupConfig<C, R> group;
  private final NodeId self;
  private final JournalDriver journal;
  private final GroupMemory memory;

  /** The reason why other members cannot store more data; empty if they can. */
  private final Supplier<String> others;

  CommandAdmission(GroupState<C, R> state, Supplier<String> others) {
    this.others = others;
    this.group = state.group();
    this.self = state.self();
    this.journal = state.journal();
    this.memory = state.node().memory();
  }

  /** The reason why there is no room for more data; empty if there is room. */
  String shortage() {
    String shortage =
        journal.isFull() ? JournalDriver.FULL + FullDiskTracker.REMEDY : memory.shortage();
    if (shortage.isEmpty()) {
      shortage = others.get();
    }
    return shortage.isEmpty() ? "" : self + ": " + shortage;
  }

  /** Returns whether {@code proposal} is accepted during a {@link #shortage}. */
  boolean frees(Proposal proposal) {
    if (proposal.kind() != RaftEntry.COMMAND) {
      // A client needs a session before it can delete data.
      return proposal.kind() == RaftEntry.SESSION;
    }
    try {
      return group.isShrinkable()
          && group.frees(group.commands().read(new ByteReader(proposal.payload())));
    } catch (RuntimeException e) {
      log.warn("command refused, cannot tell whether it frees space group={}", group.name(), e);
      return false;
    }
  }
}
