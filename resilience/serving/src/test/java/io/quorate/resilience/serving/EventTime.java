package io.quorate.resilience.serving;

import io.quorate.resilience.Timer;
import java.util.Comparator;
import java.util.PriorityQueue;
import java.util.Random;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.LongSupplier;

/** Virtual time on one thread. A task may take time by a nested {@link #pass}. */
final class EventTime implements LongSupplier, Timer {
  private record Event(long atNanos, long order, AtomicReference<Runnable> task) {}

  private final PriorityQueue<Event> events =
      new PriorityQueue<>(Comparator.comparingLong(Event::atNanos).thenComparingLong(Event::order));
  private long nowNanos;
  private long order;

  @Override
  public long getAsLong() {
    return nowNanos;
  }

  double seconds() {
    return nowNanos / 1e9;
  }

  @Override
  public Runnable schedule(long delayNanos, Runnable task) {
    Event event =
        new Event(nowNanos + Math.min(delayNanos, 1L << 60), order++, new AtomicReference<>(task));
    events.add(event);
    return () -> event.task().set(() -> {});
  }

  @Override
  public Executor executor() {
    return task -> schedule(0, task);
  }

  void pass(double seconds) {
    long endNanos = nowNanos + (long) (seconds * 1e9);
    while (!events.isEmpty() && events.peek().atNanos() <= endNanos) {
      Event event = events.remove();
      nowNanos = Math.max(nowNanos, event.atNanos());
      event.task().get().run();
    }
    nowNanos = Math.max(nowNanos, endNanos);
  }

  /** Runs {@code task} at random times, {@code rate} times a second on average. */
  void repeat(double rate, Random random, Runnable task) {
    schedule(
        (long) (-1e9 * Math.log(1 - random.nextDouble()) / rate),
        () -> {
          repeat(rate, random, task);
          task.run();
        });
  }

  /** Completes after some time; fails if {@code result} is an exception. */
  CompletableFuture<Object> answer(double seconds, Object result) {
    CompletableFuture<Object> answer = new CompletableFuture<>();
    schedule(
        (long) (seconds * 1e9),
        () -> {
          if (result instanceof Exception failure) {
            answer.completeExceptionally(failure);
          } else {
            answer.complete(result);
          }
        });
    return answer;
  }
}
