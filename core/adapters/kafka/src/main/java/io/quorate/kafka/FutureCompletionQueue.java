package io.quorate.kafka;

import java.util.Queue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.Executor;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.locks.LockSupport;

/**
 * Completes users' futures in order, so that dependent actions do not run on Kafka's threads. Kafka
 * confirms many messages at a time, and a separate task for each would cost more than the message.
 * Thread-safe.
 */
final class FutureCompletionQueue {
  /** A pause is this fraction of the producer's latency, so publishers hardly notice it. */
  private static final int PAUSE_DIVISOR = 64;

  private static final long SHORTEST_PAUSE_NANOS = TimeUnit.MICROSECONDS.toNanos(200);
  private static final long LONGEST_PAUSE_NANOS = TimeUnit.MILLISECONDS.toNanos(5);

  private final Executor callbacks;
  private final Executor pausing;
  private final Queue<Runnable> queue = new ConcurrentLinkedQueue<>();

  /** True if a task to process the queue is scheduled. */
  private final AtomicBoolean scheduled = new AtomicBoolean();

  /** 0 while the producer answers quickly. */
  private volatile long pauseNanos;

  /** {@code pausing} runs tasks that sleep; {@code callbacks} runs the users' code. */
  FutureCompletionQueue(Executor callbacks, Executor pausing) {
    this.callbacks = callbacks;
    this.pausing = pausing;
  }

  /** Completes {@code future} with {@code failure}, or with {@code value} if that is null. */
  <T> void complete(CompletableFuture<T> future, T value, Throwable failure) {
    if (future.getNumberOfDependents() == 0) {
      completeHere(future, value, failure);
      return;
    }
    queue.add(() -> completeHere(future, value, failure));
    if (!scheduled.get() && scheduled.compareAndSet(false, true)) {
      if (!offerAfterPause()) {
        handOver();
      }
    }
  }

  /** Schedules the queue's task after a pause; returns false if the producer has no backlog. */
  private boolean offerAfterPause() {
    return pauseNanos > 0 && offer(pausing, this::handOverLater);
  }

  /** Records the time that the producer needed for a message. */
  void answeredAfter(long nanos) {
    long pause = Math.min(nanos / PAUSE_DIVISOR, LONGEST_PAUSE_NANOS);
    pauseNanos = pause < SHORTEST_PAUSE_NANOS ? 0 : pause;
  }

  /** Pauses if the producer has a backlog, so that the next wake-up of a thread finds more work. */
  void gather() {
    LockSupport.parkNanos(pauseNanos);
  }

  private void handOverLater() {
    gather();
    handOver();
  }

  private void handOver() {
    if (!offer(callbacks, this::completeAll)) {
      // The environment has closed: complete the futures here rather than never.
      completeAll();
    }
  }

  private void completeAll() {
    scheduled.set(false);
    Runnable next = queue.poll();
    // A second task continues with the other futures if the action of one blocks.
    if (next != null
        && !queue.isEmpty()
        && scheduled.compareAndSet(false, true)
        && !offerAfterPause()
        && !offer(callbacks, this::completeAll)) {
      scheduled.set(false);
    }
    for (; next != null; next = queue.poll()) {
      next.run();
    }
  }

  /** Returns false if the executor has ended. */
  private static boolean offer(Executor executor, Runnable task) {
    try {
      executor.execute(task);
      return true;
    } catch (RejectedExecutionException e) {
      return false;
    }
  }

  private static <T> void completeHere(CompletableFuture<T> future, T value, Throwable failure) {
    if (failure == null) {
      future.complete(value);
    } else {
      future.completeExceptionally(KafkaExceptionMapper.cause(failure));
    }
  }
}
