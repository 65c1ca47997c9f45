package io.quorate.core.runtime;

import java.util.ArrayDeque;
import java.util.Objects;
import java.util.Queue;
import java.util.concurrent.Executor;

/**
 * A second route for tasks that must not wait for blocked callbacks. Each task takes its place in
 * the ordinary queue, which keeps the order and needs no further thread. If that queue is
 * congested, {@link #open} moves the waiting tasks to reserve threads. Each task runs once.
 * Thread-safe.
 */
final class CallbackBypass implements Executor {
  private final Executor ordinary;
  private final ElasticThreads reserve;

  /** The tasks that may not have begun, oldest first. Guarded by this. */
  private final Queue<Entry> waiting = new ArrayDeque<>();

  CallbackBypass(Executor ordinary, ElasticThreads reserve) {
    this.ordinary = ordinary;
    this.reserve = reserve;
  }

  ElasticThreads reserve() {
    return reserve;
  }

  @Override
  public void execute(Runnable task) {
    Entry entry = new Entry(Objects.requireNonNull(task, "task"));
    synchronized (this) {
      waiting.add(entry);
    }
    ordinary.execute(entry);
  }

  /** Passes the waiting tasks to the reserve threads. */
  void open() {
    synchronized (this) {
      if (waiting.isEmpty()) {
        return;
      }
      waiting.forEach(reserve::add);
      waiting.clear();
    }
    reserve.attend();
  }

  private synchronized Runnable take(Entry entry) {
    Runnable task = entry.task;
    entry.task = null;
    while (!waiting.isEmpty() && waiting.peek().task == null) {
      waiting.remove();
    }
    return task;
  }

  private final class Entry implements Runnable {
    /** Null once a thread has taken it. */
    private Runnable task;

    Entry(Runnable task) {
      this.task = task;
    }

    @Override
    public void run() {
      Runnable taken = take(this);
      if (taken != null) {
        taken.run();
      }
    }
  }
}
