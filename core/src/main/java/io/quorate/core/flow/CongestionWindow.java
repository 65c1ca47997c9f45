package io.quorate.core.flow;

import io.quorate.core.Environment;
import io.quorate.core.MemoryBudget;

/**
 * Limits the bytes that a bulk transfer has in flight to one peer. Not thread-safe.
 *
 * <p>The limit doubles with each round trip while answers come as fast as on an empty link. It
 * settles where a round trip takes 1.5 times as long. The link is then full, and heartbeats and
 * commands wait behind the transfer for at most half a round trip. Delay is the signal, as in FAST
 * TCP, because a connection hides losses. The queue also stays below the transport's high-water
 * mark, at which the messages of other components would be refused.
 *
 * <p>On a busy machine, threads and disks delay answers by more than a short link does. Such delays
 * jump from one answer to the next, unlike those of a queue, and the window grows to cover them.
 * Only a loss or a probe shrinks it below a few milliseconds of its recent peak rate.
 *
 * <p>On a long link, a lost packet holds up all answers until it is sent again. Such a delay is
 * sudden too, and the window grows to cover it for as long as it recurs.
 *
 * <p>The first answers may be slow, for example from a process that has just started. The window
 * would then mistake its own queue for path latency. It therefore probes from time to time, as BBR
 * does: it shrinks for as long as that shortens the round trip.
 *
 * <pre>{@code
 * while (window.hasRoom() && source.hasMore()) {
 *   byte[] bytes = source.next(window.pieceBytes());
 *   CongestionWindow.Piece piece = window.sent(bytes.length, now);
 *   // later, exactly one of: window.answered(piece, now), window.lost(piece)
 * }
 * }</pre>
 *
 * <p>A window of few pieces also allows for the delay of TCP's pacing, or it would never show TCP a
 * higher rate.
 */
public final class CongestionWindow {
  /** The smallest limit: 1.3 ms of a link of 100 Mbit/s. */
  public static final int MIN_BYTES = 16 << 10;

  private static final int FIRST_BYTES = 128 << 10;
  private static final int MIN_PIECE_BYTES = 6 << 10;
  private static final int MAX_PIECE_BYTES = 512 << 10;
  private static final int PIECES = 8;

  /** The last piece exceeds the limit by about this much, which matters on a short, narrow link. */
  private static final int EXCESS_BYTES = 9 << 10;

  /** Enough for 1 Gbit/s over 500 ms. */
  private static final long MAX_BYTES = 64 << 20;

  private static final int PART_OF_BUDGET = 4;
  private static final long MAX_QUEUE_BYTES = 3 << 20;
  private static final int PART_IN_QUEUE = 8;

  /** Round trips as multiples of the shortest: on an empty link, and with the wanted queue. */
  private static final double EMPTY_STRETCH = 1.1;

  private static final double TARGET_STRETCH = 1.5;

  /** The window shrinks, despite jitter, if all answers of a round take this many times as long. */
  private static final double MAX_LASTING_STRETCH = 2.3;

  /** Covers the delays of threads, which do not grow with distance; see {@link #harmlessBytes}. */
  private static final long MAX_HARMLESS_NANOS = 4_000_000;

  /** Delays below this come from threads and disks, and say nothing about the link. */
  private static final long NOISE_NANOS = 500_000;

  /** Larger jumps count as this much, so that jitter excuses a queue of less than 100 ms. */
  private static final long MAX_JUMP_NANOS = 20_000_000;

  /** A sudden delay is taken for a retransmission between these limits. */
  private static final long MIN_RESEND_NANOS = 50_000_000;

  private static final long MAX_RESEND_NANOS = 400_000_000;

  /** The rounds between two probes; the interval doubles after each probe that finds nothing. */
  private static final int MIN_PROBE_ROUNDS = 16;

  private static final int MAX_PROBE_ROUNDS = 256;

  /** A probe lowers the limit to this share of the estimated bandwidth-delay product. */
  private static final double PROBE_PART = 0.6;

  private final PeakRateEstimator peak = new PeakRateEstimator();
  private final long maxBytes;

  /** The most bytes of this transfer that should wait in the transport's queue. */
  private final long maxQueueBytes;

  /** {@code MIN_BYTES <= limitBytes <= maxBytes}. */
  private long limitBytes;

  private long flyingBytes;

  /** Null unless the transfer shares the budget of its node. */
  private TransferLane lane;

  /** The round trip without a queue of this transfer. */
  private long baseNanos = Long.MAX_VALUE;

  /** The smoothed value of the largest jump between two round trips in each window of pieces. */
  private long jitterNanos;

  private long jumpNanos;

  /** The smoothed value of the longest retransmission in each round, and that of this round. */
  private long resendNanos;

  private long stallNanos;

  /** The shortest round trip of the last round, and that of the present round so far. */
  private long standingNanos;

  private long shortestNanos = Long.MAX_VALUE;

  /** The round trip of the last answered piece, and the bytes that were in flight with it. */
  private long lastNanos;

  private long lastFlyingBytes;

  /** The piece whose answer ends the present round. */
  private long lastOfRound;

  private long sentPieces;
  private int probeRounds = MIN_PROBE_ROUNDS;
  private long roundsSinceProbe;
  private boolean probing;

  /** Pieces with lower numbers left before the last decrease, and cause no further one. */
  private long firstAfterDecrease;

  /**
   * A piece in flight.
   *
   * @param number counts the pieces of its window
   * @param bytes its size
   * @param flyingBytes the bytes in flight after it was sent
   * @param sentNanos the monotonic time at which it was sent
   */
  public record Piece(long number, int bytes, long flyingBytes, long sentNanos) {}

  /** Creates a window that grows to at most {@code maxBytes}, or {@link #MIN_BYTES} if larger. */
  public CongestionWindow(long maxBytes) {
    this(maxBytes, MAX_QUEUE_BYTES);
  }

  private CongestionWindow(long maxBytes, long maxQueueBytes) {
    this.maxQueueBytes = maxQueueBytes;
    this.maxBytes = Math.max(MIN_BYTES, maxBytes);
    this.limitBytes = Math.min(FIRST_BYTES, this.maxBytes);
  }

  /** Creates a window that fits the memory budget of {@code environment}. */
  public static CongestionWindow of(Environment environment) {
    long bytes = Math.min(MAX_BYTES, MemoryBudget.of(environment).limitBytes() / PART_OF_BUDGET);
    return new CongestionWindow(bytes, Math.min(MAX_QUEUE_BYTES, bytes / PART_IN_QUEUE));
  }

  /**
   * Subjects this unused window to the budget of its node, and returns it. Check {@link #hasRoom}
   * last from now on, since it reserves room in the budget.
   */
  public CongestionWindow within(TransferLane lane) {
    this.lane = lane;
    return this;
  }

  /** The largest limit. */
  public long maxBytes() {
    return maxBytes;
  }

  /** Returns whether another piece may be sent, whatever its size. */
  public boolean hasRoom() {
    return flyingBytes < limitBytes && (lane == null || lane.admits());
  }

  /**
   * As {@link #hasRoom()}, but allows only the smallest window while the send queue is crowded.
   * Many answers may arrive at once, and the pieces that replace them must not overflow the
   * transport's queue. Ask again after each answer.
   *
   * @param crowded see {@link io.quorate.core.transport.Endpoint#isCrowded}
   */
  public boolean hasRoom(boolean crowded) {
    return (!crowded || flyingBytes < MIN_BYTES) && hasRoom();
  }

  /** The size for the next piece, if the sender can choose it. */
  public int pieceBytes() {
    int bytes = (int) Math.max(MIN_PIECE_BYTES, Math.min(MAX_PIECE_BYTES, limitBytes / PIECES));
    return lane == null ? bytes : Math.min(bytes, lane.pieceBytes());
  }

  /** The present limit. */
  public long limitBytes() {
    return limitBytes;
  }

  /** The bytes of the pieces that are neither answered nor lost. */
  public long flyingBytes() {
    return flyingBytes;
  }

  /** Counts a piece until it is answered or lost. */
  public Piece sent(int bytes, long nowNanos) {
    flyingBytes += bytes;
    if (lane != null) {
      lane.sent(sentPieces, bytes);
    }
    return new Piece(sentPieces++, bytes, flyingBytes, nowNanos);
  }

  /** Records the answer to {@code piece}. */
  public void answered(Piece piece, long nowNanos) {
    answered(piece, piece.bytes, nowNanos);
  }

  /** Records the answer to a piece whose size was an estimate of {@code carriedBytes}. */
  public void answered(Piece piece, int carriedBytes, long nowNanos) {
    if (lane != null) {
      lane.answered(piece.number, carriedBytes);
    }
    flyingBytes -= piece.bytes;
    long nanos = Math.max(1, nowNanos - piece.sentNanos);
    boolean current = piece.number >= firstAfterDecrease;
    boolean shorter = nanos * EMPTY_STRETCH < baseNanos;
    // The smallest window builds no queue, so a longer round trip is then the path's own.
    boolean smallest = limitBytes == MIN_BYTES && piece.flyingBytes - piece.bytes < MIN_BYTES;
    baseNanos = current && smallest ? nanos : Math.min(baseNanos, nanos);
    measureRound(piece, nanos);
    peak.answered(piece, nowNanos, baseNanos);
    if (current && !probes(nanos, shorter)) {
      adjust(piece, nanos);
    }
  }

  private void adjust(Piece piece, long nanos) {
    long quietNanos = quietNanos();
    long lastingNanos = Math.min(nanos, standingNanos);
    double stretch = (double) (nanos + NOISE_NANOS) / (quietNanos + 2 * jitterNanos);
    double forDelay = stretch < EMPTY_STRETCH ? 2 : TARGET_STRETCH / stretch;
    double forLastingDelay = MAX_LASTING_STRETCH * quietNanos / (lastingNanos + NOISE_NANOS);
    double excess = (double) EXCESS_BYTES / Math.max(piece.flyingBytes, MIN_BYTES);
    // If the queue was short at some time in the last round, a late answer only stops the growth.
    double forQueue =
        Math.max(
            factorForQueue(piece, nanos) - excess,
            Math.min(1, factorForQueue(piece, lastingNanos) - excess));
    double factor = Math.min(Math.min(forDelay, forLastingDelay) - excess, forQueue);
    if (factor > 1) {
      limitBytes = Math.min(maxBytes, Math.max(limitBytes, grown(piece, factor)));
    } else if (factor < 1) {
      decrease(Math.max(harmlessBytes(), (long) (limitBytes * Math.max(0.5, factor))));
    }
  }

  /**
   * Three large values fill a short, narrow link without a queue, and six would double its delay.
   * Such a window grows by one piece at a time, unless it has to cover jitter.
   */
  private long grown(Piece piece, double factor) {
    long bytes = (long) (piece.flyingBytes * factor);
    boolean coarse = piece.bytes > EXCESS_BYTES && piece.flyingBytes < 3 * MIN_BYTES;
    return coarse && jitterNanos < NOISE_NANOS
        ? Math.min(bytes, piece.flyingBytes + piece.bytes / 2)
        : bytes;
  }

  /** The part of the limit that causes no delay, since the link carries it quickly enough. */
  private long harmlessBytes() {
    long nanos = Math.min(MAX_HARMLESS_NANOS, (long) (TARGET_STRETCH * (baseNanos + NOISE_NANOS)));
    return Math.min(limitBytes, peak.bytesIn(nanos) - 3 * EXCESS_BYTES);
  }

  /** The factor for the bytes in flight that would just fill the allowed queue. */
  private double factorForQueue(Piece piece, long nanos) {
    double partOnTheWay = (double) quietNanos() / (nanos + NOISE_NANOS);
    return partOnTheWay + (double) maxQueueBytes / piece.flyingBytes;
  }

  /** The round trip that shows no queue. */
  private long quietNanos() {
    return baseNanos + NOISE_NANOS + Math.max(resendNanos, stallNanos);
  }

  /** Begins, continues or ends a probe. Returns true if that has lowered the limit. */
  private boolean probes(long nanos, boolean shorter) {
    if (probing) {
      probeRounds = shorter ? MIN_PROBE_ROUNDS : Math.min(MAX_PROBE_ROUNDS, 2 * probeRounds);
    }
    // Large windows are not probed: few of their bytes are queued, and they grow back slowly.
    boolean due =
        roundsSinceProbe >= probeRounds
            && limitBytes < 4 * maxQueueBytes
            && resendNanos < MIN_RESEND_NANOS;
    probing = limitBytes > MIN_BYTES && (probing ? shorter : due);
    if (probing) {
      roundsSinceProbe = 0;
      decrease((long) (PROBE_PART * limitBytes * baseNanos / nanos));
    }
    return probing;
  }

  private void measureRound(Piece piece, long nanos) {
    // Only drops count, and only beyond the share that a shorter queue of this transfer explains.
    double fewer = Math.max(0, lastFlyingBytes - piece.flyingBytes + piece.bytes);
    long explainedNanos = NOISE_NANOS + (long) (lastNanos * fewer / Math.max(1, lastFlyingBytes));
    jumpNanos = Math.max(jumpNanos, Math.min(MAX_JUMP_NANOS, lastNanos - nanos - explainedNanos));
    double more = Math.max(0, piece.flyingBytes - lastFlyingBytes) + piece.bytes;
    long suddenNanos = nanos - lastNanos - (long) (lastNanos * more / Math.max(1, lastFlyingBytes));
    if (baseNanos >= MIN_RESEND_NANOS && suddenNanos > baseNanos / 2) {
      stallNanos = Math.max(stallNanos, Math.min(MAX_RESEND_NANOS, nanos - lastNanos));
    }
    shortestNanos = Math.min(shortestNanos, nanos);
    lastNanos = nanos;
    lastFlyingBytes = piece.flyingBytes;
    if (piece.number >= lastOfRound) {
      // Only stalls that recur are worth a longer queue.
      jitterNanos += (Math.min(jumpNanos, 32 * jitterNanos + NOISE_NANOS) - jitterNanos) / 8;
      jumpNanos = 0;
      resendNanos = (resendNanos + stallNanos) / 2;
      stallNanos = 0;
      standingNanos = shortestNanos;
      shortestNanos = Long.MAX_VALUE;
      lastOfRound = sentPieces;
      roundsSinceProbe++;
    }
  }

  /** Records that {@code piece} was refused, or has had no answer in time. */
  public void lost(Piece piece) {
    if (lane != null) {
      lane.lost(piece.number);
    }
    flyingBytes -= piece.bytes;
    if (piece.number >= firstAfterDecrease) {
      decrease(limitBytes / 2);
    }
  }

  private void decrease(long bytes) {
    limitBytes = Math.max(MIN_BYTES, bytes);
    firstAfterDecrease = sentPieces;
  }
}
