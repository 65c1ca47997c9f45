package io.quorate.resilience.balance;

import java.lang.invoke.MethodHandles;
import java.lang.invoke.VarHandle;
import java.util.function.LongSupplier;

/**
 * Schedules periodic maintenance by the times that calls provide, so an idle component does nothing
 * and needs no timer. Also detects that the clock has stepped back.
 */
final class SweepScheduler {
  /** No maintenance is due, or another thread is doing it. */
  static final long NOT_DUE = -1;

  private static final long INTERVAL_NANOS = 100_000_000;
  private static final long STEP_BACK_NANOS = 1_000_000_000;
  private static final VarHandle NEXT;

  static {
    try {
      NEXT = MethodHandles.lookup().findVarHandle(SweepScheduler.class, "nextNanos", long.class);
    } catch (ReflectiveOperationException e) {
      throw new ExceptionInInitializerError(e);
    }
  }

  private final LongSupplier clock;
  private volatile long nextNanos;

  SweepScheduler(LongSupplier clock) {
    this.clock = clock;
    nextNanos = clock.getAsLong() + INTERVAL_NANOS;
  }

  /**
   * Returns whether maintenance is due, to one caller only.
   *
   * @return how far the clock has stepped back since the last time, usually 0; or {@link #NOT_DUE}
   */
  long due(long nowNanos) {
    long next = nextNanos;
    long late = nowNanos - next;
    return late < 0 && late >= -STEP_BACK_NANOS ? NOT_DUE : dueByClock(next, late < 0);
  }

  /** Either the caller was suspended after it read the clock, or the clock stepped back. */
  private long dueByClock(long next, boolean back) {
    long clockNanos = clock.getAsLong();
    if (back && clockNanos - next >= -STEP_BACK_NANOS
        || !NEXT.compareAndSet(this, next, clockNanos + INTERVAL_NANOS)) {
      return NOT_DUE;
    }
    return back ? next - INTERVAL_NANOS - clockNanos : 0;
  }
}
