package io.quorate.resilience.limits;

/**
 * Points in time in 42 bits, in steps of 1,024 ns: what fits into a token. They come around after
 * 52 days, so only differences have a meaning.
 */
public final class Ticks {
  static final int BITS = 42;
  static final long MASK = (1L << BITS) - 1;

  /** Threads read the clock in one order and arrive in another: so much is not a step. */
  private static final long TOLERANCE = of(1_000_000_000);

  private Ticks() {}

  public static long of(long nanos) {
    return nanos >>> 10 & MASK;
  }

  /** Ticks from {@code start} to {@code now}; negative if {@code now} was read before. */
  public static long since(long start, long now) {
    return (now - start) << 64 - BITS >> 64 - BITS;
  }

  /**
   * Returns whether what lies {@code since} ticks ahead of now can only be a clock that was set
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
