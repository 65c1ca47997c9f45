package io.quorate.resilience;

import java.util.Map;
import java.util.concurrent.ConcurrentNavigableMap;
import java.util.concurrent.ConcurrentSkipListMap;
import java.util.concurrent.atomic.AtomicLong;

/**
 * The tasks of a timer, by their due times. Thread-safe without a lock: a lock would queue the
 * timer's thread behind virtual threads, each of which must first wait for a carrier.
 */
final class TimerQueue {
  /** Over a century, and short enough that any two due times can be subtracted. */
  private static final long MAX_DELAY_NANOS = Long.MAX_VALUE / 2;

  /** The place of a task. Tasks with the same due time keep the order of their addition. */
  record Ticket(long dueNanos, long number) implements Comparable<Ticket> {
    @Override
    public int compareTo(Ticket other) {
      // Subtracts before it compares, since the clock may wrap around.
      long laterNanos = dueNanos - other.dueNanos;
      return laterNanos != 0 ? Long.signum(laterNanos) : Long.compare(number, other.number);
    }
  }

  private final ConcurrentNavigableMap<Ticket, Runnable> tasks = new ConcurrentSkipListMap<>();
  private final AtomicLong added = new AtomicLong();

  Ticket add(long nowNanos, long delayNanos, Runnable task) {
    long dueNanos = nowNanos + Math.clamp(delayNanos, 0, MAX_DELAY_NANOS);
    Ticket ticket = new Ticket(dueNanos, added.incrementAndGet());
    tasks.put(ticket, task);
    return ticket;
  }

  void remove(Ticket ticket) {
    tasks.remove(ticket);
  }

  /** Removes and returns the first task if it is due; otherwise returns null. */
  Runnable pollDue(long nowNanos) {
    Map.Entry<Ticket, Runnable> first = tasks.firstEntry();
    boolean isDue = first != null && first.getKey().dueNanos - nowNanos <= 0;
    return isDue ? tasks.remove(first.getKey()) : null;
  }

  /** The time until the first task is due, up to {@code maxNanos}; negative if it is overdue. */
  long delayNanos(long nowNanos, long maxNanos) {
    Map.Entry<Ticket, Runnable> first = tasks.firstEntry();
    return first == null ? maxNanos : Math.min(maxNanos, first.getKey().dueNanos - nowNanos);
  }

  boolean isEmpty() {
    return tasks.isEmpty();
  }

  /** The number of all tasks so far. */
  long added() {
    return added.get();
  }
}
