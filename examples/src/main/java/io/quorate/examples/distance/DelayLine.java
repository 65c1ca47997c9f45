package io.quorate.examples.distance;

import java.time.Duration;

/**
 * One direction of a link, shared by all connections that a {@link DelayProxy} leads through it.
 * Bytes pass in the order in which they were read.
 */
public final class DelayLine {
  /** A sender is no longer read while the line needs this long for the bytes that wait. */
  private static final long MAX_BACKLOG_NANOS = 500_000_000;

  private static final int PACKET_BYTES = 1_500;
  private static final long CHUNK_NANOS = 200_000;

  private final long delayNanos;
  private final double nanosPerByte;

  /** The time at which the last accepted byte has entered the line. Owned by the proxy's thread. */
  private long freeNanos = System.nanoTime();

  private volatile long bytes;
  private volatile long stalledUntilNanos = freeNanos;

  private DelayLine(Duration roundTrip, double nanosPerByte) {
    this.delayNanos = roundTrip.toNanos() / 2;
    this.nanosPerByte = nanosPerByte;
  }

  /** A line that delays bytes by half of {@code roundTrip}, without a limit on their rate. */
  public static DelayLine of(Duration roundTrip) {
    return new DelayLine(roundTrip, 0);
  }

  /** A line that also carries at most {@code bitsPerSecond}. */
  public static DelayLine of(Duration roundTrip, long bitsPerSecond) {
    if (bitsPerSecond < 1) {
      throw new IllegalArgumentException("bitsPerSecond must be at least 1, was " + bitsPerSecond);
    }
    return new DelayLine(roundTrip, 8e9 / bitsPerSecond);
  }

  /** The bytes that the line has accepted so far. Thread-safe. */
  public long bytes() {
    return bytes;
  }

  /** Holds up the bytes that enter the line within {@code time}. Thread-safe. */
  public void stall(Duration time) {
    stalledUntilNanos = System.nanoTime() + time.toNanos();
  }

  /** Accepts {@code count} bytes, and returns the time at which they arrive. */
  long pass(long nowNanos, int count) {
    bytes += count;
    long waitNanos = Math.max(freeNanos - nowNanos, stalledUntilNanos - nowNanos);
    freeNanos = nowNanos + Math.max(0, waitNanos) + (long) (count * nanosPerByte);
    return freeNanos + delayNanos;
  }

  /**
   * The most bytes that arrive together, so that the start of a burst does not wait for its end.
   */
  int chunkBytes() {
    return (int) Math.max(PACKET_BYTES, Math.max(CHUNK_NANOS, toleranceNanos()) / nanosPerByte);
  }

  /** The lateness that is small beside the delay, and saves the proxy's thread from spinning. */
  long toleranceNanos() {
    return Math.min(delayNanos / 20, 1_000_000);
  }

  /** The time until the line accepts more bytes; 0 or less if it does now. */
  long busyNanos(long nowNanos) {
    return freeNanos - nowNanos - MAX_BACKLOG_NANOS;
  }
}
