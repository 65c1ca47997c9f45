package io.quorate.resilience.limits;

/**
 * Sums up how far latencies lie beyond a bound (a CUSUM test; Page, 1954). Latencies within the
 * bound reduce the sum, which never falls below zero.
 *
 * <p>Not thread-safe: owned by a {@link AdaptiveLimitCore}.
 */
final class LatencyCusum {
  private double beyond;
  private double latencies;
  private double samples;

  /** Adds a window whose latencies lie {@code beyond} the bound in total. */
  void add(double beyond, AdaptiveLimitCore.Window window) {
    this.beyond += beyond;
    if (this.beyond <= 0) {
      clear();
      return;
    }
    latencies += window.sum();
    samples += window.samples();
  }

  boolean isProof(double needed) {
    return beyond > needed;
  }

  /** The mean latency of the windows in the sum. */
  double latency() {
    return latencies / samples;
  }

  void clear() {
    beyond = 0;
    latencies = 0;
    samples = 0;
  }
}
