package io.quorate.resilience.serving;

/** Detects that requests arrive clearly more slowly than since its creation. Not thread-safe. */
final class ArrivalRateMonitor {
  /** With so many arrivals in a window, chance rarely explains a fall to {@link #FALLEN}. */
  private static final int MIN_WINDOW_ARRIVALS = 100;

  private static final long MIN_WINDOW_NANOS = 1_000_000_000;
  private static final double FALLEN = 0.7;

  private final long beganNanos;
  private long windowBeganNanos;
  private long earlierArrivals;
  private long windowArrivals;
  private boolean hasFallen;

  ArrivalRateMonitor(long nowNanos) {
    beganNanos = nowNanos;
    windowBeganNanos = nowNanos;
  }

  boolean hasFallen() {
    return hasFallen;
  }

  void arrived(long nowNanos) {
    long windowNanos = nowNanos - windowBeganNanos;
    if (++windowArrivals < MIN_WINDOW_ARRIVALS || windowNanos < MIN_WINDOW_NANOS) {
      return;
    }
    double earlierRate = (double) earlierArrivals / Math.max(1, windowBeganNanos - beganNanos);
    hasFallen |= windowArrivals < FALLEN * earlierRate * windowNanos;
    earlierArrivals += windowArrivals;
    windowArrivals = 0;
    windowBeganNanos = nowNanos;
  }
}
