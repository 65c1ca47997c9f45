package io.quorate.consensus.raft.storage;

import io.quorate.consensus.raft.core.Effect;
import io.quorate.consensus.raft.core.JournalReplay;
import io.quorate.consensus.raft.core.RaftEntry;
import io.quorate.consensus.raft.core.Units;
import io.quorate.core.RefusedException;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Deque;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.function.BooleanSupplier;

/**
 * Performs the journal I/O of a group: writes persists in order, holds them back while there is no
 * room, reads entries back, and drops the units that a snapshot has made obsolete.
 */
public final class JournalDriver {
  public static final String FULL = "the disk is full";
  public static final String BEHIND = "the disk cannot keep up with the writes";

  private static final long REPLAY_BYTES = 1 << 20;

  private final BooleanSupplier reserved;
  private Journal journal;
  private JournalUnitIndex units;
  private final Deque<Effect.Persist> waiting = new ArrayDeque<>();

  /** Unit number minus persist number: the same for all persists of this run. */
  private long offset;

  private long durablePersist;

  /** True if the journal had no room for the first waiting persist. */
  private boolean refused;

  /** The index of the latest drop, which is repeated after the persists that were waiting then. */
  private long obsoleteIndex;

  private int appendsUntilDrop;

  /** {@code reserved} returns whether the free space of the disk is needed to free more. */
  public JournalDriver(BooleanSupplier reserved) {
    this.reserved = reserved;
  }

  public void open(Journal newJournal) {
    journal = newJournal;
    units = new JournalUnitIndex(journal.firstUnit());
  }

  /** Passes all units to {@code replay}, a few at a time. Called once, before any append. */
  public CompletableFuture<Void> recover(JournalReplay replay) {
    if (units.nextUnit() > journal.lastUnit()) {
      return CompletableFuture.completedFuture(null);
    }
    return journal
        .read(units.nextUnit(), REPLAY_BYTES)
        .thenCompose(records -> {
          for (byte[] record : records) {
            Effect.Persist unit = Units.decode(record);
            replay.take(unit);
            units.add(unit);
          }
          return recover(replay);
        });
  }

  /** Continues after the last unit of the previous run. */
  public void begin(JournalReplay finished) {
    journal.recovered();
    finished.reset().ifPresent(this::write);
    offset = journal.lastUnit();
  }

  /** Reads the entries for {@code load}, except for those that are dropped meanwhile. */
  public CompletableFuture<List<RaftEntry>> read(Effect.Load load) {
    long first = units.unitOf(load.from());
    return journal.read(first, load.maxBytes()).thenApply(records -> select(load, first, records));
  }

  private List<RaftEntry> select(Effect.Load load, long firstUnit, List<byte[]> records) {
    List<RaftEntry> entries = new ArrayList<>();
    for (int i = 0; i < records.size(); i++) {
      long next = load.from() + entries.size();
      long end = Math.min(load.to(), units.lastIndex(firstUnit + i) + 1);
      if (next < end) {
        Effect.Persist unit = Units.decode(records.get(i));
        long from = unit.fromIndex();
        if (from == 0 || from > next) {
          break;
        }
        entries.addAll(unit.entries().subList((int) (next - from), (int) (end - from)));
      }
    }
    return entries;
  }

  /** The last index that can be dropped, so that about {@code bytes} stay up to {@code index}. */
  public long indexBehind(long index, long bytes) {
    return units.indexBehind(index, bytes);
  }

  /** The heap that the journal takes, which a snapshot frees. */
  public long memoryBytes() {
    return units.memoryBytes() + journal.memoryBytes();
  }

  public void append(Effect.Persist persist) {
    journal.prepare(persist);
    waiting.addLast(persist);
    retry();
  }

  /** Writes the persists that were waiting for room, or for their preparation. */
  public void retry() {
    refused = false;
    while (!waiting.isEmpty() && journal.isReady(waiting.peekFirst())) {
      if (!tryAppend(waiting.peekFirst())) {
        refused = true;
        return;
      }
      waiting.pollFirst();
      if (appendsUntilDrop > 0 && --appendsUntilDrop == 0) {
        dropAppended();
      }
    }
  }

  private boolean tryAppend(Effect.Persist persist) {
    try {
      write(persist);
    } catch (RefusedException e) {
      // No room now. Messages that depend on it wait; a leader that waits too long steps down.
      return false;
    }
    return true;
  }

  private void write(Effect.Persist persist) {
    journal.append(persist);
    units.add(persist);
  }

  /** Returns whether only data that frees space should be written. */
  public boolean isFull() {
    return journal.isFull() || reserved.getAsBoolean();
  }

  /** Returns whether nothing more can be written now. */
  public boolean isBehind() {
    return refused || (journal != null && journal.isBehind());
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

  /** Records that {@code unit} is durable, and returns its persist number. */
  public long durable(long unit) {
    durablePersist = Math.max(durablePersist, unit - offset);
    return durablePersist;
  }

  /** Drops the log up to {@code index}, which is no longer needed. */
  public void drop(long index) {
    obsoleteIndex = index;
    appendsUntilDrop = waiting.size();
    dropAppended();
  }

  private void dropAppended() {
    long index = obsoleteIndex;
    for (Effect.Persist next : waiting) {
      // A replay needs the unit whose entries a waiting one replaces.
      index = next.fromIndex() > 0 ? Math.min(index, next.fromIndex() - 1) : index;
    }
    if (units.drop(index)) {
      journal.dropBefore(units.firstUnit());
    }
  }
}
