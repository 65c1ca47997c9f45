package io.quorate.core.sim;

import java.util.ArrayDeque;
import java.util.Deque;

/**
 * Spreads the frames of one sender as TCP BBR does while it accelerates: at 2.89 times the most
 * bytes that were acknowledged in one round trip. BBR stays in that phase until it has filled the
 * link. Unlike BBR, this model never lowers its estimate.
 */
final class ConnectionPacer {
  private static final double GAIN = 2.89;

  /** TCP's initial window of ten packets. */
  private static final long FIRST_BYTES = 14_480;

  private record Departure(long nanos, int bytes) {}

  /** The frames that are not acknowledged yet, the earliest first. */
  private final Deque<Departure> flying = new ArrayDeque<>();

  /** The frames that left within one round trip of the last acknowledged one. */
  private final Deque<Departure> lastRound = new ArrayDeque<>();

  private long lastRoundBytes;
  private long peakBytes = FIRST_BYTES;

  /** The time at which the last frame has left. */
  private long freeNanos;

  /** Queues a frame, and returns the time at which its last byte has left the sender. */
  long leave(long nowNanos, int bytes, long roundTripNanos) {
    freeNanos = Math.max(freeNanos, nowNanos);
    // The rate grows while a long frame leaves.
    for (long leftBytes = bytes; leftBytes > 0; leftBytes -= FIRST_BYTES) {
      acknowledgeUntil(freeNanos - roundTripNanos, roundTripNanos);
      int partBytes = (int) Math.min(leftBytes, FIRST_BYTES);
      freeNanos += (long) (partBytes * (double) roundTripNanos / (GAIN * peakBytes));
      flying.add(new Departure(freeNanos, partBytes));
    }
    return freeNanos;
  }

  private void acknowledgeUntil(long leftNanos, long roundTripNanos) {
    while (!flying.isEmpty() && flying.peek().nanos <= leftNanos) {
      Departure acknowledged = flying.remove();
      lastRound.add(acknowledged);
      lastRoundBytes += acknowledged.bytes;
      while (acknowledged.nanos - lastRound.peek().nanos > roundTripNanos) {
        lastRoundBytes -= lastRound.remove().bytes;
      }
      peakBytes = Math.max(peakBytes, lastRoundBytes);
    }
  }
}
