package io.quorate.resilience;

import io.quorate.resilience.limits.LeasedSlots;
import io.quorate.resilience.limits.AdaptiveLimitCore;
import io.quorate.resilience.limits.TickArithmetic;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.atomic.DoubleAdder;
import java.util.concurrent.atomic.LongAdder;

/**
 * A limit on concurrency that finds the right value itself, from how latency answers to load.
 *
 * <p>While the mean latency stays within {@code tolerance} of the baseline, the latency at low
 * load, and the limit is in use, the limit grows by its square root in each window. When the
 * latency rises, the limit shrinks in proportion, at most to a half, and only for as long as the
 * latency falls with it: a callee that is slower for other reasons keeps its load. A limit that is
 * used up is halved for a moment every {@value AdaptiveLimitCore#WINDOWS_PER_BASELINE} windows, or less
 * often if answers are slow, to measure the baseline.
 *
 * <ul>
 *   <li>Random variation changes nothing, however large: the limit decides by as many calls as the
 *       measured variance asks for, at least {@value AdaptiveLimitCore#MIN_SAMPLES} in a window.
 *   <li>Failures that are as quick as good answers say nothing about load. Slower ones count like
 *       slow answers; if most calls fail that way, the limit is halved.
 *   <li>A limit of which not even half is in use does not grow.
 * </ul>
 *
 * <p>After Vegas (Brakmo and Peterson, 1995), Netflix's Gradient2, and BBR's ProbeRTT.
 *
 * <p>After a sudden slowdown, the limit refuses calls for about eight latencies, to test whether
 * load is the cause.
 */
public final class AdaptiveLimit implements Limiter, Measured {
  /**
   * The range and the sensitivity of the limit.
   *
   * @param initial calls at once to begin with
   * @param min never fewer; at least 1
   * @param max never more; at most 1,000,000
   * @param tolerance of latency over the baseline before the limit shrinks; 1.1 to 10
   * @param window how long latencies are gathered before the limit is reconsidered; a millisecond
   *     to a minute
   */
  public record Options(int initial, int min, int max, double tolerance, Duration window) {
    public Options {
      Checks.range("min", min, 1, LeasedSlots.MAX_SIZE);
      Checks.range("max", max, min, LeasedSlots.MAX_SIZE);
      Checks.range("initial", initial, min, max);
      if (!(tolerance >= 1.1 && tolerance <= 10)) {
        throw new IllegalArgumentException(
            "tolerance must be between 1.1 and 10, was " + tolerance);
      }
      Checks.range(
          "window in nanos", Checks.positive("window", window), 1_000_000, 60_000_000_000L);
    }

    /** From 20, between 1 and 1,000; half as slow again is tolerated; windows of 100 ms. */
    public static Options defaults() {
      return new Options(20, 1, 1000, 1.5, Duration.ofMillis(100));
    }

    public Options withLimits(int initial, int min, int max) {
      return new Options(initial, min, max, tolerance, window);
    }

    public Options withTolerance(double tolerance) {
      return new Options(initial, min, max, tolerance, window);
    }

    public Options withWindow(Duration window) {
      return new Options(initial, min, max, tolerance, window);
    }
  }

  /**
   * A limit at one moment.
   *
   * @param baselineNanos the latency it holds for that of an idle callee; 0 if not yet known
   */
  public record Stats(int limit, int inUse, long baselineNanos) {}

  private final String name;
  private final Options options;
  private final long windowNanos;
  private final LeasedSlots slots;
  private final PermitQueue queue = new PermitQueue(new Places());
  private final LongAdder refused = new LongAdder();
  private volatile int limit;
  /** Readings of the clock in a row from long before the window. Racy on purpose: a rough count. */
  private int behind;

  // Gathered in the present window.
  private final AtomicLong startNanos;
  private final AtomicLong latencyTicks = new AtomicLong();
  private final DoubleAdder squaredTicks = new DoubleAdder();
  private final AtomicInteger samples = new AtomicInteger();
  private final AtomicInteger slowFailures = new AtomicInteger();
  private final AtomicInteger mostInUse = new AtomicInteger();

  private final AtomicBoolean updating = new AtomicBoolean();

  /** Used only by the thread that has the update. */
  private final AdaptiveLimitCore core;

  /** Refusals before the present window; used only by the thread that has the update. */
  private long refusedBefore;

  private volatile long baselineNanos;

  /** A failure that takes longer counts as a slow answer. */
  private volatile double toleratedTicks = Double.POSITIVE_INFINITY;

  private AdaptiveLimit(String name, Options options, long nowNanos) {
    this.name = Checks.name(name);
    this.options = options;
    this.windowNanos = options.window().toNanos();
    this.slots = new LeasedSlots(options.max());
    this.limit = options.initial();
    this.core =
        new AdaptiveLimitCore(
            new AdaptiveLimitCore.Settings(
                options.initial(), options.min(), options.max(), options.tolerance(), windowNanos),
            nowNanos);
    this.startNanos = new AtomicLong(nowNanos);
  }

  /** A limit on the machine's clock. */
  public static AdaptiveLimit of(String name, Options options) {
    return of(name, options, RealTime.clock().getAsLong());
  }

  /** A limit on any clock, which reads {@code nowNanos} now. */
  public static AdaptiveLimit of(String name, Options options, long nowNanos) {
    return new AdaptiveLimit(name, options, nowNanos);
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
    long holding = slots.take(limit, TickArithmetic.of(nowNanos), 0, null);
    if (holding == LeasedSlots.NONE) {
      return 0;
    }
    int inUse = slots.inUse();
    int most = mostInUse.get();
    while (inUse > most && !mostInUse.compareAndSet(most, inUse)) {
      most = mostInUse.get();
    }
    return holding + 1;
  }

  @Override
  public void release(long token, Outcome outcome, long nowNanos) {
    if (token <= 0 || !slots.release(token - 1)) {
      return;
    }
    if (outcome != Outcome.IGNORED) {
      long ticks = TickArithmetic.since(LeasedSlots.tick(token - 1), TickArithmetic.of(nowNanos));
      gather(Math.max(0, ticks), outcome == Outcome.FAILURE);
    }
    long elapsedNanos = nowNanos - startNanos.get();
    if (elapsedNanos >= windowNanos || isSetBack(elapsedNanos)) {
      update(nowNanos, elapsedNanos);
    }
    if (queue.isOccupied()) {
      queue.serve(nowNanos);
    }
  }

  private void gather(long ticks, boolean failed) {
    if (failed) {
      if (ticks <= toleratedTicks) {
        return;
      }
      slowFailures.incrementAndGet();
    }
    latencyTicks.addAndGet(ticks);
    squaredTicks.add((double) ticks * ticks);
    samples.incrementAndGet();
  }

  /** One old reading of the clock is a thread that was paused; many are a clock set back. */
  private boolean isSetBack(long elapsedNanos) {
    if (elapsedNanos >= -windowNanos) {
      behind = 0;
      return false;
    }
    return ++behind >= AdaptiveLimitCore.MIN_SAMPLES;
  }

  /** Does not count as a call: says nothing about the callee. */
  @Override
  public void giveBack(long token, long nowNanos) {
    release(token, Outcome.IGNORED, nowNanos);
  }

  @Override
  public List<Figure> figures() {
    return Figure.of(
        this,
        Figure.gauge("resilience.limit.permits", () -> limit, "name", name),
        Figure.gauge("resilience.limit.in.use", slots::inUse, "name", name),
        Figure.gauge("resilience.limit.waiting", queue::size, "name", name),
        Figure.gauge(
            "resilience.limit.baseline.seconds", () -> stats().baselineNanos() / 1e9, "name", name),
        Figure.counter(
            "resilience.limit.refused", () -> refused.sum() + queue.expired(), "name", name));
  }

  PermitQueue queue() {
    return queue;
  }

  public Stats stats() {
    return new Stats(limit, slots.inUse(), baselineNanos);
  }

  /** One thread ends the window; the others go on with their calls meanwhile. */
  private void update(long nowNanos, long elapsedNanos) {
    boolean isSetBack = elapsedNanos < 0;
    if (samples.get() < AdaptiveLimitCore.MIN_SAMPLES && !isSetBack
        || !updating.compareAndSet(false, true)) {
      return;
    }
    try {
      AdaptiveLimitCore.Window window =
          new AdaptiveLimitCore.Window(
              startNanos.getAndSet(nowNanos),
              nowNanos,
              samples.getAndSet(0),
              latencyTicks.getAndSet(0),
              squaredTicks.sumThenReset(),
              slowFailures.getAndSet(0),
              mostInUse.getAndSet(slots.inUse()),
              refused.sum() - refusedBefore);
      refusedBefore += window.refused();
      if (isSetBack) {
        core.setBack(nowNanos);
      } else {
        core.step(window);
        limit = core.limit();
        baselineNanos = (long) (core.baseline() * 1024);
        toleratedTicks = core.usuallyTolerated();
      }
    } finally {
      updating.set(false);
    }
  }

  @Override
  public String toString() {
    return "adaptive limit " + name + " of " + limit;
  }

  private final class Places implements PermitQueue.Source {
    @Override
    public long take(int permits, long nowNanos) {
      return AdaptiveLimit.this.take(nowNanos);
    }

    @Override
    public void putBack(long token, long nowNanos) {
      slots.release(token - 1);
    }

    @Override
    public long askAgainNanos(int permits, long nowNanos) {
      return 0;
    }
  }
}
