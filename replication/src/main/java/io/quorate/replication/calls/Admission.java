package io.quorate.replication.calls;

import io.quorate.core.Environment;
import java.util.concurrent.Semaphore;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicLong;

/**
 * Limits the number of operations in flight at a store, and makes callers wait at the limit.
 *
 * <p>The limit is the number of operations that the store completes in a quarter of a second. A
 * thread that exceeds it waits, so that a plain loop of writes succeeds without time-outs, and
 * large values do not fill the heap. The limit follows the measured throughput: low on a busy
 * machine, high on a fast one. Callers on an event loop of the library never wait: up to {@code
 * most} operations may be in flight there, and further ones are refused. Call {@link #leave} on the
 * store's event loop; all other methods are thread-safe.
 */
public final class Admission {
  /** This many never wait; the limit rises above it only after some have been answered. */
  private static final int FREE = 64;

  /** The limit while the store answers nothing; these operations fail at their deadlines. */
  private static final int STALLED = 1_024;

  /** Callers wait while the values in flight take more than this fraction of the heap. */
  private static final int SHARE_OF_HEAP = 16;

  private static final long MEASURE_NANOS = 100_000_000;
  private static final long STALLED_NANOS = 1_000_000_000;

  /** The longest wait; after it, the operation begins regardless of the limit. */
  private static final long MAX_WAIT_NANOS = 10_000_000_000L;

  private static final long SLICE_MILLIS = 5;
  private static final int LOOK_EVERY = 64;

  private final Environment environment;
  private final int most;
  private final AtomicInteger inFlight = new AtomicInteger();
  private final AtomicLong bytes = new AtomicLong();
  private final long maxBytes = Runtime.getRuntime().maxMemory() / SHARE_OF_HEAP;
  private final AtomicInteger waiting = new AtomicInteger();
  private final Semaphore turn = new Semaphore(0);

  /** The current limit: as many operations as are answered in a quarter of a second. */
  private volatile int window = FREE;

  /** True if the clock stands still while a thread waits, as in the simulator. */
  private volatile boolean timeStands;

  /** True if a caller has waited for a second without any answer from the store. */
  private volatile boolean stalled;

  private volatile long answered;
  private long measuredAnswers;
  private long measuredAtNanos;

  /**
   * Creates an admission with no operations in flight.
   *
   * @param most the absolute limit for operations in flight
   */
  public Admission(Environment environment, int most) {
    this.environment = environment;
    this.most = most;
    this.measuredAtNanos = environment.clock().monotonicNanos();
  }

  /**
   * Admits an operation, perhaps after a wait; false if the absolute limit is reached.
   *
   * @param itsBytes memory that the operation holds
   */
  public boolean enter(long timeoutNanos, long itsBytes) {
    if (take(itsBytes) <= window() && bytes.get() <= maxBytes) {
      return true;
    }
    giveBack(itsBytes);
    if (!timeStands && !environment.inEventLoop()) {
      awaitTurn(timeoutNanos);
    }
    if (take(itsBytes) <= most) {
      return true;
    }
    giveBack(itsBytes);
    return false;
  }

  private int take(long itsBytes) {
    bytes.addAndGet(itsBytes);
    return inFlight.incrementAndGet();
  }

  private int giveBack(long itsBytes) {
    bytes.addAndGet(-itsBytes);
    return inFlight.decrementAndGet();
  }

  private int window() {
    return stalled ? Math.max(window, STALLED) : window;
  }

  private boolean isFull() {
    return inFlight.get() >= window() || bytes.get() > maxBytes;
  }

  private void awaitTurn(long timeoutNanos) {
    long startNanos = environment.clock().monotonicNanos();
    long heardNanos = startNanos;
    long heard = answered;
    waiting.incrementAndGet();
    try {
      while (isFull()) {
        long beforeNanos = environment.clock().monotonicNanos();
        if (beforeNanos - startNanos > Math.min(timeoutNanos, MAX_WAIT_NANOS)) {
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
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    } finally {
      waiting.decrementAndGet();
    }
  }

  /**
   * Records the end of an operation.
   *
   * @param isAnswer whether the store has answered, rather than abandoned the operation
   * @param itsBytes the same value as for {@link #enter}
   */
  public void leave(boolean isAnswer, long itsBytes) {
    giveBack(itsBytes);
    if (isAnswer) {
      stalled = false;
      answered++;
      if (answered % LOOK_EVERY == 0) {
        measure(environment.clock().monotonicNanos());
      }
    }
    if (waiting.get() > 0 && !isFull() && turn.availablePermits() < waiting.get()) {
      turn.release();
    }
  }

  private void measure(long nowNanos) {
    long tookNanos = nowNanos - measuredAtNanos;
    if (tookNanos >= MEASURE_NANOS) {
      long aQuarterSecond = (answered - measuredAnswers) * 250_000_000L / tookNanos;
      window = (int) Math.max(FREE, Math.min(most, aQuarterSecond));
      measuredAnswers = answered;
      measuredAtNanos = nowNanos;
    }
  }

  /** Operations in flight. */
  public int count() {
    return inFlight.get();
  }

  /** The reason why {@link #enter} returned false. */
  public String refusal() {
    return most + " operations are in flight, the maximum";
  }
}
