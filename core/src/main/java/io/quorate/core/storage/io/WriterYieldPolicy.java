package io.quorate.core.storage.io;

import java.util.function.LongSupplier;

/**
 * Lets other threads run while one writes a large file. A request passes through several threads,
 * and on a busy machine each of them would otherwise wait for the end of the writer's time slice.
 * Yielding costs little while a core is idle. Belongs to one thread at a time.
 */
final class WriterYieldPolicy {
  /** Some tens of microseconds of work. */
  static final int STEP_BYTES = 32 << 10;

  /** The writer yields for at most this many times as long as it works, so it cannot starve. */
  static final int MAX_YIELDED_PER_WORKED = 8;

  private final LongSupplier clock;
  private final Runnable yielding;
  private long nextBytes = STEP_BYTES;
  private long nextNanos;

  /** Uses the real scheduler and its clock, neither of which affects a simulation. */
  WriterYieldPolicy() {
    this(System::nanoTime, Thread::yield);
  }

  WriterYieldPolicy(LongSupplier clock, Runnable yielding) {
    this.clock = clock;
    this.yielding = yielding;
    this.nextNanos = clock.getAsLong();
  }

  /** Yields if that is due, now that the file has {@code bytes}. */
  void wrote(long bytes) {
    if (bytes < nextBytes) {
      return;
    }
    nextBytes = bytes + STEP_BYTES;
    long beforeNanos = clock.getAsLong();
    if (beforeNanos - nextNanos >= 0) {
      yielding.run();
      long afterNanos = clock.getAsLong();
      nextNanos = afterNanos + (afterNanos - beforeNanos) / MAX_YIELDED_PER_WORKED;
    }
  }
}
