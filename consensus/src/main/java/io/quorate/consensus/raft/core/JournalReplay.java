package io.quorate.consensus.raft.core;

import io.quorate.core.NodeId;
import java.util.List;
import java.util.Optional;

/**
 * Rebuilds a node's persistent state from the units of its journal, in the order in which they were
 * written. No unit is silently skipped: an inconsistency throws {@link IllegalStateException}. The
 * entries stay in the files, so a log may be larger than the heap.
 */
public final class JournalReplay {
  private final SnapshotMark mark;

  /** The entries after the snapshot; empty unless {@link #joins}. */
  private final LogView log;

  private long term;
  private NodeId vote;

  /** The units hold {@code [firstIndex, nextIndex)}; both are 0 until a unit changes the log. */
  private long firstIndex;

  private long nextIndex;

  /** True if the entries continue the snapshot. */
  private boolean joins;

  private RaftEntry firstCommand;

  /** Begins with the mark of the newest snapshot, or of the beginning. */
  public JournalReplay(SnapshotMark mark) {
    this.mark = mark;
    this.log = new LogView(mark);
  }

  /** Takes the next unit. */
  public void take(Effect.Persist unit) {
    if (unit.term() < term) {
      throw new IllegalStateException("term " + unit.term() + " behind term " + term);
    }
    term = unit.term();
    vote = unit.vote().orElse(null);
    unit.reset().ifPresent(reset -> beginAt(reset.index() + 1));
    long fromIndex = unit.fromIndex();
    if (fromIndex == 0) {
      return;
    }
    if (firstIndex == 0) {
      beginAt(fromIndex);
    }
    if (fromIndex < firstIndex || fromIndex > nextIndex) {
      throw new IllegalStateException(
          "entries at " + fromIndex + " in a log of [" + firstIndex + ", " + nextIndex + ")");
    }
    if (joins && fromIndex <= mark.index()) {
      beginAt(firstIndex);
    } else if (joins && fromIndex < nextIndex) {
      log.truncateFrom(fromIndex);
    }
    nextIndex = fromIndex;
    unit.entries().forEach(this::add);
    log.evictBefore(log.lastIndex() + 1);
  }

  private void beginAt(long index) {
    firstIndex = index;
    nextIndex = index;
    joins = index == mark.index() + 1;
    log.reset(mark);
  }

  private void add(RaftEntry entry) {
    if (joins) {
      log.append(entry);
      if (firstCommand == null && entry.kind == RaftEntry.COMMAND) {
        firstCommand = entry;
      }
    } else {
      joins = nextIndex == mark.index() && entry.term == mark.term();
    }
    nextIndex++;
  }

  /** The first command that was written after the snapshot. */
  public Optional<RaftEntry> firstCommand() {
    return Optional.ofNullable(firstCommand);
  }

  /**
   * Returns the recovered state, after the last unit.
   *
   * @param snapshot the file of the newest snapshot, or null if there is none
   */
  public RaftCore.Recovered finish(SnapshotId snapshot) {
    if (mark.index() + 1 < firstIndex) {
      throw new IllegalStateException(
          "the log begins at "
              + firstIndex
              + ", the snapshot ends at "
              + mark.index()
              + "; restore the missing snapshot file or, if other members have the data, start"
              + " this node with an empty directory");
    }
    if (firstIndex == 0) {
      // After a repair a snapshot may be all that is left.
      term = Math.max(term, mark.term());
    }
    return new RaftCore.Recovered(term, vote, log, snapshot);
  }

  /** After {@link #finish}: the unit to write first if the log does not continue the snapshot. */
  public Optional<Effect.Persist> reset() {
    if (joins || mark.index() == 0) {
      return Optional.empty();
    }
    return Optional.of(
        new Effect.Persist(0, term, Optional.ofNullable(vote), Optional.of(mark), 0, List.of()));
  }
}
