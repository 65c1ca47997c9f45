package io.quorate.consensus.raft.storage;

import io.quorate.consensus.raft.core.Effect;
import io.quorate.consensus.raft.core.MedianEstimator;
import io.quorate.consensus.raft.core.Units;
import io.quorate.core.Clock;
import io.quorate.core.storage.StorageException;
import io.quorate.core.wal.LogicalLog;
import java.nio.ByteBuffer;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Units as entries of one logical log of the node's write-ahead log. */
public final class WalJournal implements Journal {
  private static final Logger logger = LoggerFactory.getLogger(WalJournal.class);

  /** The heap that the write-ahead log needs to find one record. */
  private static final int POSITION_BYTES = 16;

  /** Appends of all groups of a node in their order, so that one sync is told to all it covers. */
  public static final class Syncs {
    private record Waiting(long position, WalJournal journal, long unit, int bytes) {}

    private final Deque<Waiting> waiting = new ArrayDeque<>();
    private final MedianEstimator syncTime = new MedianEstimator();
    private final Clock clock;

    /** The start of the running sync: the first append to an idle log, or the end of the last. */
    private long beganNanos;

    public Syncs(Clock clock) {
      this.clock = clock;
    }

    /** The usual time of one sync; 0 before the first. */
    public long usualNanos() {
      return syncTime.nanos();
    }

    private void add(Waiting append) {
      if (waiting.isEmpty()) {
        beganNanos = clock.monotonicNanos();
      }
      waiting.addLast(append);
    }

    /** Everything up to {@code position} is durable. */
    public void durable(long position) {
      if (!waiting.isEmpty() && waiting.peekFirst().position <= position) {
        long nowNanos = clock.monotonicNanos();
        syncTime.add(nowNanos - beganNanos);
        beganNanos = nowNanos;
      }
      while (!waiting.isEmpty() && waiting.peekFirst().position <= position) {
        Waiting next = waiting.pollFirst();
        next.journal.unsyncedBytes -= next.bytes;
        Waiting after = waiting.peekFirst();
        boolean more = after != null && after.journal == next.journal && after.position <= position;
        if (!more) {
          next.journal.listener.durable(next.unit);
        }
      }
    }
  }

  private final LogicalLog log;
  private final Syncs syncs;
  private final Durable listener;

  /** The size of the units that are not durable yet. */
  private long unsyncedBytes;

  /** The position at which the latest drop is durable; negative if the log has refused it. */
  private long dropPosition;

  public WalJournal(LogicalLog log, Syncs syncs, Durable listener) {
    this.log = log;
    this.syncs = syncs;
    this.listener = listener;
  }

  @Override
  public long firstUnit() {
    return log.firstIndex();
  }

  @Override
  public CompletableFuture<List<byte[]>> read(long unit, long maxBytes) {
    return log.read(unit, maxBytes);
  }

  @Override
  public long memoryBytes() {
    return (log.nextIndex() - log.firstIndex()) * POSITION_BYTES;
  }

  @Override
  public long append(Effect.Persist unit) {
    return append(Units.pieces(unit), 0);
  }

  /** Appends a record that stands for a unit of {@code unitBytes}. */
  long append(byte[] record, int unitBytes) {
    return append(new ByteBuffer[] {ByteBuffer.wrap(record)}, unitBytes);
  }

  private long append(ByteBuffer[] pieces, int otherBytes) {
    long number = log.nextIndex();
    // Data that the core wants stored was admitted before, or is needed to elect a leader.
    long position = log.appendReserved(pieces);
    int bytes = otherBytes;
    for (ByteBuffer piece : pieces) {
      bytes += piece.remaining();
    }
    unsyncedBytes += bytes;
    syncs.add(new Syncs.Waiting(position, this, number, bytes));
    return number;
  }

  long unsyncedBytes() {
    return unsyncedBytes;
  }

  /** As {@link Syncs#usualNanos}. */
  long usualSyncNanos() {
    return syncs.usualNanos();
  }

  Durable listener() {
    return listener;
  }

  /** Runs {@code task} once the latest drop is durable; never if the log stops before. */
  void afterDrop(Runnable task) {
    if (dropPosition >= 0) {
      log.durable(dropPosition)
          .whenComplete((_, failure) -> {
            if (failure == null) {
              task.run();
            } else {
              // The log reports its failure to all its groups.
              logger.debug("drop not durable, the batch files stay", failure);
            }
          });
    }
  }

  @Override
  public boolean isFull() {
    return log.isFull();
  }

  @Override
  public long lastUnit() {
    return log.nextIndex() - 1;
  }

  @Override
  public void dropBefore(long unit) {
    try {
      dropPosition = log.dropPrefix(unit);
    } catch (StorageException e) {
      // The log has just stopped, and is about to report that to all its groups.
      dropPosition = -1;
      logger.debug("obsolete units stay in the stopped log before={}", unit, e);
    }
  }
}
