package io.quorate.resilience.serving;

import java.util.ArrayDeque;
import java.util.Deque;
import java.util.List;
import java.util.Map;
import java.util.NavigableMap;
import java.util.TreeMap;
import java.util.concurrent.locks.ReentrantLock;
import java.util.function.LongSupplier;

/**
 * The waiting requests of a {@link Batcher}, and the order in which they are served. Thread-safe.
 * Operations on one request take O(log n).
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
  private final NavigableMap<Long, R> requests = new TreeMap<>();
  private final Deque<R> barriers = new ArrayDeque<>();
  private long nextSequence;

  /** Requests with a lower sequence number are deferred; 0 during an overload. */
  private long deferredBelow;

  /** The size of {@link #requests}, for readers without the lock. */
  private volatile int size;

  /** The callers' timeout as of the last batch, if the queue was overloaded then; else 0. */
  private volatile long overloadTimeoutNanos;

  BatchQueue(int capacity, LongSupplier clock) {
    this.capacity = capacity;
    this.clock = clock;
    this.overload = new QueueOverloadDetector(clock.getAsLong());
  }

  /** The number of waiting requests, without barriers. */
  int size() {
    return size;
  }

  /** The time after which callers leave, while the queue is overloaded; 0 at other times. */
  long overloadTimeoutNanos() {
    return overloadTimeoutNanos;
  }

  boolean isEmpty() {
    lock.lock();
    try {
      return requests.isEmpty() && barriers.isEmpty();
    } finally {
      lock.unlock();
    }
  }

  List<R> requests() {
    lock.lock();
    try {
      return List.copyOf(requests.values());
    } finally {
      lock.unlock();
    }
  }

  /** Adds a request; returns false if the queue is full. */
  boolean offer(R request) {
    lock.lock();
    try {
      request.arrivedNanos = clock.getAsLong();
      overload.arrived(size, request.arrivedNanos);
      if (size >= capacity) {
        return false;
      }
      request.sequence = nextSequence++;
      requests.put(request.sequence, request);
      size = requests.size();
      return true;
    } finally {
      lock.unlock();
    }
  }

  /** Adds a barrier, which follows all earlier requests and precedes all later ones. */
  void addBarrier(R barrier) {
    lock.lock();
    try {
      barrier.sequence = nextSequence++;
      barriers.add(barrier);
    } finally {
      lock.unlock();
    }
  }

  /** Removes the first barrier; returns null if there is none, or a request precedes it. */
  R pollBarrier() {
    lock.lock();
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
    lock.lock();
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

  /** Must precede the calls of {@link #poll} for each batch. */
  void beginBatch() {
    lock.lock();
    try {
      if (overload.beginBatch(clock.getAsLong())) {
        deferredBelow = nextSequence;
      }
      overloadTimeoutNanos = overload.isOverloaded() ? overload.timeoutNanos() : 0;
    } finally {
      lock.unlock();
    }
  }

  /** Removes the next request before the first barrier; null if none, or if it has more rows. */
  R poll(int maxRows) {
    lock.lock();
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
    lock.lock();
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
    size = requests.size();
    return isRemoved;
  }
}
