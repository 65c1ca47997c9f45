package io.quorate.core.wal;

import io.quorate.core.EventLoop;
import io.quorate.core.lifecycle.LoopWakeup;
import io.quorate.core.storage.StorageException;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Optional;
import java.util.PriorityQueue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.RejectedExecutionException;

/**
 * Tells one event loop how far the log is durable and whether it has room: one task for all that
 * happened since the last. What the loop has been told, and what waits, belongs to the loop.
 */
final class LoopNotifier {
  private record Waiter(long position, CompletableFuture<Void> future) {}

  private final EventLoop loop;
  private final WriteAheadLog log;
  private final LoopWakeup news;
  private final List<DurabilityListener> listeners = new ArrayList<>();
  private final PriorityQueue<Waiter> waiters =
      new PriorityQueue<>(Comparator.comparingLong(Waiter::position));
  private long told;
  private boolean toldFull;
  private boolean toldFailure;

  LoopNotifier(EventLoop loop, WriteAheadLog log) {
    this.loop = loop;
    this.log = log;
    this.news = new LoopWakeup(loop, this::tell);
    this.told = log.durablePosition();
    this.toldFull = log.isFull();
  }

  /**
   * Returns whether the log has no room, as far as the loop knows: the same throughout each of its
   * turns.
   */
  boolean isFull() {
    return toldFull;
  }

  /** Adds a listener, which is told of a failure even if that is past; any thread. */
  void listen(DurabilityListener listener) {
    loop.execute(
        () -> {
          listeners.add(listener);
          if (toldFailure) {
            log.failure().ifPresent(listener::failed);
          }
        });
  }

  /** Completes once the log is durable at {@code position}. On the loop. */
  CompletableFuture<Void> await(long position) {
    CompletableFuture<Void> future = new CompletableFuture<>();
    if (position <= log.durablePosition()) {
      future.complete(null);
      return future;
    }
    Optional<StorageException> cause = log.failure();
    if (cause.isPresent()) {
      future.completeExceptionally(cause.get());
    } else {
      waiters.add(new Waiter(position, future));
    }
    return future;
  }

  /** There is news; any thread. */
  void wake() {
    // If the loop has ended, whoever waited there has been stopped with it.
    news.wake();
  }

  private void tell() {
    toldFull = log.isFull();
    long position = log.durablePosition();
    if (position > told) {
      told = position;
      for (DurabilityListener listener : List.copyOf(listeners)) {
        listener.durable(position);
      }
      while (!waiters.isEmpty() && waiters.peek().position() <= position) {
        waiters.poll().future().complete(null);
      }
    }
    log.failure().ifPresent(this::fail);
  }

  /** The loop has ended, so that its state is anybody's. */
  void end(StorageException cause) {
    try {
      loop.execute(() -> fail(cause));
    } catch (RejectedExecutionException e) {
      fail(cause);
    }
  }

  private void fail(StorageException cause) {
    if (toldFailure) {
      return;
    }
    toldFailure = true;
    for (DurabilityListener listener : List.copyOf(listeners)) {
      listener.failed(cause);
    }
    while (!waiters.isEmpty()) {
      waiters.poll().future().completeExceptionally(cause);
    }
  }
}
