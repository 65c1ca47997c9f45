package io.quorate.core.lifecycle;

import java.util.Objects;
import java.util.concurrent.Executor;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.atomic.AtomicBoolean;

/**
 * Schedules one task on an event loop, once for all calls before it begins. Useful for a queue that
 * any thread fills and the loop empties: the task sees everything queued before {@link #wake}.
 * Thread-safe.
 */
public final class LoopWakeup {
  private final Executor loop;
  private final Runnable task;
  private final AtomicBoolean due = new AtomicBoolean();

  /** Runs {@code task} on {@code loop}. */
  public LoopWakeup(Executor loop, Runnable task) {
    this.loop = Objects.requireNonNull(loop, "loop");
    this.task = Objects.requireNonNull(task, "task");
  }

  /**
   * Schedules the task; returns false if the loop has ended, so that the task will not run any
   * more.
   */
  public boolean wake() {
    if (due.get() || !due.compareAndSet(false, true)) {
      return true;
    }
    try {
      loop.execute(this::run);
      return true;
    } catch (RejectedExecutionException e) {
      due.set(false);
      return false;
    }
  }

  private void run() {
    // Must come first: a call while the task runs then schedules it again.
    due.set(false);
    task.run();
  }
}
