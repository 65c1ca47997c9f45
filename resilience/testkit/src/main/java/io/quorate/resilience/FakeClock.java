package io.quorate.resilience;

import java.time.Duration;
import java.util.Comparator;
import java.util.PriorityQueue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.locks.ReentrantLock;
import java.util.function.LongSupplier;

/**
 * A clock and timer for tests: time stands still until the test advances it, so no test waits.
 *
 * <pre>{@code
 * FakeClock clock = new FakeClock();
 * Guard guard = Guard.named("ranker").time(clock, clock).breaker().build();
 * ...
 * clock.advance(Duration.ofSeconds(30)); // time-outs, retries and probes that are due run now
 * }</pre>
 *
 * <p>Pauses between attempts of synchronous calls advance the clock too. Any thread may read the
 * clock and schedule tasks; tasks run on the thread that advances it.
 */
public final class FakeClock implements LongSupplier, Timer {
  private record Task(long dueNanos, long number, Runnable action) {}

  private final ReentrantLock lock = new ReentrantLock();

  // Guarded by the lock.
  private final PriorityQueue<Task> tasks =
      new PriorityQueue<>(Comparator.comparingLong(Task::dueNanos).thenComparingLong(Task::number));
  private long scheduled;

  private volatile long nowNanos;

  /** Nanoseconds by which the clock has been advanced since it was created. */
  @Override
  public long getAsLong() {
    return nowNanos;
  }

  @Override
  public Runnable schedule(long delayNanos, Runnable action) {
    if (delayNanos < 0) {
      throw new IllegalArgumentException("delayNanos must be at least 0, was " + delayNanos);
    }
    lock.lock();
    try {
      long dueNanos = nowNanos + Math.min(delayNanos, Long.MAX_VALUE - nowNanos);
      Task task = new Task(dueNanos, scheduled++, action);
      tasks.add(task);
      return () -> cancel(task);
    } finally {
      lock.unlock();
    }
  }

  private void cancel(Task task) {
    lock.lock();
    try {
      tasks.remove(task);
    } finally {
      lock.unlock();
    }
  }

  /** Advances the clock. Runs each task at the time at which it is due. */
  public void advance(Duration duration) {
    if (duration.isNegative()) {
      throw new IllegalArgumentException("duration must not be negative, was " + duration);
    }
    advance(duration.toNanos());
  }

  private void advance(long nanos) {
    long untilNanos = nowNanos + nanos;
    for (Task next = next(untilNanos); next != null; next = next(untilNanos)) {
      next.action.run();
    }
  }

  /**
   * Advances the clock to the next task due by {@code untilNanos}, or to that time if there is
   * none.
   */
  private Task next(long untilNanos) {
    lock.lock();
    try {
      Task next = tasks.peek();
      boolean isDue = next != null && next.dueNanos <= untilNanos;
      nowNanos = Math.max(nowNanos, isDue ? next.dueNanos : untilNanos);
      return isDue ? tasks.poll() : null;
    } finally {
      lock.unlock();
    }
  }

  /** Advances the clock instead of suspending the calling thread. */
  @Override
  public void sleep(long nanos) {
    advance(nanos);
  }

  /** Advances the clock from task to task until {@code future} is done. */
  @Override
  public void await(CompletableFuture<?> future) {
    while (!future.isDone()) {
      advance(nanosToNextTask(future));
    }
  }

  private long nanosToNextTask(CompletableFuture<?> future) {
    lock.lock();
    try {
      if (tasks.isEmpty()) {
        throw new IllegalStateException("no scheduled task is left that could complete " + future);
      }
      return Math.max(0, tasks.peek().dueNanos - nowNanos);
    } finally {
      lock.unlock();
    }
  }

  /** The number of scheduled tasks. 0 once all calls have ended: no timer is left behind. */
  public int pendingTasks() {
    lock.lock();
    try {
      return tasks.size();
    } finally {
      lock.unlock();
    }
  }
}
