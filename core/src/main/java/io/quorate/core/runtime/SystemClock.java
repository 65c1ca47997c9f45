package io.quorate.core.runtime;

import io.quorate.core.Clock;

/** The clocks of this machine. */
final class SystemClock implements Clock {
  @Override
  public long monotonicNanos() {
    return System.nanoTime();
  }

  @Override
  public long wallMillis() {
    return System.currentTimeMillis();
  }
}
