package io.quorate.consensus.raft.client;

import java.util.ArrayDeque;
import java.util.Deque;

/**
 * Limits the bytes of the commands that one node has under way to a group. Without a limit, an
 * overload would put every command into a queue that is longer than its time-out.
 *
 * <p>The limit doubles with each round while commands are applied about as quickly as ever. It
 * shrinks once they take an eighth of the time-out longer. Owned by the group's loop.
 */
public final class CommandWindow {
  private static final long MIN_BYTES = 64 << 10;
  private static final long FIRST_BYTES = 256 << 10;
  private static final int PARTS_OF_TIMEOUT = 8;

  /** The commands that were sent together. */
  public static final class Batch {
    private final int bytes;
    private final long sentNanos;

    /** True if it was alone in the smallest window, so that its time is that of the path. */
    private final boolean alone;

    /** The time until its last command ended; negative after a failure, 0 while under way. */
    private volatile long tookNanos;

    private Batch(int bytes, long sentNanos, boolean alone) {
      this.alone = alone;
      this.bytes = bytes;
      this.sentNanos = sentNanos;
    }

    /** Any thread; the first call counts. */
    public void ended(boolean applied, long nowNanos) {
      if (tookNanos == 0) {
        tookNanos = (applied ? 1 : -1) * Math.max(1, nowNanos - sentNanos);
      }
    }
  }

  private final long timeoutNanos;
  private final long queueNanos;
  private final Deque<Batch> flying = new ArrayDeque<>();
  private long flyingBytes;
  private long limitBytes = FIRST_BYTES;

  /** The time of a batch that waits for no other. */
  private long baseNanos;

  private long recentNanos;

  /** Batches from before this time cause no further decrease. */
  private long decreasedNanos;

  public CommandWindow(long timeoutNanos, long nowNanos) {
    this.timeoutNanos = timeoutNanos;
    this.queueNanos = timeoutNanos / PARTS_OF_TIMEOUT;
    restart(nowNanos);
  }

  /** Forgets the batches under way and their path. */
  void restart(long nowNanos) {
    flying.clear();
    flyingBytes = 0;
    baseNanos = timeoutNanos / 2;
    recentNanos = 0;
    decreasedNanos = nowNanos;
  }

  public Batch sent(int bytes, long nowNanos) {
    Batch batch = new Batch(bytes, nowNanos, flying.isEmpty() && limitBytes == MIN_BYTES);
    flying.add(batch);
    flyingBytes += bytes;
    return batch;
  }

  /** The bytes that may be sent now; the last command may exceed them. */
  public long roomBytes(long nowNanos) {
    boolean isFull = 2 * flyingBytes >= limitBytes;
    while (!flying.isEmpty() && flying.element().tookNanos != 0) {
      Batch batch = flying.remove();
      if (batch.tookNanos > 0) {
        recentNanos = batch.tookNanos;
        baseNanos = batch.alone ? recentNanos : Math.min(baseNanos, recentNanos);
        limitBytes += isFull && recentNanos < baseNanos + queueNanos / 2 ? batch.bytes : 0;
        shrinkIfLate(batch, recentNanos, nowNanos);
      } else if (batch.bytes >= MIN_BYTES) {
        // Large commands get more time with each attempt, since a second copy adds to the queue.
        recentNanos = Math.max(recentNanos, -batch.tookNanos);
      }
      flyingBytes -= batch.bytes;
    }
    if (!flying.isEmpty()) {
      shrinkIfLate(flying.element(), nowNanos - flying.element().sentNanos, nowNanos);
    }
    return limitBytes - flyingBytes;
  }

  private void shrinkIfLate(Batch batch, long nanos, long nowNanos) {
    if (nanos > baseNanos + queueNanos && batch.sentNanos - decreasedNanos >= 0) {
      limitBytes = Math.max(MIN_BYTES, Math.min(limitBytes, flyingBytes * 2 / 3));
      decreasedNanos = nowNanos;
    }
  }

  /** The time that a command which is sent now may well take. */
  public long expectedNanos() {
    return Math.min(timeoutNanos / 2, 2 * recentNanos);
  }
}
