package io.quorate.resilience;

import java.time.Duration;
import java.util.List;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.atomic.LongAdder;
import java.util.concurrent.locks.ReentrantLock;
import java.util.function.LongSupplier;
import java.util.function.UnaryOperator;

/**
 * At most so many calls per period, evenly spread, with a burst on top: the generic cell rate
 * algorithm (ITU-T I.371), one {@code long} and one compare-and-set.
 *
 * <p>Calls may differ in cost: {@code tokens.acquire(1_850)} takes as many permits as a prompt has
 * tokens. For a limit for each tenant or user see {@link RateLimiterRegistry}.
 *
 * <p>A clock that steps back delays no call by more than the burst would, and a reading taken
 * before others gives nothing back. A call that comes too early is refused with the time until a
 * retry, unless it may wait: {@link Guard.Builder#waitForPermit} and {@link #acquire}.
 */
public final class RateLimiter implements Limiter, Measured {
  /**
   * A rate limiter so far.
   *
   * @param admitted permits taken: calls, unless they differ in cost
   * @param refused calls
   */
  public record Stats(long admitted, long refused) {}

  /**
   * The rate and the burst; replaced as a whole.
   *
   * @param fraction the rest of the interval in 2^-32 ns; a byte may take only a few nanoseconds
   * @param isBurstGiven whether the user has set the burst; else it follows from the rate
   */
  private record Rate(long intervalNanos, long fraction, int burst, boolean isBurstGiven) {
    static Rate of(long permits, Duration period, int burst) {
      return of(permits, period).withBurst(burst);
    }

    /**
     * With a burst of a tenth of a second, or of a second if that is at most 10 calls: a page sends
     * several requests at once.
     */
    static Rate of(long permits, Duration period) {
      long intervalNanos = interval(permits, period);
      long perSecond = 1_000_000_000 / intervalNanos;
      long burst = Math.max(1, Math.min(1_000_000, Math.max(perSecond / 10, Math.min(10, perSecond))));
      long fraction = (long) (0x1p32 * (period.toNanos() % permits) / permits);
      return new Rate(intervalNanos, fraction, (int) burst, false);
    }

    private static long interval(long permits, Duration period) {
      long periodNanos = Checks.positive("period", period);
      Checks.range("permits", permits, 1, periodNanos);
      return periodNanos / permits;
    }

    Rate withBurst(int burst) {
      // Far from where nanoseconds overflow, however rare the calls.
      long most = Math.min(1_000_000, 1 + (Long.MAX_VALUE >> 2) / intervalNanos);
      Checks.range("burst", burst, 1, most);
      return new Rate(intervalNanos, fraction, burst, true);
    }

    double exactNanos() {
      return intervalNanos + fraction / 0x1p32;
    }

    /**
     * The largest lead over the present time that earlier calls may have for a call of {@code
     * permits}.
     */
    long aheadNanos(int permits) {
      // Single permits pay no fraction, so fractions would add to their burst.
      return permits == 1 ? intervalNanos * (burst - 1L) : costNanos(Math.max(0, burst - permits));
    }

    /** The time that {@code permits} take at this rate; bounded, so that sums do not overflow. */
    long costNanos(int permits) {
      long longest = Long.MAX_VALUE >> 2;
      return permits > longest / intervalNanos
          ? longest
          : permits * intervalNanos + (permits * fraction >>> 32);
    }

    Rate at(long permits, Duration period) {
      return isBurstGiven ? of(permits, period, burst) : of(permits, period);
    }
  }

  /** A call that costs several permits, for those who are told that it was refused. */
  private record Costly(RateLimiter limiter, int permits) implements Limiter {
    @Override
    public long tryAcquire(long nowNanos) {
      return limiter.take(permits, nowNanos);
    }

    @Override
    public void release(long token, Outcome outcome, long nowNanos) {}

    @Override
    public long retryAfterNanos() {
      return limiter.retryAfterNanos(permits, limiter.clock.getAsLong());
    }

    @Override
    public String toString() {
      return limiter + ", asked for " + permits + " at once";
    }
  }

  private final String name;
  private final LongSupplier clock;
  private final PermitQueue queue = new PermitQueue(new Turns());
  /** Held while the rate is changed, which two may do at once. */
  private final ReentrantLock changing = new ReentrantLock();
  /** Holds the common rate of this limiter's registry; null without a registry. */
  private final RateLimiter model;
  /** The same object as the model's, unless this limiter has a rate of its own. */
  private volatile Rate rate;
  /** When the next call would be due if calls came exactly at the rate. */
  private final AtomicLong dueNanos;
  /** The highest cost so far: how far calls may have gone beyond the burst. */
  private volatile int highestCost = 1;
  private final LongAdder admitted = new LongAdder();
  private final LongAdder refused = new LongAdder();

  private RateLimiter(String name, Rate rate, LongSupplier clock) {
    this(name, rate, clock, null);
  }

  private RateLimiter(String name, Rate rate, LongSupplier clock, RateLimiter model) {
    this.model = model;
    this.name = Checks.name(name);
    this.clock = clock;
    this.rate = rate;
    this.dueNanos = new AtomicLong(clock.getAsLong());
  }

  /**
   * Lets {@code permits} calls through per {@code period}, and up to {@code burst} at one moment.
   * After a pause, one period can thus contain {@code permits + burst - 1} calls. Use a burst of 1
   * for the quota of a service that must not be exceeded.
   *
   * @param permits at least 1, and at most one for each nanosecond of the period
   * @param burst 1 to 1,000,000
   */
  public static RateLimiter of(
      String name, long permits, Duration period, int burst, LongSupplier clock) {
    return new RateLimiter(name, Rate.of(permits, period, burst), clock);
  }

  /** Like {@link #of(String, long, Duration, int, LongSupplier)}, on the machine's clock. */
  public static RateLimiter of(String name, long permits, Duration period, int burst) {
    return of(name, permits, period, burst, RealTime.clock());
  }

  /**
   * Lets {@code permits} calls through per second, with a burst of a tenth of that, but at least 10
   * if the rate allows. The burst follows the rate when {@link #setRate} changes it.
   */
  public static RateLimiter perSecond(String name, int permits) {
    return new RateLimiter(name, Rate.of(permits, Duration.ofSeconds(1)), RealTime.clock());
  }

  /** Lets {@code permits} calls through per second, and up to {@code burst} at one moment. */
  public static RateLimiter perSecond(String name, int permits, int burst) {
    return of(name, permits, Duration.ofSeconds(1), burst, RealTime.clock());
  }

  /**
   * Changes the rate while calls are running; the new rate applies to waiting callers too. A burst
   * that was given stays.
   */
  public void setRate(long permits, Duration period) {
    change(before -> commonIfEqual(before.at(permits, period)));
  }

  /** Changes how many may go at one moment, while calls are running. */
  public void setBurst(int burst) {
    change(before -> commonIfEqual(before.withBurst(burst)));
  }

  /** A limiter that is set back to the rate of its registry follows the registry again. */
  private Rate commonIfEqual(Rate changed) {
    if (changed.equals(rate)) {
      return rate;
    }
    Rate common = model == null ? null : model.rate;
    return changed.equals(common) ? common : changed;
  }

  /** Adopts the model's rate if this limiter still has the rate of {@code former}. */
  void followModel(RateLimiter former) {
    change(before -> before == former.rate ? model.rate : before);
  }

  private void change(UnaryOperator<Rate> change) {
    changing.lock();
    try {
      Rate before = rate;
      Rate after = change.apply(before);
      long nowNanos = clock.getAsLong();
      double factor = after.exactNanos() / before.exactNanos();
      rate = after;
      // Recent calls keep their number of permits, which now take longer or shorter.
      dueNanos.updateAndGet(
          due -> due - nowNanos <= 0 ? due : nowNanos + (long) (factor * (due - nowNanos)));
    } finally {
      changing.unlock();
    }
    queue.changed();
  }

  /**
   * Waits for a permit in the order of arrival. Refuses at once if none can come in time.
   *
   * @throws RejectedException.LimitExceeded if none comes within {@code longestWait}
   * @throws InterruptedException if the thread is interrupted; the permit is not spent
   */
  public void acquire(Duration longestWait) throws InterruptedException {
    acquire(1, longestWait);
  }

  /**
   * Takes as many permits as the call costs: tokens of a prompt, rows, bytes. A call that costs more
   * than the burst is let in when no earlier one is left to pay for; later calls wait for it.
   *
   * @param permits 1 to 1,000,000
   * @throws RejectedException.LimitExceeded if the calls so far have used up the rate; it says when
   *     to come again
   */
  public void acquire(int permits) {
    checkCost(permits);
    if (queue.isOccupied() || take(permits, clock.getAsLong()) == 0) {
      refused.increment();
      throw refusal(permits);
    }
  }

  /**
   * Waits for as many permits as the call costs, in the order of arrival. Refuses at once if they
   * cannot come in time.
   *
   * @param permits 1 to 1,000,000
   * @throws RejectedException.LimitExceeded if they do not come within {@code longestWait}
   * @throws InterruptedException if the thread is interrupted; no permit is spent
   */
  public void acquire(int permits, Duration longestWait) throws InterruptedException {
    checkCost(permits);
    long longestNanos = Checks.notNegative("longestWait", longestWait);
    if (PermitWait.acquire(this, permits, longestNanos, clock) <= 0) {
      throw refusal(permits);
    }
  }

  private static void checkCost(int permits) {
    Checks.range("permits", permits, 1, 1_000_000);
  }

  private RejectedException refusal(int permits) {
    return new RejectedException.LimitExceeded(permits == 1 ? this : new Costly(this, permits));
  }

  /** Returns whether it is as good as new: nobody waits, and all calls so far are paid for. */
  boolean isIdle() {
    return !queue.isOccupied() && dueNanos.get() - clock.getAsLong() <= 0;
  }

  /** A new limiter with the same rate and clock. */
  RateLimiter another(String name) {
    return new RateLimiter(name, rate, clock, this);
  }

  /** Returns whether this limiter follows its registry. An own rate may be equal by coincidence. */
  boolean hasCommonRate() {
    return rate == model.rate;
  }

  @Override
  public long tryAcquire(long nowNanos) {
    long token = queue.isOccupied() ? 0 : take(1, nowNanos);
    if (token == 0) {
      refused.increment();
    }
    return token;
  }

  /** The token is the number of permits. */
  private long take(int permits, long readNanos) {
    Rate now = rate;
    long mostNanos = now.aheadNanos(permits);
    long nowNanos = readNanos;
    while (true) {
      long due = dueNanos.get();
      long aheadNanos = due - nowNanos;
      if (aheadNanos > mostNanos) {
        long farthestNanos = now.costNanos(now.burst - 1) + now.costNanos(highestCost);
        if (aheadNanos <= farthestNanos) {
          return 0;
        }
        // So far ahead is nobody: this reading is old, or the clock has stepped back.
        nowNanos = clock.getAsLong();
        aheadNanos = due - nowNanos;
        if (aheadNanos > mostNanos && aheadNanos <= farthestNanos) {
          return 0;
        }
        // If it has, start again with the burst used up.
        aheadNanos = Math.min(aheadNanos, mostNanos);
      }
      if (permits > highestCost) {
        highestCost = permits;
      }
      long next = nowNanos + Math.max(0, aheadNanos) + now.costNanos(permits);
      if (dueNanos.compareAndSet(due, next)) {
        admitted.add(permits);
        return permits;
      }
    }
  }

  /** Does nothing: the permit of a call is spent when the call is made. */
  @Override
  public void release(long token, Outcome outcome, long nowNanos) {}

  @Override
  public void giveBack(long token, long nowNanos) {
    putBack(token);
    if (queue.isOccupied()) {
      queue.serve(nowNanos);
    }
  }

  private void putBack(long permits) {
    dueNanos.addAndGet(-rate.costNanos((int) permits));
    admitted.add(-permits);
  }

  @Override
  public long retryAfterNanos() {
    return retryAfterNanos(1, clock.getAsLong());
  }

  private long retryAfterNanos(int permits, long nowNanos) {
    return Math.max(0, dueNanos.get() - rate.aheadNanos(permits) - nowNanos);
  }

  public Stats stats() {
    return new Stats(admitted.sum(), refused.sum() + queue.expired());
  }

  @Override
  public List<Figure> figures() {
    return Figure.of(
        this,
        Figure.gauge(
            "resilience.limit.per.second", () -> 1e9 / rate.exactNanos(), "name", name),
        Figure.gauge("resilience.limit.waiting", queue::size, "name", name),
        Figure.counter("resilience.limit.admitted", admitted::sum, "name", name),
        Figure.counter("resilience.limit.refused", () -> stats().refused(), "name", name));
  }

  PermitQueue queue() {
    return queue;
  }

  @Override
  public String toString() {
    return "rate limiter " + name + " of one call per " + DurationFormatter.text(rate.intervalNanos);
  }

  private final class Turns implements PermitQueue.Source {
    @Override
    public long take(int permits, long nowNanos) {
      return RateLimiter.this.take(permits, nowNanos);
    }

    @Override
    public void putBack(long token, long nowNanos) {
      RateLimiter.this.putBack(token);
    }

    @Override
    public long askAgainNanos(int permits, long nowNanos) {
      return Math.max(1, retryAfterNanos(permits, nowNanos));
    }

    @Override
    public long soonestNanos(int permits, long ahead, long nowNanos) {
      return retryAfterNanos(permits, nowNanos) + ahead * rate.intervalNanos;
    }
  }
}
