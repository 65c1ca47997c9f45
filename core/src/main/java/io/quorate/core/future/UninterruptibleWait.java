package io.quorate.core.future;

/**
 * Waits without reacting to interrupts until the wait is over. Interrupted threads often close
 * components, as after {@code shutdownNow} and in {@code finally} blocks, and these components must
 * still close in order.
 */
public final class UninterruptibleWait {
  private UninterruptibleWait() {}

  /** One attempt to wait. */
  public interface Wait {
    /** Waits at most {@code nanos}; returns whether the awaited event has happened. */
    boolean await(long nanos) throws InterruptedException;
  }

  /**
   * Waits at most {@code nanos}. Restores the thread's interrupt flag at the end if the thread was
   * interrupted before or during the wait.
   *
   * @return whether the awaited event has happened
   */
  public static boolean await(long nanos, Wait wait) {
    long endNanos = System.nanoTime() + nanos;
    boolean interrupted = false;
    try {
      while (true) {
        try {
          return wait.await(Math.max(0, endNanos - System.nanoTime()));
        } catch (InterruptedException e) {
          // The exception has cleared the flag, so the next attempt does wait.
          interrupted = true;
        }
      }
    } finally {
      if (interrupted) {
        Thread.currentThread().interrupt();
      }
    }
  }
}
