package io.quorate.replication.training.node;

import io.quorate.core.Clock;
import java.util.concurrent.locks.ReentrantLock;

/**
 * Monotonic time that stands still while this process is suspended, for example with its laptop or
 * virtual machine. Otherwise, a master that wakes up would find that all workers were unreachable
 * and the step took too long. Must be read several times a second. Thread-safe.
 */
final class AwakeClock {
  private static final long LONGEST_GAP_NANOS = 1_000_000_000;

  private final Clock clock;
  private final ReentrantLock lock = new ReentrantLock();
  // Guarded by the lock.
  private long readNanos;
  private long suspendedNanos;

  AwakeClock(Clock clock) {
    this.clock = clock;
    this.readNanos = clock.monotonicNanos();
  }

  long nanos() {
    lock.lock();
    try {
      long nowNanos = clock.monotonicNanos();
      if (nowNanos - readNanos > LONGEST_GAP_NANOS) {
        suspendedNanos += nowNanos - readNanos;
      }
      readNanos = nowNanos;
      return nowNanos - suspendedNanos;
    } finally {
      lock.unlock();
    }
  }
}
