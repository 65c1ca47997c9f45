package io.quorate.resilience;

import io.quorate.resilience.limits.LeasedSlots;
import io.quorate.resilience.limits.TickArithmetic;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.atomic.LongAdder;
import java.util.function.LongSupplier;

/**
 * At most so many calls at once. The one too many is refused, unless it may wait: {@link
 * Guard.Builder#waitForPermit} and {@link #acquire}.
 *
 * <p>A permit is a place with a lease: giving it back twice does nothing the second time, and a
 * holder that never gives it back loses it once its lease is over and another caller needs it.
 * Acquiring costs O(1) while there is room; refusing costs O(size) if there is a lease to look for.
 */
public final class Bulkhead implements Limiter, Measured {
  /**
   * A bulkhead at one moment.
   *
   * @param overdue holders that have kept their permit for longer than the lease; above 0 means
   *     that a caller fails to return its permits. 0 if there is no lease
   */
  public record Stats(int maxConcurrent, int inUse, int overdue) {}

  private final String name;
  /** 0: for ever. */
  private final long leaseTicks;
  private final LeasedSlots slots;
  private final PermitQueue queue = new PermitQueue(new Places());
  private final LongAdder refused = new LongAdder();
  private volatile int maxConcurrent;

  private Bulkhead(String name, int maxConcurrent, long leaseNanos) {
    this.name = Checks.name(name);
    Checks.range("maxConcurrent", maxConcurrent, 1, LeasedSlots.MAX_SIZE);
    this.maxConcurrent = maxConcurrent;
    this.leaseTicks = leaseNanos >>> 10;
    this.slots = new LeasedSlots(maxConcurrent);
  }

  /**
   * A bulkhead whose permits are held until they are given back.
   *
   * @param maxConcurrent 1 to 1,000,000
   */
  public static Bulkhead of(String name, int maxConcurrent) {
    return new Bulkhead(name, maxConcurrent, 0);
  }

  /**
   * A bulkhead that takes back permits that have not been returned for {@code lease}.
   *
   * @param lease longer than any call may take; a millisecond to a day
   */
  public static Bulkhead of(String name, int maxConcurrent, Duration lease) {
    long leaseNanos = Checks.positive("lease", lease);
    Checks.range("lease in nanos", leaseNanos, 1_000_000, 86_400_000_000_000L);
    return new Bulkhead(name, maxConcurrent, leaseNanos);
  }

  @Override
  public long tryAcquire(long nowNanos) {
    long token = queue.isOccupied() ? 0 : take(nowNanos);
    if (token == 0) {
      refused.increment();
    }
    return token;
  }

  private long take(long nowNanos) {
    // A holding is not negative, and a token must be above 0.
    return slots.take(maxConcurrent, TickArithmetic.of(nowNanos), leaseTicks, null) + 1;
  }

  /** Returns whether {@link #enter} can do: nobody asks who holds a permit that has no lease. */
  boolean onlyCounts() {
    return leaseTicks == 0;
  }

  /** Takes a permit without a token, at a third of the cost: for who {@link #leave}s once. */
  boolean enter() {
    boolean entered = !queue.isOccupied() && slots.enter(maxConcurrent);
    if (!entered) {
      refused.increment();
    }
    return entered;
  }

  /** Ends what {@link #enter} has begun. */
  void leave(long nowNanos) {
    slots.leave();
    if (queue.isOccupied()) {
      queue.serve(nowNanos);
    }
  }

  /**
   * Waits for a permit in the order of arrival, on the machine's clock.
   *
   * @return the token to {@link #release}
   * @throws RejectedException.LimitExceeded if none has come free within {@code longestWait}
   * @throws InterruptedException if the thread is interrupted; it then holds nothing
   */
  public long acquire(Duration longestWait) throws InterruptedException {
    long longestNanos = Checks.notNegative("longestWait", longestWait);
    long token = PermitWait.acquire(this, 1, longestNanos, RealTime.clock());
    if (token <= 0) {
      throw new RejectedException.LimitExceeded(this);
    }
    return token;
  }

  @Override
  public void release(long token, Outcome outcome, long nowNanos) {
    if (token > 0 && slots.release(token - 1) && queue.isOccupied()) {
      queue.serve(nowNanos);
    }
  }

  /**
   * Changes the limit while calls are running. Running calls continue; a lower limit applies to new
   * calls.
   *
   * @param maxConcurrent 1 to 1,000,000
   */
  public void setMaxConcurrent(int maxConcurrent) {
    Checks.range("maxConcurrent", maxConcurrent, 1, LeasedSlots.MAX_SIZE);
    slots.grow(maxConcurrent);
    this.maxConcurrent = maxConcurrent;
    queue.changed();
  }

  public Stats stats(LongSupplier clock) {
    int overdue =
        leaseTicks == 0 ? 0 : slots.heldLongerThan(leaseTicks, TickArithmetic.of(clock.getAsLong()));
    return new Stats(maxConcurrent, slots.inUse(), overdue);
  }

  @Override
  public List<Figure> figures() {
    return Figure.of(
        this,
        Figure.gauge("resilience.limit.permits", () -> maxConcurrent, "name", name),
        Figure.gauge("resilience.limit.in.use", slots::inUse, "name", name),
        Figure.gauge("resilience.limit.waiting", queue::size, "name", name),
        Figure.counter(
            "resilience.limit.refused", () -> refused.sum() + queue.expired(), "name", name));
  }

  PermitQueue queue() {
    return queue;
  }

  @Override
  public String toString() {
    return "bulkhead " + name + " of " + maxConcurrent;
  }

  private final class Places implements PermitQueue.Source {
    @Override
    public long take(int permits, long nowNanos) {
      return Bulkhead.this.take(nowNanos);
    }

    @Override
    public void putBack(long token, long nowNanos) {
      slots.release(token - 1);
    }

    @Override
    public long askAgainNanos(int permits, long nowNanos) {
      // Nobody says when a lease is over: looks several times in the course of one.
      return leaseTicks == 0 ? 0 : Math.max(1_000_000, leaseTicks << 10 >> 3);
    }
  }
}
