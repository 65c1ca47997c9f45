package io.quorate.models;

import io.quorate.core.Environment;
import io.quorate.core.lifecycle.Scope;
import java.util.Deque;
import java.util.concurrent.ConcurrentLinkedDeque;
import java.util.concurrent.Executor;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.atomic.AtomicInteger;

/** A node's timers and threads, for the model server. No task waits for another one. */
final class ModelServerTimer implements io.quorate.resilience.Timer {
  private final Environment environment;
  private final Scope scope;

  /** The executors without a task, the last used first. */
  private final Deque<Executor> idle = new ConcurrentLinkedDeque<>();

  private final AtomicInteger count = new AtomicInteger();

  ModelServerTimer(Environment environment, Scope scope) {
    this.environment = environment;
    this.scope = scope;
  }

  @Override
  public Runnable schedule(long delayNanos, Runnable task) {
    // The task may complete a user's future, so it must leave the event loop.
    return scope.schedule(delayNanos, () -> execute(task))::cancel;
  }

  @Override
  public Executor executor() {
    return this::execute;
  }

  private void execute(Runnable task) {
    Executor free = idle.poll();
    Executor lane =
        free != null ? free : environment.blockingExecutor("models-" + count.getAndIncrement());
    try {
      lane.execute(() -> {
        try {
          task.run();
        } finally {
          // A simulated task takes its time after it has returned, so this must be a second
          // task.
          release(lane);
        }
      });
    } catch (RejectedExecutionException closed) {
      task.run();
    }
  }

  private void release(Executor lane) {
    try {
      lane.execute(() -> idle.push(lane));
    } catch (RejectedExecutionException closed) {
      idle.push(lane);
    }
  }
}
