package io.quorate.resilience;

import io.quorate.resilience.cache.InsertionOrderList;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.LongAdder;
import java.util.concurrent.locks.ReentrantLock;
import java.util.function.LongSupplier;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Callers that wait for a permit of one limit, in order of arrival. While the queue is not empty,
 * other callers are refused, so no caller overtakes another.
 *
 * <p>A waiter is a future of a token; 0 means that its time-out has passed. If a caller cancels the
 * future, or the permit comes too late, the permit passes to the next waiter.
 */
final class PermitQueue {
  /**
   * The limit that provides the permits. Called with the queue's lock held; must not call the
   * queue.
   */
  interface Source {
    /** Takes {@code permits}; returns a token, or 0 or less if there are too few. */
    long take(int permits, long nowNanos);

    /** Takes back an unused token. */
    void putBack(long token, long nowNanos);

    /**
     * The delay after which {@code permits} may be available even if none is returned; 0 if never.
     */
    long askAgainNanos(int permits, long nowNanos);

    /** The shortest possible wait for {@code permits} behind {@code ahead} other waiters. */
    default long soonestNanos(int permits, long ahead, long nowNanos) {
      return 0;
    }
  }

  private static final Logger log = LoggerFactory.getLogger(PermitQueue.class);

  /** Limit for waiting callers; further ones are refused. */
  static final int MOST = 10_000;

  /** A waiting caller. */
  private static final class Waiter extends CompletableFuture<Long> {
    private final int permits;
    private final LongSupplier clock;
    private final Timer timer;

    /** Guarded by the queue's lock. */
    private InsertionOrderList.Place<Waiter> place;

    Waiter(int permits, LongSupplier clock, Timer timer) {
      this.permits = permits;
      this.clock = clock;
      this.timer = timer;
    }
  }

  private final Source source;
  private final ReentrantLock lock = new ReentrantLock();
  // Guarded by the lock.
  private final InsertionOrderList<Waiter> waiters = new InsertionOrderList<>();
  private Runnable cancelLook;
  private long permitsAwaited;

  private final LongAdder expired = new LongAdder();

  /** Written with the lock held. */
  private volatile int size;

  PermitQueue(Source source) {
    this.source = source;
  }

  /** Returns whether callers wait, so that others must not take a permit now. */
  boolean isOccupied() {
    return size != 0;
  }

  int size() {
    return size;
  }

  /** The number of callers whose wait timed out. */
  long expired() {
    return expired.sum();
  }

  /** Takes a token if one is available and no caller waits; returns 0 or less otherwise. */
  long tryNow(int permits, long nowNanos) {
    return isOccupied() ? 0 : source.take(permits, nowNanos);
  }

  /**
   * Waits for {@code permits}, at most {@code longestNanos}; cancel the future to stop waiting.
   *
   * @return completes on the thread that returned the permit: dependent work must move to another
   */
  CompletableFuture<Long> enter(int permits, long longestNanos, LongSupplier clock, Timer timer) {
    Waiter waiter = new Waiter(permits, clock, timer);
    long nowNanos = clock.getAsLong();
    lock.lock();
    try {
      boolean inVain = source.soonestNanos(permits, permitsAwaited, nowNanos) > longestNanos;
      if (inVain || size == MOST) {
        expired.increment();
        return CompletableFuture.completedFuture(0L);
      }
      waiter.place = waiters.add(waiter);
      permitsAwaited += permits;
      size++;
    } finally {
      lock.unlock();
    }
    // A permit may have been returned just before this waiter became visible.
    serve(nowNanos);
    if (!waiter.isDone()) {
      bound(waiter, longestNanos);
    }
    return waiter;
  }

  private void bound(Waiter waiter, long longestNanos) {
    Runnable cancelTimeout = () -> {};
    if (longestNanos > 0) {
      try {
        cancelTimeout = waiter.timer.schedule(longestNanos, () -> expire(waiter));
      } catch (RuntimeException e) {
        log.warn("no timer for a waiting call, the call is refused", e);
        expire(waiter);
      }
    } else {
      expire(waiter);
    }
    Runnable cancel = cancelTimeout;
    waiter.handle((token, cancelled) -> {
      cancel.run();
      leave(waiter);
      return null;
    });
  }

  private void expire(Waiter waiter) {
    if (waiter.complete(0L)) {
      expired.increment();
    }
  }

  private void leave(Waiter waiter) {
    boolean heldOthersUp;
    lock.lock();
    try {
      // The next waiter may need fewer permits.
      heldOthersUp = waiter.permits > 1 && waiters.first() == waiter;
      remove(waiter);
      if (size == 0) {
        cancelLook();
      }
    } finally {
      lock.unlock();
    }
    if (heldOthersUp) {
      changed();
    }
  }

  private void remove(Waiter waiter) {
    if (waiters.remove(waiter.place)) {
      permitsAwaited -= waiter.permits;
      size--;
    }
  }

  /** Recomputes all delays after a change of the limit. */
  void changed() {
    Waiter first;
    lock.lock();
    try {
      cancelLook();
      first = waiters.first();
    } finally {
      lock.unlock();
    }
    if (first != null) {
      serve(first.clock.getAsLong());
    }
  }

  /** Passes available permits to waiters. Call this whenever a permit may have become available. */
  void serve(long nowNanos) {
    while (size != 0) {
      Waiter next;
      long token;
      lock.lock();
      try {
        next = waiters.first();
        if (next == null) {
          return;
        }
        token = source.take(next.permits, nowNanos);
        if (token <= 0) {
          lookAgain(next, nowNanos);
          return;
        }
        remove(next);
      } finally {
        lock.unlock();
      }
      if (!next.complete(token)) {
        source.putBack(token, nowNanos);
      }
    }
  }

  /** Schedules another attempt if permits become available with time. */
  private void lookAgain(Waiter first, long nowNanos) {
    long nanos = source.askAgainNanos(first.permits, nowNanos);
    if (nanos > 0 && cancelLook == null) {
      try {
        cancelLook = first.timer.schedule(nanos, () -> look(first.clock));
      } catch (RuntimeException e) {
        // Must not fail the caller that returns a permit; waiters still have their time-out.
        log.warn("no timer for waiting calls", e);
      }
    }
  }

  private void look(LongSupplier clock) {
    lock.lock();
    try {
      cancelLook = null;
    } finally {
      lock.unlock();
    }
    serve(clock.getAsLong());
  }

  private void cancelLook() {
    if (cancelLook != null) {
      cancelLook.run();
      cancelLook = null;
    }
  }
}
