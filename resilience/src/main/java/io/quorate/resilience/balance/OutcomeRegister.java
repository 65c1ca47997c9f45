package io.quorate.resilience.balance;

import java.util.concurrent.atomic.AtomicLong;

/**
 * The last 64 outcomes, one bit each, 1 for a failure. Lock-free; while all is well a success only
 * reads.
 */
final class OutcomeRegister {
  static final int LENGTH = 64;

  /**
   * Failures in a row that are no coincidence. Fewer than open a circuit breaker: once that is
   * open, few calls are left to show which region is down.
   */
  private static final long IN_A_ROW = (1L << 24) - 1;

  private final AtomicLong bits = new AtomicLong();

  /** Takes in one outcome; the failures among the last 64 with it. */
  int record(boolean success) {
    while (true) {
      long seen = bits.get();
      long next = seen << 1 | (success ? 0 : 1);
      if (next == seen || bits.compareAndSet(seen, next)) {
        return Long.bitCount(next);
      }
    }
  }

  /** Returns whether the last two have both failed. */
  boolean isFailing() {
    return (bits.get() & 3) == 3;
  }

  /** Returns whether the last 24 have all failed. */
  boolean isDown() {
    return (bits.get() & IN_A_ROW) == IN_A_ROW;
  }

  /** The failures among the last 64. */
  int failures() {
    return Long.bitCount(bits.get());
  }

  void clear() {
    bits.set(0);
  }
}
