package io.quorate.replication.replica;

import io.quorate.core.Clock;
import io.quorate.core.EventLoop;

/** Spends bytes no faster than at a rate. Belongs to the loop. */
final class Pace {
  /** Shorter waits are saved up: timers are not that exact. */
  private static final long MIN_WAIT_NANOS = 1_000_000;

  /** So much unused time is made up for, which covers late timers and short stalls. */
  private static final long MAX_CREDIT_NANOS = 20_000_000;

  private final EventLoop loop;
  private final Clock clock;
  private final long bytesPerSecond;

  /** The time by which the rate allows all bytes that have been spent. */
  private long paidNanos;

  Pace(EventLoop loop, Clock clock, long bytesPerSecond) {
    this.loop = loop;
    this.clock = clock;
    this.bytesPerSecond = bytesPerSecond;
    this.paidNanos = clock.monotonicNanos();
  }

  /**
   * Runs {@code then} once so many bytes may have been carried: at once if there is no need to
   * wait.
   */
  void spend(int bytes, Runnable then) {
    long nowNanos = clock.monotonicNanos();
    long waitNanos =
        Math.max(-MAX_CREDIT_NANOS, paidNanos - nowNanos) + (long) (bytes * 1e9 / bytesPerSecond);
    paidNanos = nowNanos + waitNanos;
    if (bytes == 0 || waitNanos < MIN_WAIT_NANOS) {
      then.run();
    } else {
      loop.schedule(waitNanos, then);
    }
  }
}
