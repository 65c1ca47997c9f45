package io.quorate.resilience.serving;

import java.util.List;
import java.util.Map;
import java.util.NavigableMap;
import java.util.Queue;
import java.util.TreeMap;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.locks.ReentrantLock;
import java.util.function.LongSupplier;
import java.util.function.Supplier;

/**
 * The waiting requests of a {@link Batcher}, and the order in which they are served. Thread-safe.
 * Operations on one request take O(log n). An arrival takes no lock while the queue has room.
 *
 * <p>The oldest request normally goes first. Under overload, its caller is about to leave, so the
 * newest goes first instead. A request that has outlasted the lost ones has a more patient caller,
 * and is never overtaken.
 *
 * <p>When the order of arrival is tried again, the backlog of the overload is deferred: it is
 * served only while no later request waits. Otherwise its losses would begin the next overload at
 * once.
 *
 * @param <R> the type of requests and barriers
 */
final class BatchQueue<R extends BatchQueue.Item> {
  /** A request or a barrier. The queue sets and guards the fields that are not final. */
  static class Item {
    final int rows;
    long sequence;
    long arrivedNanos;

    Item(int rows) {
      this.rows = rows;
    }
  }

  /** Up to this share of the callers' timeout, the oldest request is not at risk. */
  private static final double SAFE_WAIT = 0.25;

  /** From this multiple of the callers' timeout on, a request has outlasted the lost ones. */
  private static final double PATIENT_WAIT = 1.1;

  private final int capacity;
  private final LongSupplier clock;
  private final ReentrantLock lock = new ReentrantLock();
  private final QueueOverloadDetector overload;

  /** Requests that the next holder of the lock moves to {@link #requests}. */
  private final Queue<R> arrivals = new ConcurrentLinkedQueue<>();

  private final NavigableMap<Long, R> requests = new TreeMap<>();
  private final Queue<R> barriers = new ConcurrentLinkedQueue<>();
  private long nextSequence;

  /** Requests with a lower sequence number are deferred; 0 during an overload. */
  private long deferredBelow;

  /** The waiting requests, including arrivals; at most the capacity. */
  private final AtomicInteger size = new AtomicInteger();

  /** The callers' timeout as of the last batch, if the queue was overloaded then; else 0. */
  private volatile long overloadTimeoutNanos;

  BatchQueue(int capacity, LongSupplier clock) {
    this.capacity = capacity;
    this.clock = clock;
    this.overload = new QueueOverloadDetector(clock.getAsLong());
  }

  /** The number of waiting requests, without barriers. */
  int size() {
    return size.get();
  }

  /** The time after which callers leave, while the queue is overloaded; 0 at other times. */
  long overloadTimeoutNanos() {
    return overloadTimeoutNanos;
  }

  boolean isEmpty() {
    return size.get() == 0 && barriers.isEmpty();
  }

  List<R> requests() {
    lockAndSort();
    try {
      return List.copyOf(requests.values());
    } finally {
      lock.unlock();
    }
  }

  /** Adds a request; returns false if the queue is full. */
  boolean offer(R request) {
    request.arrivedNanos = clock.getAsLong();
    if (size.getAndUpdate(now -> now < capacity ? now + 1 : now) < capacity) {
      return arrivals.add(request);
    }
    lockAndSort();
    try {
      overload.arrived(capacity, request.arrivedNanos);
      return false;
    } finally {
      lock.unlock();
    }
  }

  /** Adds a barrier, which follows all earlier requests and precedes all later ones. */
  void addBarrier(R barrier) {
    lockAndSort();
    try {
      barrier.sequence = nextSequence++;
      barriers.add(barrier);
    } finally {
      lock.unlock();
    }
  }

  /** Removes the first barrier; returns null if there is none, or a request precedes it. */
  R pollBarrier() {
    lockAndSort();
    try {
      return barriers.isEmpty() || requests.lowerKey(barriers.peek().sequence) != null
          ? null
          : barriers.poll();
    } finally {
      lock.unlock();
    }
  }

  /** Removes the oldest request or barrier; returns null if there is none. */
  R pollOldest() {
    lockAndSort();
    try {
      R oldest = pollBarrier();
      if (oldest == null && !requests.isEmpty()) {
        oldest = requests.firstEntry().getValue();
        remove(oldest);
      }
      return oldest;
    } finally {
      lock.unlock();
    }
  }

  /** Runs the calls of {@link #poll} for one batch, with one turn of the lock. */
  <V> V takeBatch(Supplier<V> polls) {
    lockAndSort();
    try {
      if (overload.beginBatch(clock.getAsLong())) {
        deferredBelow = nextSequence;
      }
      overloadTimeoutNanos = overload.isOverloaded() ? overload.timeoutNanos() : 0;
      return polls.get();
    } finally {
      lock.unlock();
    }
  }

  /** Removes the next request before the first barrier; null if none, or if it has more rows. */
  R poll(int maxRows) {
    lockAndSort();
    try {
      NavigableMap<Long, R> eligible =
          barriers.isEmpty() ? requests : requests.headMap(barriers.peek().sequence, false);
      if (eligible.isEmpty()) {
        return null;
      }
      R next = choose(eligible);
      return next.rows <= maxRows && remove(next) ? next : null;
    } finally {
      lock.unlock();
    }
  }

  private R choose(NavigableMap<Long, R> eligible) {
    R oldest = eligible.firstEntry().getValue();
    if (!overload.isOverloaded() && oldest.sequence >= deferredBelow) {
      return oldest;
    }
    long waitedNanos = clock.getAsLong() - oldest.arrivedNanos;
    if (waitedNanos <= SAFE_WAIT * overload.timeoutNanos()
        || waitedNanos >= PATIENT_WAIT * overload.timeoutNanos()) {
      return oldest;
    }
    Map.Entry<Long, R> inOrder =
        overload.isOverloaded() ? null : eligible.ceilingEntry(deferredBelow);
    return (inOrder == null ? eligible.lastEntry() : inOrder).getValue();
  }

  /**
   * Records that a request has ended without an answer of the model, and removes it.
   *
   * @return false if the request had already left the queue
   */
  boolean lose(R request) {
    lockAndSort();
    try {
      long nowNanos = clock.getAsLong();
      long waitedNanos = nowNanos - request.arrivedNanos;
      Long older = requests.lowerKey(request.sequence);
      // A caller that leaves before an earlier one is merely less patient.
      boolean wasNext =
          request.sequence >= deferredBelow
              ? older == null || older < deferredBelow
              : older == null && waitedNanos >= PATIENT_WAIT * overload.timeoutNanos();
      if (wasNext) {
        overload.lost(waitedNanos, nowNanos);
        if (overload.isOverloaded()) {
          deferredBelow = 0;
        }
      }
      return remove(request);
    } finally {
      lock.unlock();
    }
  }

  private boolean remove(R request) {
    boolean isRemoved = requests.remove(request.sequence) != null;
    if (isRemoved) {
      size.decrementAndGet();
    }
    return isRemoved;
  }

  private void lockAndSort() {
    lock.lock();
    for (R request = arrivals.poll(); request != null; request = arrivals.poll()) {
      overload.arrived(requests.size(), request.arrivedNanos);
      request.sequence = nextSequence++;
      requests.put(request.sequence, request);
    }
  }
}
