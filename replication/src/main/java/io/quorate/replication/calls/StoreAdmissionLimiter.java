package io.quorate.replication.calls;

import io.quorate.core.Environment;
import io.quorate.core.callback.CallerBackpressure;
import io.quorate.core.transport.tcp.NettyThreads;
import java.util.LinkedHashSet;
import java.util.SequencedSet;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.Semaphore;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicLong;

/**
 * Limits the number of operations in flight at a store, and makes callers wait at the limit.
 *
 * <p>The limit is the work that the store completes in a quarter of a second, plus the work that is
 * on its way to distant replicas. A large value counts as several operations. A thread that exceeds
 * the limit waits, so that a plain loop of writes succeeds without time-outs, and large values do
 * not fill the heap. The limit follows the measured throughput: low on a busy machine, high on a
 * fast one. Callers on an event loop of the library or of Netty, or with {@link
 * CallerBackpressure#REFUSE}, never wait: up to {@code most} operations may be in flight there, and
 * further ones are refused. Call {@link #leave} on the store's event loop; all other methods are
 * thread-safe.
 */
public final class StoreAdmissionLimiter {
  /**
   * The number of operations that never wait. The limit rises above this number only after some
   * operations have been answered.
   */
  private static final int FREE = 64;

  /** The limit while the store answers nothing; these operations fail at their deadlines. */
  private static final int STALLED = 1_024;

  /** Callers wait while the values in flight take more than this fraction of the heap. */
  private static final int SHARE_OF_HEAP = 16;

  /** Non-blocking calls are refused at this multiple of that memory, above any bulk operation. */
  private static final int REFUSED_SHARES = 4;

  private static final long MEASURE_NANOS = 100_000_000;
  private static final long STALLED_NANOS = 1_000_000_000;

  /** The longest wait; after it, the operation begins regardless of the limit. */
  private static final long MAX_WAIT_NANOS = 10_000_000_000L;

  private static final long SLICE_MILLIS = 5;
  private static final long QUEUE_NANOS = 250_000_000;
  private static final int LOOK_EVERY = 64;
  private static final int BYTES_PER_OPERATION = 16 << 10;

  private final Environment environment;
  private final int most;
  private final boolean mayWait;

  /** The operations and bytes of all {@linkplain #lane lanes} together. */
  private final AtomicInteger inFlight;

  private final AtomicLong bytes;

  /** The weight of this lane's operations. */
  private final AtomicInteger load = new AtomicInteger();

  private final long maxBytes = Runtime.getRuntime().maxMemory() / SHARE_OF_HEAP;

  /**
   * The callers that wait, each with the signal that it has become the first. Only the first one
   * polls, so a waiter costs nothing until then. Guarded by itself.
   */
  private final SequencedSet<CountDownLatch> waiters = new LinkedHashSet<>();

  private volatile boolean hasWaiters;

  /** Wakes the first waiter. */
  private final Semaphore turn = new Semaphore(0);

  /** The current limit for {@link #load}. */
  private volatile int window = FREE;

  /** True if the clock stands still while a thread waits, as in the simulator. */
  private volatile boolean timeStands;

  /** True if a caller has waited for a second without any answer from the store. */
  private volatile boolean stalled;

  private volatile long answered;
  private long measuredAnswers;
  private long measuredAtNanos;
  private long unmeasured;
  private double weightedNanos;

  /** The mean latency without a queue. */
  private long baseNanos;

  /** The result of {@link #enter}. */
  public enum Entry {
    WITHIN_LIMIT,
    /** Admitted because its caller cannot wait, or has waited in vain. */
    BEYOND_LIMIT,
    REFUSED,
    /** Refused because its time-out has passed while its caller waited. */
    TIMED_OUT;

    public boolean isRefused() {
      return this == REFUSED || this == TIMED_OUT;
    }
  }

  /**
   * Creates an admission with no operations in flight.
   *
   * @param most the absolute limit for operations in flight
   */
  public StoreAdmissionLimiter(Environment environment, int most) {
    this(environment, most, new AtomicInteger(), new AtomicLong());
  }

  private StoreAdmissionLimiter(
      Environment environment, int most, AtomicInteger inFlight, AtomicLong bytes) {
    this.inFlight = inFlight;
    this.bytes = bytes;
    this.environment = environment;
    this.most = most;
    this.mayWait = CallerBackpressure.of(environment) == CallerBackpressure.WAIT;
    this.measuredAtNanos = environment.clock().monotonicNanos();
  }

  /** Another queue under the same absolute limits, for operations that must not wait for these. */
  public StoreAdmissionLimiter lane() {
    return new StoreAdmissionLimiter(environment, most, inFlight, bytes);
  }

  /**
   * Admits an operation, perhaps after a wait; refuses it at the absolute limit.
   *
   * @param itsBytes memory that the operation holds
   */
  public Entry enter(long timeoutNanos, long itsBytes) {
    if (itsBytes > 0 && lacksMemory()) {
      return Entry.REFUSED;
    }
    if (mayWait && isFull(itsBytes) && !timeStands && !isOnEventLoop()) {
      long startNanos = environment.clock().monotonicNanos();
      long waitedNanos = awaitTurn(startNanos, Math.min(timeoutNanos, MAX_WAIT_NANOS), itsBytes);
      if (waitedNanos >= timeoutNanos) {
        return Entry.TIMED_OUT;
      }
    }
    Entry entry = isFull(itsBytes) ? Entry.BEYOND_LIMIT : Entry.WITHIN_LIMIT;
    if (count(1, itsBytes) <= most) {
      return entry;
    }
    count(-1, itsBytes);
    return Entry.REFUSED;
  }

  private boolean lacksMemory() {
    return bytes.get() > REFUSED_SHARES * maxBytes && (!mayWait || isOnEventLoop());
  }

  private boolean isOnEventLoop() {
    return NettyThreads.isCurrent() || environment.inEventLoop();
  }

  private int count(int sign, long itsBytes) {
    bytes.addAndGet(sign * itsBytes);
    load.addAndGet(sign * weightOf(itsBytes));
    return inFlight.addAndGet(sign);
  }

  private static int weightOf(long itsBytes) {
    return 1 + (int) (itsBytes / BYTES_PER_OPERATION);
  }

  private int window() {
    return stalled ? Math.max(window, STALLED) : window;
  }

  private boolean isFull(long itsBytes) {
    return load.get() >= window() || itsBytes > 0 && bytes.get() > maxBytes;
  }

  /** Waits in line for room, for up to {@code mostNanos}. Returns the time since the start. */
  private long awaitTurn(long startNanos, long mostNanos, long itsBytes) {
    CountDownLatch isFirst = new CountDownLatch(1);
    changeWaiters(() -> waiters.add(isFirst));
    try {
      if (!isFirst.await(mostNanos, TimeUnit.NANOSECONDS)) {
        return mostNanos;
      }
      pollForRoom(startNanos + mostNanos, itsBytes);
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    } finally {
      changeWaiters(() -> waiters.remove(isFirst));
    }
    return environment.clock().monotonicNanos() - startNanos;
  }

  private void changeWaiters(Runnable change) {
    synchronized (waiters) {
      change.run();
      hasWaiters = !waiters.isEmpty();
      if (hasWaiters) {
        waiters.getFirst().countDown();
      }
    }
  }

  private void pollForRoom(long endNanos, long itsBytes) throws InterruptedException {
    long heardNanos = environment.clock().monotonicNanos();
    long heard = answered;
    while (isFull(itsBytes)) {
      long beforeNanos = environment.clock().monotonicNanos();
      if (beforeNanos - endNanos > 0) {
        return;
      }
      if (answered != heard) {
        heard = answered;
        heardNanos = beforeNanos;
      } else if (beforeNanos - heardNanos > STALLED_NANOS) {
        stalled = true;
      }
      boolean isTurn = turn.tryAcquire(SLICE_MILLIS, TimeUnit.MILLISECONDS);
      if (!isTurn && environment.clock().monotonicNanos() == beforeNanos) {
        // Simulated time advances only after this thread has returned.
        timeStands = true;
        return;
      }
    }
  }

  /**
   * Records the end of an operation.
   *
   * @param isAnswer whether the store has answered, rather than abandoned the operation
   * @param itsBytes the same value as for {@link #enter}
   * @param tookNanos its latency; 0 if it has asked no other node
   */
  public void leave(boolean isAnswer, long itsBytes, long tookNanos) {
    count(-1, itsBytes);
    if (isAnswer) {
      int weight = weightOf(itsBytes);
      stalled = false;
      answered += weight;
      weightedNanos += (double) weight * tookNanos;
      unmeasured += weight;
      if (unmeasured >= LOOK_EVERY) {
        unmeasured = 0;
        measure(environment.clock().monotonicNanos());
      }
    }
    if (hasWaiters && !isFull(itsBytes) && turn.availablePermits() == 0) {
      turn.release();
    }
  }

  private void measure(long nowNanos) {
    long tookNanos = nowNanos - measuredAtNanos;
    if (tookNanos >= Math.max(MEASURE_NANOS, baseNanos)) {
      long done = answered - measuredAnswers;
      long meanNanos = (long) (weightedNanos / done);
      // The smallest limit builds no queue, so the measured latency is the base latency.
      baseNanos = window == FREE ? meanNanos : Math.min(baseNanos, meanNanos);
      long spanNanos = Math.min(STALLED_NANOS, QUEUE_NANOS + 2 * baseNanos);
      window = (int) Math.max(FREE, Math.min(most, done * spanNanos / tookNanos));
      measuredAnswers = answered;
      measuredAtNanos = nowNanos;
      weightedNanos = 0;
    }
  }

  /** Operations in flight. */
  public int count() {
    return inFlight.get();
  }

  /** The reason why {@link #enter} has refused. */
  public String refusal(Entry entry) {
    if (entry == Entry.TIMED_OUT) {
      return "the store had no room for this operation within its time-out";
    }
    return most
        + " operations"
        + (mayWait && !isOnEventLoop()
            ? ""
            : " or " + (REFUSED_SHARES * maxBytes >> 20) + " MiB of values")
        + " are in flight, the maximum";
  }
}
