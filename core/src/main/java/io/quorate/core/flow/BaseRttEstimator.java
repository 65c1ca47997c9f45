package io.quorate.core.flow;

/**
 * Estimates the base round-trip time to one peer, called its distance: the time without the queue
 * of this node's transfers. Not thread-safe.
 */
final class BaseRttEstimator {
  /**
   * A link of 500 kbit/s. A lasting delay that even this rate does not explain counts as path
   * latency.
   */
  private static final long MAX_NANOS_PER_BYTE = 16_000;

  private static final long LASTING_NANOS = 2_000_000_000L;
  private static final long MAX_IDLE_NANOS = 10_000_000_000L;

  /** A transfer that gets only one piece at a time for so long may have a longer path now. */
  private static final long CRAWL_NANOS = 30_000_000_000L;

  private long nanos = Long.MAX_VALUE;
  private long measuredNanos;

  /** The least delay since {@link #sinceNanos} that the carried bytes do not explain. */
  private long unexplainedNanos = Long.MAX_VALUE;

  private long sinceNanos;

  /** The shortest round trip since {@link #crawlNanos}, when several pieces last overlapped. */
  private long recentNanos = Long.MAX_VALUE;

  private long crawlNanos;

  BaseRttEstimator(long nowNanos) {
    crawlNanos = nowNanos;
    sinceNanos = nowNanos;
  }

  void atMost(long roundTripNanos, long nowNanos) {
    nanos = Math.min(nanos, roundTripNanos);
    recentNanos = Math.min(recentNanos, roundTripNanos);
    measuredNanos = nowNanos;
  }

  /** Records a round trip in which the link has carried {@code bytes}; returns the distance. */
  long answered(long bytes, boolean wasAlone, long tookNanos, long nowNanos) {
    atMost(tookNanos, nowNanos);
    unexplainedNanos = Math.min(unexplainedNanos, tookNanos - bytes * MAX_NANOS_PER_BYTE);
    if (nowNanos - sinceNanos > LASTING_NANOS) {
      nanos = Math.max(nanos, unexplainedNanos);
      unexplainedNanos = tookNanos;
      sinceNanos = nowNanos;
    }
    if (!wasAlone || nowNanos - crawlNanos > CRAWL_NANOS) {
      nanos = wasAlone ? recentNanos : nanos;
      recentNanos = tookNanos;
      crawlNanos = nowNanos;
    }
    return nanos;
  }

  boolean isOutdated(long nowNanos) {
    return nowNanos - measuredNanos > MAX_IDLE_NANOS;
  }
}
