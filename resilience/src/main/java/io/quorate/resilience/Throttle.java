package io.quorate.resilience;

import io.quorate.resilience.window.TimeWindow;
import io.quorate.resilience.window.CallOutcomeWindow;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.atomic.LongAdder;
import java.util.function.LongSupplier;

/**
 * Spares a callee that is refusing or failing: turns calls away here, at random, in the measure in
 * which it does not succeed.
 *
 * <p>Turns away with probability {@code (requests - k * successes) / (requests + 1)} over a window,
 * {@code requests} counting those turned away here too. One in about {@code k} requests that the
 * callee gets may fail before anything is turned away.
 *
 * <p>Beyond the book, it notices at any rate of calls that the callee has recovered: below {@value
 * #MIN_REQUESTS} requests in the window nothing is turned away, one call a second always goes out,
 * and {@value #RECOVERED} successes in a row reset the window.
 *
 * @see <a href="https://sre.google/sre-book/handling-overload/">Site Reliability Engineering,
 *     chapter 21, client-side throttling</a>
 */
public final class Throttle implements Limiter, Measured {
  /** A throttle at one moment; requests and successes are those of the window. */
  public record Stats(int requests, int successes, double rejectShare, long refused) {}

  private static final int MIN_REQUESTS = 10;
  private static final int RECOVERED = 10;
  private static final long LONGEST_PAUSE_NANOS = 1_000_000_000;

  private final String name;
  private final double k;
  private final long windowNanos;
  /** Null if it is not known. */
  private final LongSupplier clock;
  private volatile TimeWindow window;
  /** When a call last went out although others are turned away. */
  private final AtomicLong sentNanos;
  /** Successes since the last failure, while calls are turned away. */
  private final AtomicInteger successes = new AtomicInteger();
  private final Mix random;
  private final LongAdder refused = new LongAdder();

  private Throttle(String name, Options options, LongSupplier clock, long seed, long nowNanos) {
    this.name = Checks.name(name);
    this.k = options.k;
    this.windowNanos = options.window.toNanos();
    this.clock = clock;
    this.window = new TimeWindow(windowNanos, nowNanos, clock);
    this.sentNanos = new AtomicLong(nowNanos);
    this.random = new Mix(seed);
  }

  /**
   * The strength of the throttle.
   *
   * @param k requests let out per success; 1 to 100, the book's value is 2
   * @param window over which successes are counted; 16 milliseconds to a day, the book's is 2
   *     minutes
   */
  public record Options(double k, Duration window) {
    public Options {
      if (!(k >= 1 && k <= 100)) {
        throw new IllegalArgumentException("k must be between 1 and 100, was " + k);
      }
      long nanos = Checks.positive("window", window);
      Checks.range("window in nanos", nanos, 16_000_000, 86_400_000_000_000L);
    }

    /** The book's values. */
    public static Options defaults() {
      return new Options(2, Duration.ofMinutes(2));
    }
  }

  /** A throttle on the machine's clock. */
  public static Throttle of(String name, Options options) {
    return of(name, options, RealTime.clock(), RealTime.seed());
  }

  /** A throttle on any clock; {@code seed} decides whom it turns away. */
  public static Throttle of(String name, Options options, LongSupplier clock, long seed) {
    return new Throttle(name, options, clock, seed, clock.getAsLong());
  }

  /** A throttle on the machine's clock with the book's values. */
  public static Throttle named(String name) {
    return of(name, Options.defaults());
  }

  @Override
  public long tryAcquire(long nowNanos) {
    double share = rejectShare(window.reading(nowNanos));
    if (share == 0) {
      return UNIT;
    }
    long sent = sentNanos.get();
    long pauseNanos = nowNanos - sent;
    // A clock that was set back has no long pause before it.
    boolean isDue = pauseNanos < 0 || pauseNanos >= LONGEST_PAUSE_NANOS;
    if (isDue && sentNanos.compareAndSet(sent, nowNanos) || random.nextUnit() >= share) {
      return UNIT;
    }
    window.record(true, nowNanos);
    refused.increment();
    return 0;
  }

  @Override
  public void release(long token, Outcome outcome, long nowNanos) {
    if (outcome == Outcome.IGNORED) {
      return;
    }
    boolean failed = outcome == Outcome.FAILURE;
    long reading = window.record(failed, nowNanos);
    if (failed || rejectShare(reading) == 0) {
      if (successes.get() != 0) {
        successes.set(0);
      }
    } else if (successes.incrementAndGet() == RECOVERED) {
      window = new TimeWindow(windowNanos, nowNanos, clock);
    }
  }

  public Stats stats(long nowNanos) {
    long reading = window.reading(nowNanos);
    int requests = CallOutcomeWindow.total(reading);
    return new Stats(
        requests, requests - CallOutcomeWindow.bad(reading), rejectShare(reading), refused.sum());
  }

  private double rejectShare(long reading) {
    int requests = CallOutcomeWindow.total(reading);
    if (requests < MIN_REQUESTS) {
      return 0;
    }
    int successes = requests - CallOutcomeWindow.bad(reading);
    return Math.max(0, (requests - k * successes) / (requests + 1.0));
  }

  @Override
  public List<Figure> figures() {
    return Figure.of(
        this,
        Figure.counter("resilience.limit.refused", refused::sum, "name", name));
  }

  @Override
  public String toString() {
    return "throttle " + name;
  }
}
