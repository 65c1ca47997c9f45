package io.quorate.life;

import java.util.concurrent.ExecutionException;
import java.util.concurrent.FutureTask;
import java.util.function.Supplier;

/**
 * Runs a simulation on its own thread, and reports if that thread blocks. All nodes share the
 * thread, so a wait for a plain future or a latch would never end, and {@code join} ignores
 * interrupts.
 */
final class BlockedThreadWatchdog {
  private static final long SAMPLE_MILLIS = 100;

  /** A busy machine slows a simulation down, but does not put its thread into a waiting state. */
  private static final int MAX_WAITING_SAMPLES = 50;

  private BlockedThreadWatchdog() {}

  static <T> T run(long seed, Supplier<T> life) {
    FutureTask<T> task = new FutureTask<>(life::get);
    Thread thread = new Thread(task, "life-" + seed);
    thread.setDaemon(true);
    thread.start();
    try {
      for (int waiting = 0; thread.isAlive(); thread.join(SAMPLE_MILLIS)) {
        Thread.State state = thread.getState();
        waiting =
            state == Thread.State.WAITING || state == Thread.State.TIMED_WAITING ? waiting + 1 : 0;
        if (waiting == MAX_WAITING_SAMPLES) {
          throw blocked(seed, thread);
        }
      }
      return task.get();
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      throw new IllegalStateException("the life of seed " + seed + " was interrupted", e);
    } catch (ExecutionException e) {
      if (e.getCause() instanceof Error error) {
        throw error;
      }
      throw e.getCause() instanceof RuntimeException unchecked
          ? unchecked
          : new IllegalStateException(e.getCause());
    } finally {
      thread.interrupt();
    }
  }

  private static IllegalStateException blocked(long seed, Thread thread) {
    StackTraceElement[] stack = thread.getStackTrace();
    IllegalStateException blocked =
        new IllegalStateException(
            "seed "
                + seed
                + ": the service blocks the simulation's only thread at "
                + Violation.place(stack)
                + ". Use thenCompose instead of waiting, and Simulation.takeTime instead of"
                + " sleeping");
    blocked.setStackTrace(stack);
    return blocked;
  }
}
