package io.quorate.resilience.window;

/**
 * A sliding window that counts the latest calls and the bad calls among them. Safe for use by many
 * threads, without locks.
 *
 * <p>A reading is a {@code long}: bad calls in the upper half, all calls in the lower.
 */
public abstract class CallOutcomeWindow {
  /** The reading after a call that caused no relevant change. */
  public static final long UNCHANGED = -1;

  /** Records one call; returns the window's reading after it, or {@link #UNCHANGED}. */
  public abstract long record(boolean bad, long nowNanos);

  public abstract long reading(long nowNanos);

  public static long reading(int bad, int total) {
    return (long) bad << 32 | total;
  }

  public static int bad(long reading) {
    return (int) (reading >>> 32);
  }

  public static int total(long reading) {
    return (int) reading;
  }

  /** Returns whether {@code percent} of at least {@code minCalls} calls are bad. */
  public static boolean isReached(long reading, double percent, int minCalls) {
    return reading != UNCHANGED
        && bad(reading) > 0
        && total(reading) >= minCalls
        && bad(reading) * 100.0 >= total(reading) * percent;
  }

  /** A window of the last {@code count} calls. */
  public static CallOutcomeWindow ofCalls(int count) {
    return count <= RegisterWindow.MAX_CALLS ? new RegisterWindow(count) : new RingWindow(count);
  }
}
