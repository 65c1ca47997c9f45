package io.quorate.resilience.serving;

import java.util.concurrent.atomic.AtomicInteger;

/** The frequency of the requests for one model, loaded or not. Not thread-safe. */
final class ModelPopularity {
  private static final double MEMORY_NANOS = 60e9;

  /** A model is out of use after a pause of this many of its usual ones. */
  private static final int PAUSES = 10;

  /** Requests, each with a weight that decays within a minute. */
  private double score;

  private double pauseNanos;
  private long lastNanos;
  private int pauses = -1;

  /** Requests that the next {@link #add} counts. */
  private final AtomicInteger postponed = new AtomicInteger();

  /** Counts a request without its time. Unlike the other methods, this is thread-safe. */
  void addLater() {
    postponed.incrementAndGet();
  }

  void add(long nowNanos) {
    pauses = Math.min(pauses + 1, 16);
    if (pauses > 0) {
      pauseNanos += (Math.min(nowNanos - lastNanos, MEMORY_NANOS) - pauseNanos) / pauses;
    }
    score = decayed(nowNanos) + 1 + postponed.getAndSet(0);
    lastNanos = nowNanos;
  }

  private double decayed(long nowNanos) {
    return score * Math.exp(-Math.max(0, nowNanos - lastNanos) / MEMORY_NANOS);
  }

  /** The number of recent requests; 0 if the requests have stopped. */
  double popularity(long nowNanos) {
    return nowNanos - lastNanos < PAUSES * pauseNanos ? decayed(nowNanos) : 0;
  }

  /** Returns whether this model is requested so much more often that it keeps its memory. */
  boolean outweighs(ModelPopularity other, long nowNanos) {
    return popularity(nowNanos) > 2 * other.decayed(nowNanos) + 2;
  }
}
