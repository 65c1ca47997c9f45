package io.quorate.resilience.limits;

/**
 * Arithmetic on 42-bit timestamps in steps of 1,024 ns, which fit into a token. The timestamps wrap
 * around after 52 days, so only differences are meaningful.
 */
public final class TickArithmetic {
  static final int BITS = 42;
  static final long MASK = (1L << BITS) - 1;

  /**
   * Threads may arrive in another order than they read the clock. A difference up to this size is
   * not a clock step.
   */
  private static final long TOLERANCE = of(1_000_000_000);

  private TickArithmetic() {}

  public static long of(long nanos) {
    return nanos >>> 10 & MASK;
  }

  /** Ticks from {@code start} to {@code now}; negative if {@code now} was read before. */
  public static long since(long start, long now) {
    return (now - start) << 64 - BITS >> 64 - BITS;
  }

  /**
   * Returns whether the difference {@code since} is so negative that the clock must have been set
   * back.
   */
  static boolean isSetBack(long since) {
    return since < -TOLERANCE;
  }

  /** {@code now}, or if that is not after {@code last}, the tick that follows {@code last}. */
  static long after(long last, long now) {
    long since = since(last, now);
    return since > 0 || isSetBack(since) ? now : last + 1 & MASK;
  }
}
