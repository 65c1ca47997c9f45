package io.quorate.replication.replica;

import io.quorate.core.EventLoop;
import java.util.ArrayDeque;
import java.util.Deque;

/** Spends bytes no faster than at a rate. Belongs to the loop. */
final class Pace {
  /** Shorter waits are saved up: timers are not that exact. */
  private static final long MIN_WAIT_NANOS = 1_000_000;

  private final EventLoop loop;
  private final long bytesPerSecond;
  private long owedNanos;

  /** The waits of concurrent transfers, which follow each other. Only the first has a timer. */
  private final Deque<Wait> waits = new ArrayDeque<>();

  private record Wait(long nanos, Runnable then) {}

  Pace(EventLoop loop, long bytesPerSecond) {
    this.loop = loop;
    this.bytesPerSecond = bytesPerSecond;
  }

  /** Without a limit. */
  static Pace unlimited(EventLoop loop) {
    return new Pace(loop, Long.MAX_VALUE);
  }

  /**
   * Runs {@code then} once so many bytes may have been carried: at once if there is no need to
   * wait.
   */
  void spend(int bytes, Runnable then) {
    owedNanos += (long) (bytes * 1e9 / bytesPerSecond);
    if (owedNanos < MIN_WAIT_NANOS) {
      then.run();
      return;
    }
    waits.add(new Wait(owedNanos, then));
    owedNanos = 0;
    if (waits.size() == 1) {
      loop.schedule(waits.element().nanos, this::endWait);
    }
  }

  private void endWait() {
    Wait ended = waits.remove();
    if (!waits.isEmpty()) {
      loop.schedule(waits.element().nanos, this::endWait);
    }
    ended.then.run();
  }
}
