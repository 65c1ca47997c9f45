package io.quorate.core.sim;

/**
 * The bandwidth of a disk, or of one direction of a machine or of the line between two zones. All
 * its users share it, in the order of their arrival.
 */
final class SharedBandwidth {
  /** 0 if there is no limit. */
  private long bitsPerSecond;

  private long freeNanos;

  SharedBandwidth(long bitsPerSecond) {
    this.bitsPerSecond = bitsPerSecond;
  }

  void limit(long bitsPerSecond) {
    this.bitsPerSecond = bitsPerSecond;
  }

  boolean isLimited() {
    return bitsPerSecond > 0;
  }

  /** The time that {@code bytes} take without a queue. */
  long nanosFor(long bytes) {
    return isLimited() ? (long) (bytes * 8e9 / bitsPerSecond) : 0;
  }

  /** The bytes that pass in {@code nanos}. */
  long bytesIn(long nanos) {
    return (long) (nanos * (bitsPerSecond / 8e9));
  }

  /** Queues {@code bytes}, and returns the time at which the last of them has passed. */
  long pass(long nowNanos, long bytes) {
    if (!isLimited()) {
      return nowNanos;
    }
    freeNanos = Math.max(freeNanos, nowNanos) + nanosFor(bytes);
    return freeNanos;
  }
}
