package io.quorate.core.flow;

import io.quorate.core.Environment;
import io.quorate.core.MemoryBudget;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Set;
import java.util.function.BooleanSupplier;
import java.util.function.LongSupplier;

/**
 * Limits the bytes that all groups and stores of a node have in flight, in one direction of its
 * link. Surplus work waits at its sender, where it delays no heartbeat and can still be refused.
 * Thread-safe.
 *
 * <p>Each sender has a {@link Share} for one destination. A share has a limit of its own, which
 * protects a narrow path, and all shares together have the limit of the node. Shares that wait for
 * the node's limit take turns. A destination that stops answering blocks only its own share.
 *
 * <pre>{@code
 * while (!queue.isEmpty() && share.roomBytes(queue.peek().length) > 0) {
 *   LinkBudget.Batch batch = share.sent(queue.remove().length);
 *   // later: batch.ended(answered)
 * }
 * share.waits(!queue.isEmpty());
 * }</pre>
 */
public final class LinkBudget {
  /** The bytes that each share may have in flight without waiting for other shares. */
  private static final int FREE_BYTES = 2 << 10;

  /** Below the transport's high-water mark, at which it refuses the messages of all components. */
  private static final long MAX_QUEUE_BYTES = 3 << 20;

  private static final int PART_OF_MEMORY = 32;
  private static final long REVIEW_NANOS = 20_000_000;

  /** A latency that jumps by this much comes from a pause, since a queue grows gradually. */
  private static final long PAUSE_NANOS = 400_000_000;

  /** Answers also arrive together behind a burst in the other direction, but sooner. */
  private static final long MIN_RESEND_NANOS = 150_000_000;

  /** The latency that is assumed before the first answer. */
  private static final long FIRST_NANOS = 400_000_000;

  /** A delay that lasts this long although the limits have shrunk belongs to the path. */
  private static final long REBASE_NANOS = 2_000_000_000;

  /**
   * The interval at which a full link is drained, so that all shares see their true latency. Nodes
   * drain together if their wall clocks agree; otherwise they may keep a longer queue.
   */
  private static final long DRAIN_MILLIS = 8_000;

  /** While other shares wait, a turn is limited to the node's limit divided by this number. */
  private static final int TURNS = 8;

  private final LongSupplier clock;
  private final LongSupplier wallMillis;
  private final long maxQueueBytes;
  private final boolean isPaced;
  private final AdaptiveByteLimit total = new AdaptiveByteLimit(Long.MAX_VALUE);

  /** The shares that have bytes in flight and are not stalled. */
  private final Set<Share> active = new LinkedHashSet<>();

  /** The shares that wait for the node's limit alone, in the order of their turns. */
  private final Set<Share> line = new LinkedHashSet<>();

  /** The bytes in flight of all {@link #active} shares. */
  private long totalBytes;

  private long reviewedNanos;

  /** The latest time at which a share has asked for room or got an answer. */
  private long askedNanos;

  /** The interval of wall time in which the last answer arrived. */
  private long interval;

  /** The delay of the last answer beyond its share's base latency, and that base latency. */
  private long lastDelayNanos;

  private long lastBaseNanos;
  private long answeredNanos;

  /** A lower limit for one round trip, while the link is drained. */
  private long drainBytes = Long.MAX_VALUE;

  private long drainEndNanos;

  /**
   * True if a share has accepted a longer path since the last drain, while others had bytes in
   * flight.
   */
  private boolean hasRebased;

  private final SendPacer pacer = new SendPacer();

  private record Directions(LinkBudget sending, LinkBudget receiving) {}

  /**
   * Creates a budget that is independent of the node's, and allows bursts; {@code clock} gives
   * monotonic nanoseconds.
   */
  public LinkBudget(LongSupplier clock) {
    this(clock, () -> clock.getAsLong() / 1_000_000, MAX_QUEUE_BYTES, false);
  }

  private LinkBudget(
      LongSupplier clock, LongSupplier wallMillis, long maxQueueBytes, boolean isPaced) {
    this.isPaced = isPaced;
    this.clock = clock;
    this.maxQueueBytes = maxQueueBytes;
    this.reviewedNanos = clock.getAsLong();
    this.wallMillis = wallMillis;
  }

  /** The node's budget for commands and writes. */
  public static LinkBudget sending(Environment environment) {
    return of(environment).sending;
  }

  /** The node's budget for the expected answers to its reads. */
  public static LinkBudget receiving(Environment environment) {
    return of(environment).receiving;
  }

  private static Directions of(Environment environment) {
    LongSupplier clock = environment.clock()::monotonicNanos;
    LongSupplier wall = environment.clock()::wallMillis;
    long bytes =
        Math.min(MAX_QUEUE_BYTES, MemoryBudget.of(environment).limitBytes() / PART_OF_MEMORY);
    return environment.shared(
        Directions.class,
        () ->
            new Directions(
                new LinkBudget(clock, wall, bytes, true),
                new LinkBudget(clock, wall, bytes, true)));
  }

  /**
   * Creates a share. An idle share needs no closing.
   *
   * @param wake schedules a call of {@link Share#waits} after the sender has used its room. It runs
   *     on any thread under the budget's lock, and returns false if the sender has ended
   */
  public Share share(BooleanSupplier wake) {
    return new Share(wake);
  }

  /** The size for a batch that cannot be divided later; unlimited unless the link is busy. */
  public synchronized long turnBytes() {
    if (line.size() > 1) {
      return total.bytes() / TURNS;
    }
    return isBusy() ? total.bytes() : Long.MAX_VALUE;
  }

  /** Returns whether the last answer is recent, and has waited in a queue. */
  public synchronized boolean isBusy() {
    return lastDelayNanos > AdaptiveByteLimit.QUEUE_NANOS / 4
        && clock.getAsLong() - answeredNanos < FIRST_NANOS;
  }

  private long freeBytes() {
    long freeBytes = Math.min(drainBytes, total.bytes()) - totalBytes;
    return isPaced
        ? Math.min(freeBytes, pacer.roomBytes(total, totalBytes, askedNanos))
        : freeBytes;
  }

  private void wakeNext() {
    while (!line.isEmpty() && freeBytes() > 0) {
      Share first = line.iterator().next();
      if (first.wake.getAsBoolean()) {
        return;
      }
      line.remove(first);
    }
  }

  private void noteDelay(long baseNanos, long delayNanos, long flyingBytes) {
    answeredNanos = clock.getAsLong();
    lastBaseNanos = baseNanos;
    lastDelayNanos = delayNanos;
    long before = interval;
    interval = wallMillis.getAsLong() / DRAIN_MILLIS;
    if (interval == before + 1 && hasRebased) {
      // Shares that mistake each other's queue for path latency would raise their limits forever.
      hasRebased = false;
      drainBytes = 2 * AdaptiveByteLimit.MIN_BYTES;
      drainEndNanos = answeredNanos + 2 * baseNanos + delayNanos;
    } else if (interval == before + 1 && delayNanos > AdaptiveByteLimit.queueNanos(baseNanos) / 2) {
      // On a long path, half of the bytes would be much more than the queue.
      double part =
          Math.max(0.5, 1 - 1.5 * AdaptiveByteLimit.QUEUE_NANOS / (baseNanos + delayNanos));
      drainBytes = Math.max(AdaptiveByteLimit.MIN_BYTES, (long) (part * flyingBytes));
      drainEndNanos = answeredNanos + baseNanos + delayNanos;
    } else if (answeredNanos - drainEndNanos > 0) {
      drainBytes = Long.MAX_VALUE;
    }
  }

  /** Stops counting the bytes of destinations that do not answer, since they have left the link. */
  private void review(long nowNanos) {
    askedNanos = nowNanos;
    if (nowNanos - reviewedNanos < REVIEW_NANOS) {
      return;
    }
    reviewedNanos = nowNanos;
    for (Share share : List.copyOf(active)) {
      if (nowNanos - share.progressNanos > share.timeoutNanos()) {
        share.count(0, true);
        share.queueUp();
      }
    }
    wakeNext();
  }

  /** The part of the budget that one sender uses for one destination. */
  public final class Share {
    private final BooleanSupplier wake;
    private final AdaptiveByteLimit limit = new AdaptiveByteLimit(maxQueueBytes);
    private final RetransmissionDetector losses =
        new RetransmissionDetector(MIN_RESEND_NANOS, clock.getAsLong());
    private long flyingBytes;

    /** Batches of earlier generations no longer count. */
    private int generation;

    /** The latency of a batch that waits for no other. */
    private long baseNanos = Long.MAX_VALUE;

    /** The latency of the last batch; 0 before the first answer. */
    private long recentNanos;

    /** The time of the last answer, or of the first batch after an idle period. */
    private long progressNanos;

    /** True from an overdue answer until the next answer, or until nothing is in flight. */
    private boolean stalled;

    private boolean waiting;

    /** The shortest latency since {@link #lateSinceNanos}; 0 unless the last answer was late. */
    private long leastLateNanos;

    private long lateSinceNanos;
    private long lateLimitBytes;

    /** The end of the last sudden delay; {@link #excusing} while batches from before it arrive. */
    private long pausedNanos;

    private boolean excusing;

    private Share(BooleanSupplier wake) {
      this.wake = wake;
    }

    /**
     * The bytes that may be sent now; the last item may exceed them. A sender that waits must also
     * ask periodically, since the budget has no timer.
     *
     * @param nextBytes the size of the first waiting item
     */
    public long roomBytes(int nextBytes) {
      synchronized (LinkBudget.this) {
        review(clock.getAsLong());
        boolean isTurn = line.isEmpty() || line.iterator().next() == this;
        long room = isTurn ? Math.min(ownRoomBytes(), freeBytes()) : 0;
        room = line.size() > 1 ? Math.min(room, turnBytes()) : room;
        return room <= 0 && flyingBytes + nextBytes <= FREE_BYTES ? nextBytes : room;
      }
    }

    private long ownRoomBytes() {
      return (stalled ? AdaptiveByteLimit.MIN_BYTES : limit.bytes()) - flyingBytes;
    }

    /** Counts {@code bytes} until their batch ends, and ends the turn of this share. */
    public Batch sent(int bytes) {
      synchronized (LinkBudget.this) {
        long nowNanos = clock.getAsLong();
        progressNanos = flyingBytes == 0 ? nowNanos : progressNanos;
        count(bytes, stalled);
        pacer.sent(bytes);
        if (bytes > FREE_BYTES) {
          line.remove(this);
        }
        return new Batch(this, bytes, nowNanos);
      }
    }

    /** States whether the sender has more to send. If so, it is woken as soon as there is room. */
    public void waits(boolean more) {
      synchronized (LinkBudget.this) {
        waiting = more;
        queueUp();
        wakeNext();
      }
    }

    /**
     * Drops the batches in flight and the measured latency, because the path has changed or ended.
     */
    public void restart() {
      synchronized (LinkBudget.this) {
        count(-flyingBytes, false);
        generation++;
        baseNanos = Long.MAX_VALUE;
        leastLateNanos = 0;
        recentNanos = 0;
        waits(false);
      }
    }

    /** A generous estimate for the latency of the next batch; 0 before the first answer. */
    public long expectedNanos() {
      synchronized (LinkBudget.this) {
        return 2 * recentNanos;
      }
    }

    /** Returns whether the limits still grow quickly, so that the present rate predicts nothing. */
    public boolean isStarting() {
      synchronized (LinkBudget.this) {
        return !stalled && limit.isGrowing() && total.isGrowing();
      }
    }

    /** The bytes that this share may have in flight while no other share has any. */
    public long limitBytes() {
      synchronized (LinkBudget.this) {
        return Math.min(limit.bytes(), total.bytes());
      }
    }

    /** The bytes of the batches that have not ended. */
    public long flyingBytes() {
      synchronized (LinkBudget.this) {
        return flyingBytes;
      }
    }

    private long timeoutNanos() {
      return 2 * ((recentNanos == 0 ? FIRST_NANOS : recentNanos) + AdaptiveByteLimit.QUEUE_NANOS);
    }

    private void queueUp() {
      if (waiting && ownRoomBytes() > 0) {
        line.add(this);
      } else {
        line.remove(this);
      }
    }

    private void count(long moreBytes, boolean isStalled) {
      totalBytes -= stalled ? 0 : flyingBytes;
      flyingBytes += moreBytes;
      stalled = isStalled && flyingBytes > 0;
      if (stalled || flyingBytes == 0) {
        active.remove(this);
      } else {
        active.add(this);
        totalBytes += flyingBytes;
      }
    }

    private void ended(Batch batch, boolean answered) {
      long nowNanos = clock.getAsLong();
      askedNanos = nowNanos;
      long tookNanos = Math.max(1, nowNanos - batch.sentNanos);
      count(-batch.bytes, stalled && !answered);
      if (answered) {
        progressNanos = nowNanos;
        measure(batch, tookNanos, nowNanos);
      } else if (batch.bytes >= AdaptiveByteLimit.MIN_BYTES) {
        // Large items get more time with each attempt, since a second copy adds to the queue.
        recentNanos = Math.max(recentNanos, tookNanos);
      }
      queueUp();
      wakeNext();
    }

    /** Accepts a longer path, for example after the nearest follower has failed. */
    private void rebase(long tookNanos, long nowNanos) {

      if (tookNanos - baseNanos <= AdaptiveByteLimit.queueNanos(baseNanos)) {
        leastLateNanos = 0;
      } else if (leastLateNanos == 0) {
        leastLateNanos = tookNanos;
        lateSinceNanos = nowNanos;
        lateLimitBytes = Math.min(limit.bytes(), total.bytes());
      } else {
        leastLateNanos = Math.min(leastLateNanos, tookNanos);
        boolean hasShrunk =
            total.isSmall()
                || line.isEmpty() && (limit.isSmall() || limit.bytes() < lateLimitBytes / 2);
        boolean isFar = leastLateNanos - baseNanos > 2 * AdaptiveByteLimit.queueNanos(baseNanos);
        if ((hasShrunk || isFar) && nowNanos - lateSinceNanos > REBASE_NANOS + 2 * tookNanos) {
          // Not all of the delay: it may be the queue of another node, which would then give way.
          baseNanos = leastLateNanos - AdaptiveByteLimit.QUEUE_NANOS / 2;
          hasRebased |= totalBytes - flyingBytes > 2 * AdaptiveByteLimit.MIN_BYTES;
          leastLateNanos = 0;
        }
      }
    }

    /** Returns whether a batch was held up by a single pause, which says nothing about the rate. */
    private boolean isExcused(Batch batch, long tookNanos, long nowNanos) {
      if (excusing) {
        excusing = batch.sentNanos - pausedNanos < 0;
      } else if (recentNanos > 0
          && tookNanos - recentNanos > PAUSE_NANOS
          && batch.bytes < batch.ofShareBytes / 2) {
        excusing = true;
        pausedNanos = nowNanos;
      }
      return excusing;
    }

    private void measure(Batch batch, long tookNanos, long nowNanos) {
      boolean isExcused = isExcused(batch, tookNanos, nowNanos);
      recentNanos = tookNanos;
      if (isExcused) {
        return;
      }
      if (baseNanos == Long.MAX_VALUE && batch.ofNodeBytes > batch.ofShareBytes) {
        // A new share must not mistake the queue of the other shares for path latency.
        baseNanos = Math.min(tookNanos, Math.max(lastBaseNanos, tookNanos - lastDelayNanos));
        return;
      }
      baseNanos = Math.min(baseNanos, tookNanos);
      long lostNanos =
          Math.min(
              tookNanos - baseNanos, losses.answered(batch.bytes, baseNanos, tookNanos, nowNanos));
      rebase(tookNanos - lostNanos, nowNanos);
      long quietNanos = baseNanos + lostNanos;
      pacer.answered(batch.bytes, batch.ofNodeBytes, baseNanos, tookNanos);
      noteDelay(baseNanos, tookNanos - quietNanos, batch.ofNodeBytes);
      if (!losses.isIsolated(quietNanos, tookNanos, nowNanos)) {
        limit.answered(batch.bytes, batch.ofShareBytes, quietNanos, tookNanos);
        total.answered(batch.bytes, batch.ofNodeBytes, quietNanos, tookNanos);
      }
    }
  }

  /** Bytes that were sent together. */
  public final class Batch implements BudgetClaim {
    private final Share share;
    private final int generation;
    private final int bytes;
    private final long sentNanos;

    /** The bytes in flight after this batch was sent. */
    private final long ofShareBytes;

    private final long ofNodeBytes;

    private boolean ended;

    private Batch(Share share, int bytes, long sentNanos) {
      this.share = share;
      this.generation = share.generation;
      this.bytes = bytes;
      this.sentNanos = sentNanos;
      this.ofShareBytes = share.flyingBytes;
      this.ofNodeBytes = Math.max(totalBytes, ofShareBytes);
    }

    @Override
    public void ended(boolean answered) {
      synchronized (LinkBudget.this) {
        if (!ended && generation == share.generation) {
          ended = true;
          share.ended(this, answered);
        }
      }
    }
  }
}
