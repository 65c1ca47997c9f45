package io.quorate.core.flow;

/**
 * Makes one transfer give way to other traffic on its path. The limit of the node cannot do that,
 * since quick answers on other paths keep it high. Not thread-safe.
 *
 * <p>Each answer may raise the limit. The link counts as full once all answers of a round trip were
 * late. Each late answer then lowers the limit, and the others raise it slowly, so that calls get
 * the freed room. Several transfers can fill a narrow link even at the lowest limit, and therefore
 * pause while other senders delay them.
 */
final class LaneLimit {
  static final int MIN_BYTES = 16 << 10;
  static final int MIN_PIECES = 4;
  static final int FIRST_BYTES = 64 << 10;

  private static final int PART_OF_NODE = 4;

  /** Threads and disks delay the answers on a short path for less than this. */
  private static final long MIN_STANDING_NANOS = 100_000_000;

  /** After the limit was lowered, the link counts as full for the longer of these two times. */
  private static final long FULL_NANOS = 1_000_000_000;

  private static final int FULL_TRIPS = 10;

  /** The delay by other senders that causes no pause on any link. */
  private static final long HARMLESS_NANOS = 10_000_000;

  /** The turn of another transfer: one piece, and a margin for small messages. */
  private static final double TURN_PIECES = 1.1;

  /** A larger window paces each piece by less than the allowed queue. */
  private static final int PACED_PIECES = 6;

  /** Room for one more piece, with a margin for jitter. */
  private static final double FURTHER_PIECE = 1.2;

  /** The pause after {@link #MIN_BYTES}, as a multiple of the further delay. */
  private static final int PAUSE_FACTOR = 16;

  /** Bounds a pause, so that the transfer continues slowly during an overload. */
  private static final long MAX_PAUSE_NANOS = 1_000_000_000;

  private final CrossTrafficEstimator crossTraffic;
  private final LanePacer pacer;

  /** At least {@link #MIN_BYTES}. */
  private long limitBytes;

  /** The number of pieces into which the limit is divided. */
  private long pieces = MIN_PIECES;

  /** True if all answers since {@link #lateSinceNanos} have been late. */
  private boolean isLate;

  private long lateSinceNanos;
  private long fullUntilNanos;

  /** If true, the limit at most doubles in a round trip, since the other traffic may go on. */
  private boolean hasBeenFull;

  /** The time of the last answer, or the end of the pause that follows it. */
  private long readyNanos;

  /** Starts with a part of the node's limit, which other paths may have raised. */
  LaneLimit(long nodeLimitBytes, long nowNanos) {
    limitBytes = Math.max(FIRST_BYTES, nodeLimitBytes / PART_OF_NODE);
    crossTraffic = new CrossTrafficEstimator(nowNanos);
    pacer = new LanePacer(nowNanos);
    fullUntilNanos = nowNanos;
    readyNanos = nowNanos;
  }

  /** Returns whether another piece may be sent, whatever its size. */
  boolean hasRoom(long flyingBytes, long nowNanos) {
    return flyingBytes < limitBytes && waitNanos(nowNanos) <= 0;
  }

  /** The time until the next piece is due; 0 or less if only the limit can hold it back. */
  long waitNanos(long nowNanos) {
    return Math.max(readyNanos - nowNanos, pacer.waitNanos(nowNanos));
  }

  /**
   * The delay of a piece that TCP's pacing explains. TCP sends at the rate that it has seen so far,
   * and spreads a window over up to a round trip of an empty link. A transfer that took this delay
   * for a queue would never show TCP a higher rate. A window of few pieces may therefore wait a
   * whole round trip at the start. Later it gains a piece while its pieces are late only by their
   * own transmission. A larger window needs no allowance, since its first pieces are punctual. Nor
   * do pieces so small that the least window holds several.
   *
   * @param windowBytes the bytes that were in flight with the piece, including its own
   */
  long pacingNanos(int bytes, long windowBytes, long distanceNanos) {
    if (bytes <= MIN_BYTES / 2 || windowBytes > PACED_PIECES * Math.min(bytes, MIN_BYTES)) {
      return 0;
    }
    double growth = 1 + FURTHER_PIECE * bytes / Math.max(1, windowBytes);
    long ownNanos = (long) (growth * Math.min(crossTraffic.ownNanos(bytes), distanceNanos));
    return Math.max(ownNanos, pacer.isStarting() ? distanceNanos : 0);
  }

  void sent(int bytes, long nowNanos) {
    pacer.sent(bytes, nowNanos);
  }

  long pieceBytes() {
    return Math.max(MIN_BYTES / MIN_PIECES, limitBytes / pieces);
  }

  /**
   * Records an answer.
   *
   * @param carriedBytes the bytes that this transfer has moved during the round trip
   * @param flyingBytes the bytes of its other pieces in flight
   */
  void answered(TransferSample sample, long carriedBytes, long flyingBytes, long nowNanos) {
    // A piece takes half of the shortest queue. A larger one would be late by its own length.
    pieces = Math.max(MIN_PIECES, 2 * sample.distanceNanos() / sample.queueNanos());
    if (nowNanos - sample.tookNanos() - readyNanos > MIN_STANDING_NANOS) {
      // The transfer was idle, and its earlier answers say nothing about the present queue.
      isLate = false;
      pacer.resumed();
      fullUntilNanos = nowNanos;
    }
    lateSinceNanos = isLate ? lateSinceNanos : nowNanos;
    isLate = sample.isLate(carriedBytes);
    if (sample.resendNanos() > 0) {
      // The first lost packets may have looked like a full link.
      hasBeenFull = false;
      fullUntilNanos = nowNanos;
    }
    long suggestedBytes = suggestedBytes(sample, carriedBytes, nowNanos);
    // The first answer of a burst has seen few bytes, and must not lower the limit all the way.
    long loweredBytes = Math.max(suggestedBytes, flyingBytes);
    boolean isStanding =
        nowNanos - lateSinceNanos >= Math.max(MIN_STANDING_NANOS, sample.tookNanos());
    if (isLate && (isStanding || isFull(nowNanos))) {
      limitBytes = Math.min(limitBytes, loweredBytes);
      hasBeenFull = true;
      fullUntilNanos = nowNanos + Math.max(FULL_NANOS, FULL_TRIPS * sample.distanceNanos());
    } else if (suggestedBytes > limitBytes) {
      // Calls come in bursts. The quick answers between two bursts count only by their size.
      double weight = isFull(nowNanos) ? (double) sample.bytes() / carriedBytes : 1;
      limitBytes += (long) (weight * (suggestedBytes - limitBytes));
    }
    pacer.answered(sample, carriedBytes, hasBeenFull);
    long othersNanos = crossTraffic.answered(carriedBytes, sample.delayNanos(), nowNanos);
    boolean pauses = isLate && isFull(nowNanos) && loweredBytes == MIN_BYTES;
    long pauseNanos = pauses ? pauseNanos(sample, othersNanos, carriedBytes) : 0;
    readyNanos = nowNanos + Math.max(pauseNanos, readyNanos - nowNanos);
  }

  private long suggestedBytes(TransferSample sample, long carriedBytes, long nowNanos) {
    long bytes = sample.limitBytes(carriedBytes, isFull(nowNanos));
    return Math.max(MIN_BYTES, hasBeenFull ? Math.min(bytes, 2 * carriedBytes) : bytes);
  }

  private boolean isFull(long nowNanos) {
    return nowNanos - fullUntilNanos < 0;
  }

  private static long pauseNanos(TransferSample sample, long othersNanos, long carriedBytes) {
    // Two transfers that take turns delay each other by one piece, less the round trip. If both
    // paused for that, the link would be idle.
    double nanosPerByte = (double) (sample.delayNanos() - othersNanos) / Math.max(1, carriedBytes);
    double turnNanos = TURN_PIECES * nanosPerByte * Math.min(sample.bytes(), MIN_BYTES);
    if (othersNanos <= turnNanos - sample.distanceNanos()) {
      return 0;
    }
    double part = Math.min(1, (double) carriedBytes / MIN_BYTES);
    long excessNanos = Math.max(0, othersNanos - sample.resendNanos() - HARMLESS_NANOS);
    return Math.min(MAX_PAUSE_NANOS, (long) (PAUSE_FACTOR * part * excessNanos));
  }
}
