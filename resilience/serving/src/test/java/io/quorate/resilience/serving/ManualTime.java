package io.quorate.resilience.serving;

import io.quorate.resilience.Timer;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.List;
import java.util.TreeMap;
import java.util.concurrent.Executor;
import java.util.function.LongSupplier;

/** A clock that the test advances, and an executor that runs tasks on request. */
final class ManualTime implements LongSupplier, Timer {
  static final long MILLI = 1_000_000;

  private final TreeMap<Long, Deque<Runnable>> due = new TreeMap<>();
  private final Deque<Runnable> tasks = new ArrayDeque<>();
  private long nowNanos;

  @Override
  public long getAsLong() {
    return nowNanos;
  }

  @Override
  public Runnable schedule(long delayNanos, Runnable task) {
    Deque<Runnable> then = due.computeIfAbsent(nowNanos + delayNanos, time -> new ArrayDeque<>());
    then.add(task);
    return () -> then.remove(task);
  }

  @Override
  public Executor executor() {
    return tasks::add;
  }

  void pass(long nanos) {
    nowNanos += nanos;
    while (!due.isEmpty() && due.firstKey() <= nowNanos) {
      List.copyOf(due.pollFirstEntry().getValue()).forEach(Runnable::run);
    }
  }

  /** Runs all submitted tasks, and those that they submit. */
  void run() {
    for (Runnable task = tasks.poll(); task != null; task = tasks.poll()) {
      task.run();
    }
  }
}
