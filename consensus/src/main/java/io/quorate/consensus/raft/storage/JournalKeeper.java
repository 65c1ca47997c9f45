package io.quorate.consensus.raft.storage;

import io.quorate.consensus.memory.LongRows;
import io.quorate.consensus.raft.core.Effect;
import io.quorate.consensus.raft.core.RaftCore;
import io.quorate.consensus.raft.core.Replay;
import io.quorate.consensus.raft.core.SnapshotMark;
import io.quorate.core.RefusedException;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.function.BooleanSupplier;

/**
 * Keeps the journal of a group: writes persists in their order, holds them back while there is no
 * room, and drops units that a snapshot has made useless.
 */
public final class JournalKeeper {
  public static final String FULL = "the disk is full";
  public static final String BEHIND = "the disk cannot keep up with the writes";

  private static final int NUMBER = 0;
  private static final int LAST_INDEX = 1;

  private final BooleanSupplier reserved;
  private Journal journal;

  /** The number of each unit, and the highest index that it still contributes to the log. */
  private final LongRows units = new LongRows(2);

  private final Deque<Effect.Persist> waiting = new ArrayDeque<>();

  /** Unit number minus persist number: the same for all persists of this life. */
  private long offset;

  private long durablePersist;

  /** Where the log ends, as written. */
  private long lastIndex;

  /** {@code reserved} returns whether the free space of the disk is needed to free more. */
  public JournalKeeper(BooleanSupplier reserved) {
    this.reserved = reserved;
  }

  public void open(Journal newJournal) {
    journal = newJournal;
  }

  public CompletableFuture<List<byte[]>> recover() {
    return journal.recover();
  }

  /** Takes up where the last life ended. */
  public void begin(Replay replay, SnapshotMark mark, RaftCore.Recovered recovered) {
    long last = mark.index() + recovered.entries().size();
    offset = journal.lastUnit();
    if (offset > 0) {
      // One stands for all that was recovered: they go together, once a snapshot covers the last.
      units.add(offset, last);
      lastIndex = last;
    }
    if (replay.mustReset()) {
      Effect.Persist reset =
          new Effect.Persist(
              0,
              replay.term(),
              Optional.ofNullable(replay.vote()),
              Optional.of(mark),
              0,
              List.of());
      offset = journal.append(reset);
      units.add(offset, 0);
    }
  }

  public void append(Effect.Persist persist) {
    retry();
    if (!waiting.isEmpty() || !tryAppend(persist)) {
      waiting.addLast(persist);
    }
  }

  /** Writes what had to wait for room. */
  public void retry() {
    while (!waiting.isEmpty() && tryAppend(waiting.peekFirst())) {
      waiting.pollFirst();
    }
  }

  private boolean tryAppend(Effect.Persist persist) {
    try {
      journal.append(persist);
    } catch (RefusedException e) {
      // No room now. Messages that depend on it wait; a leader that waits too long steps down.
      return false;
    }
    note(persist);
    return true;
  }

  /** Returns whether only what frees room should be written. */
  public boolean isFull() {
    return journal.isFull() || reserved.getAsBoolean();
  }

  /** Returns whether nothing more can be written now. */
  public boolean isBehind() {
    return !waiting.isEmpty();
  }

  /** The problem with the disk; empty if there is none. */
  public String trouble() {
    if (isFull()) {
      return FULL;
    }
    return isBehind() ? BEHIND : "";
  }

  public long durablePersist() {
    return durablePersist;
  }

  /** Unit {@code unit} is durable; returns the persist that it was. */
  public long durable(long unit) {
    durablePersist = Math.max(durablePersist, unit - offset);
    return durablePersist;
  }

  /** The log up to {@code index} is of no use any more. */
  public void drop(long index) {
    long before = 0;
    while (units.size() > 1 && units.get(0, LAST_INDEX) <= index) {
      before = units.get(0, NUMBER) + 1;
      units.removeFirst(1);
    }
    if (before > 0) {
      journal.dropBefore(before);
    }
  }

  private void note(Effect.Persist persist) {
    long last = 0;
    if (persist.reset().isPresent()) {
      limitUnits(0);
    }
    if (persist.fromIndex() > 0) {
      if (lastIndex >= persist.fromIndex()) {
        limitUnits(persist.fromIndex() - 1);
      }
      last = persist.fromIndex() + persist.entries().size() - 1;
      lastIndex = last;
    }
    units.add(persist.number() + offset, last);
  }

  /** Records that no earlier unit contributes entries behind {@code index}. */
  private void limitUnits(long index) {
    for (int row = 0; row < units.size(); row++) {
      units.set(row, LAST_INDEX, Math.min(units.get(row, LAST_INDEX), index));
    }
  }
}
