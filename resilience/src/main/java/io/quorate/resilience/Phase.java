package io.quorate.resilience;

import io.quorate.resilience.limits.LeasedSlots;
import io.quorate.resilience.limits.TickArithmetic;
import io.quorate.resilience.window.TimeWindow;
import io.quorate.resilience.window.CallOutcomeWindow;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.LongSupplier;

/**
 * The state of a circuit breaker in one epoch. A transition replaces the whole phase, so a result
 * of an earlier epoch finds nothing to write to.
 */
abstract class Phase {
  private static final int EPOCH_MASK = (1 << 17) - 1;
  private static final int TICK_SHIFT = 22;
  private static final int PROBE_SHIFT = 18;

  final int epoch;
  /** Openings since the last stable close; decides how long the next one lasts. */
  final int streak;
  /** Openings in all, for statistics. */
  final long openings;
  final CircuitBreakerOptions options;
  /** True if closed calls need to know the time. */
  final boolean timed;
  /** Zero if slowness does not count. */
  final long slowTicks;

  Phase(int epoch, int streak, long openings, CircuitBreakerOptions options) {
    this.epoch = epoch & EPOCH_MASK;
    this.streak = streak;
    this.openings = openings;
    this.options = options;
    boolean slowCounts = !options.slow().threshold().isZero();
    this.slowTicks = slowCounts ? Math.max(1, options.slow().threshold().toNanos() >>> 10) : 0;
    this.timed = slowCounts || options.window().calls() == 0;
  }

  abstract CircuitBreaker.State state();

  /** Returns whether it is open, as far as can be said without looking at the clock. */
  boolean isSurelyOpen() {
    return false;
  }

  /** The same phase under other options. Forgets the results that these no longer ask for. */
  abstract Phase with(CircuitBreakerOptions changed, long nowNanos, LongSupplier clock);

  final long token(int probe, long tick) {
    return tick << TICK_SHIFT | (long) probe << PROBE_SHIFT | (long) epoch << 1 | 1;
  }

  /** Returns whether {@code token} was given out in this epoch. */
  final boolean isOf(long token) {
    return (token & 1) != 0 && (token >>> 1 & EPOCH_MASK) == epoch;
  }

  final boolean isSlow(long token, long nowNanos) {
    return TickArithmetic.since(token >>> TICK_SHIFT, TickArithmetic.of(nowNanos)) > slowTicks;
  }

  /**
   * Replaces the start time in {@code token} by the time since then. Applied again later, it yields
   * the token of a call of the same duration that ends at that time.
   */
  static long mirrored(long token, long nowNanos) {
    long ticks = TickArithmetic.of(nowNanos) - (token >>> TICK_SHIFT);
    return ticks << TICK_SHIFT | token & (1L << TICK_SHIFT) - 1;
  }

  /** The place of the probe behind {@code token}. */
  static long holding(long token) {
    return LeasedSlots.holding((int) (token >>> PROBE_SHIFT) & 15, token >>> TICK_SHIFT);
  }

  static final class Closed extends Phase {
    /** No token: calls need to know the time. */
    static final long TIMED = Long.MIN_VALUE;

    /** The token of all calls, or {@link #TIMED}. */
    final long untimedToken;

    final long sinceNanos;
    final CallOutcomeWindow failures;
    /** Null if slowness does not count. */
    final CallOutcomeWindow slows;

    Closed(
        int epoch,
        int streak,
        long openings,
        long sinceNanos,
        CircuitBreakerOptions options,
        LongSupplier clock) {
      this(
          epoch, streak, openings, sinceNanos, options, window(options, sinceNanos, clock), clock);
    }

    private Closed(
        int epoch,
        int streak,
        long openings,
        long sinceNanos,
        CircuitBreakerOptions options,
        CallOutcomeWindow failures,
        LongSupplier clock) {
      super(epoch, streak, openings, options);
      this.untimedToken = timed ? TIMED : token(0, 0);
      this.sinceNanos = sinceNanos;
      this.failures = failures;
      this.slows =
          options.slow().threshold().isZero() ? null : window(options, sinceNanos, clock);
    }

    @Override
    Phase with(CircuitBreakerOptions changed, long nowNanos, LongSupplier clock) {
      // Calls that have begun without a reading of the clock must not be taken for slow ones.
      return changed.window().equals(options.window()) && changed.slow().equals(options.slow())
          ? new Closed(epoch, streak, openings, sinceNanos, changed, failures, clock)
          : new Closed(epoch + 1, streak, openings, nowNanos, changed, clock);
    }

    private static CallOutcomeWindow window(
        CircuitBreakerOptions options, long nowNanos, LongSupplier clock) {
      return options.window().calls() > 0
          ? CallOutcomeWindow.ofCalls(options.window().calls())
          : new TimeWindow(options.window().time().toNanos(), nowNanos, clock);
    }

    @Override
    CircuitBreaker.State state() {
      return CircuitBreaker.State.CLOSED;
    }
  }

  static final class Open extends Phase {
    /** Of so many refusals one reads the clock even if a timer is to tell when the time is over. */
    private static final int LOOK_EVERY = 64;
    /** After so many refusals that have read the clock another timer is worth its price. */
    private static final int WATCH_EVERY = 16;
    /** A timer that nobody needs must not outlive an application that is undeployed. */
    private static final long LONGEST_WATCH_NANOS = 100_000_000;

    final long sinceNanos;
    final long durationNanos;
    /** A timer has been set that will call {@link #endWatch}. */
    private volatile boolean watched;
    /** Racy on purpose: it only has to come around now and then. */
    private int refusals;

    Open(
        int epoch,
        int streak,
        long openings,
        long sinceNanos,
        long durationNanos,
        CircuitBreakerOptions options) {
      super(epoch, streak, openings, options);
      this.sinceNanos = sinceNanos;
      this.durationNanos = durationNanos;
    }

    /** Opens for longer with each opening that follows without a stable close. */
    static Open after(Phase from, long nowNanos, long seed) {
      CircuitBreakerOptions.Open times = from.options.open();
      long longest = times.longest().toNanos();
      boolean wasStable =
          from instanceof Closed closed && nowNanos - closed.sinceNanos >= longest;
      int streak = wasStable ? 0 : from.streak;
      long first = times.first().toNanos();
      boolean isLong = streak >= Long.numberOfLeadingZeros(first) - 1;
      long doubled = isLong ? longest : Math.min(longest, first << streak);
      double jitter = times.jitter() * (2 * Mix.unit(seed + from.epoch) - 1);
      return new Open(
          from.epoch + 1,
          Math.min(streak + 1, 62),
          from.openings + 1,
          nowNanos,
          Math.max(1, (long) (doubled * (1 + jitter))),
          from.options);
    }

    /** Spares refusals the look at the clock for a while, at most {@code remainingNanos}. */
    void watch(Timer timer, long remainingNanos) {
      watched = true;
      try {
        timer.schedule(Math.min(remainingNanos, LONGEST_WATCH_NANOS), this::endWatch);
      } catch (RuntimeException e) {
        // Nothing is lost but a little speed: refusals then look at the clock themselves.
        watched = false;
      }
    }

    /** A call has been refused by the clock. */
    void refused(Timer timer, long remainingNanos) {
      if (timer != null && !watched && ++refusals % WATCH_EVERY == 0) {
        watch(timer, remainingNanos);
      }
    }

    private void endWatch() {
      watched = false;
    }

    /** Spares a look at the clock, which costs more than all the rest. */
    @Override
    boolean isSurelyOpen() {
      return watched && ++refusals % LOOK_EVERY != 0;
    }

    /** The same opening on a clock that has stepped back: it lasts no longer than from now on. */
    Open restartedAt(long nowNanos) {
      return new Open(epoch, streak, openings, nowNanos, durationNanos, options);
    }

    @Override
    Phase with(CircuitBreakerOptions changed, long nowNanos, LongSupplier clock) {
      long longestNanos = Math.min(durationNanos, changed.open().longest().toNanos());
      return new Open(epoch, streak, openings, sinceNanos, longestNanos, changed);
    }

    @Override
    CircuitBreaker.State state() {
      return CircuitBreaker.State.OPEN;
    }
  }

  static final class HalfOpen extends Phase {
    /** The time without calls after which an outage says nothing about the callee. */
    static final long OUTDATED_NANOS = 600_000_000_000L;

    final LeasedSlots probes;
    /** Probes that are out for longer than a lease; other probes have their places. */
    private final Set<Long> overdue = ConcurrentHashMap.newKeySet();
    final AtomicInteger successes = new AtomicInteger();
    private final AtomicInteger failures = new AtomicInteger();

    /** The end of the open time, or of the lease of the latest probe. */
    private volatile long quietSinceNanos;

    HalfOpen(
        int epoch, int streak, long openings, long sinceNanos, CircuitBreakerOptions options) {
      super(epoch, streak, openings, options);
      this.quietSinceNanos = sinceNanos;
      this.probes = new LeasedSlots(options.probes(), overdue);
    }

    @Override
    Phase with(CircuitBreakerOptions changed, long nowNanos, LongSupplier clock) {
      return new HalfOpen(epoch + 1, streak, openings, quietSinceNanos, changed);
    }

    /** Returns the token of the probe in the place {@code holding}. */
    long probe(long holding, long nowNanos) {
      quietSinceNanos = nowNanos + options.probeLease().toNanos();
      return token(LeasedSlots.slot(holding), LeasedSlots.tick(holding));
    }

    /** Returns whether there has been no call for long: then most of the next ones would fail. */
    boolean isOutdated(long nowNanos) {
      return nowNanos - quietSinceNanos > OUTDATED_NANOS;
    }

    /**
     * Counts a failed probe, and returns whether the breaker opens again: if most probes have
     * failed, or so many that the closed breaker would open.
     */
    boolean isProven(double percent) {
      int failed = failures.incrementAndGet();
      return failed > successes.get() || failed * 100 >= percent * (failed + options.probes());
    }

    /** Ends a probe; false if it has ended before. */
    boolean end(long holding) {
      return probes.release(holding) || !overdue.isEmpty() && overdue.remove(holding);
    }

    @Override
    CircuitBreaker.State state() {
      return CircuitBreaker.State.HALF_OPEN;
    }
  }

  static final class Forced extends Phase {
    private final CircuitBreaker.State state;

    Forced(int epoch, long openings, CircuitBreaker.State state, CircuitBreakerOptions options) {
      super(epoch, 0, openings, options);
      this.state = state;
    }

    @Override
    Phase with(CircuitBreakerOptions changed, long nowNanos, LongSupplier clock) {
      return new Forced(epoch, openings, state, changed);
    }

    @Override
    CircuitBreaker.State state() {
      return state;
    }
  }
}
