package io.quorate.resilience.serving;

import io.quorate.resilience.Timer;
import java.util.ArrayList;
import java.util.List;
import java.util.Queue;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.Executor;
import java.util.concurrent.atomic.AtomicBoolean;

/**
 * Runs the steps of a task one at a time on an executor. While one thread completes the futures of
 * a step, another one runs the next step: a continuation that blocks delays no later step, and the
 * other futures of its step for a moment only.
 */
final class SerialStepRunner {
  /** The task. Its steps see the changes of earlier steps without further synchronization. */
  interface Task {
    /** Runs a step, and adds actions to be run after it to {@code completions}. */
    void step(List<Runnable> completions);

    /** Returns whether there is anything left to do; called by any thread. */
    boolean hasMore();

    /** The time until the last step ends; positive only on a simulated clock. */
    long busyNanos();

    /** Ends everything that is left, because the executor does not accept the task. */
    void refuse(RuntimeException reason);
  }

  /** The time after which another thread helps to complete the futures of a step. */
  private static final long TIMEOUT_NANOS = 5_000_000;

  private final Task task;
  private final Timer timer;
  private final Executor executor;
  private final AtomicBoolean running = new AtomicBoolean();

  SerialStepRunner(Task task, Timer timer) {
    this.task = task;
    this.timer = timer;
    this.executor = timer.executor();
  }

  boolean isIdle() {
    return !running.get();
  }

  /** Runs steps until none is left, unless another thread does; returns false in that case. */
  boolean start() {
    boolean isIdle = isIdle() && running.compareAndSet(false, true);
    if (isIdle) {
      try {
        long busyNanos = task.busyNanos();
        if (busyNanos > 0) {
          timer.schedule(busyNanos, () -> executor.execute(this::run));
        } else {
          executor.execute(this::run);
        }
      } catch (RuntimeException e) {
        do {
          task.refuse(e);
        } while (goesOn());
      }
    }
    return isIdle;
  }

  private void run() {
    boolean goesOn;
    do {
      List<Runnable> completions = new ArrayList<>();
      task.step(completions);
      goesOn = goesOn() && !isHandedOver();
      complete(new ConcurrentLinkedQueue<>(completions));
    } while (goesOn);
  }

  private void complete(Queue<Runnable> completions) {
    Runnable next = completions.poll();
    Runnable cancelHelp = completions.isEmpty() ? () -> {} : planHelp(completions);
    for (; next != null; next = completions.poll()) {
      next.run();
    }
    cancelHelp.run();
  }

  private Runnable planHelp(Queue<Runnable> completions) {
    try {
      return timer.schedule(TIMEOUT_NANOS, () -> executor.execute(() -> complete(completions)));
    } catch (RuntimeException e) {
      return () -> {}; // A timer that has been shut down: this thread completes all futures.
    }
  }

  /** Returns whether a step is left. If not, any thread may start again. */
  private boolean goesOn() {
    if (task.hasMore()) {
      return true;
    }
    running.set(false);
    return task.hasMore() && running.compareAndSet(false, true);
  }

  /** Lets another thread go on; returns false if the executor has none. */
  private boolean isHandedOver() {
    Next next = new Next();
    try {
      executor.execute(next);
    } catch (RuntimeException e) {
      return false; // An executor that has been shut down: this thread finishes the work.
    }
    next.isHandedOver = true;
    return !next.isInPlace;
  }

  /** Runs the next steps, unless the executor runs tasks in place. */
  private final class Next implements Runnable {
    private final Thread from = Thread.currentThread();
    // Both are used by that thread only.
    private boolean isHandedOver;
    private boolean isInPlace;

    @Override
    public void run() {
      if (Thread.currentThread() == from && !isHandedOver) {
        isInPlace = true;
      } else {
        SerialStepRunner.this.run();
      }
    }
  }
}
