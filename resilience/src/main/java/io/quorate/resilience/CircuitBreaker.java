package io.quorate.resilience;

import io.quorate.resilience.limits.LeasedSlots;
import io.quorate.resilience.limits.TickArithmetic;
import io.quorate.resilience.window.CallOutcomeWindow;
import java.lang.invoke.MethodHandles;
import java.lang.invoke.VarHandle;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.Callable;
import java.util.concurrent.atomic.LongAdder;
import java.util.function.BiConsumer;
import java.util.function.LongSupplier;
import kotlin.internal.LowPriorityInOverloadResolution;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Stops calls to what keeps failing, and lets a few through from time to time to see whether it has
 * recovered. Safe for use by many threads; lock free; calls allocate nothing.
 *
 * <p>{@link #call(Guard.Work)} runs work through the breaker. For time limits, retries and
 * asynchronous work, use a {@link Guard} with {@link Guard.Builder#breaker(CircuitBreaker)}.
 *
 * <p>An admission is a token, {@code [start 42 | probe 4 | epoch 17 | 1]}. Each token should be
 * settled once, by {@link #success}, {@link #failure} or {@link #ignore}:
 *
 * <ul>
 *   <li>Each transition begins an epoch; a token of another epoch does nothing. What was sent
 *       before the circuit opened neither closes it nor opens it again.
 *   <li>When half-open, at most {@code probes} calls are in flight. When the lease of a
 *       probe ends, another one is sent as well; both results count, however late they are.
 *       Settling a probe twice does nothing the second time. {@code probes} calls must succeed
 *       before the circuit closes; if most fail, or are slow, it opens again, for longer.
 *   <li>When closed, a window of results decides. A good result in a window of good results writes
 *       nothing, so healthy threads do not slow each other down. (Tokens of plain closed calls are
 *       alike, so here a failure reported twice is counted twice; {@link Guard} reports once.)
 * </ul>
 *
 * <p>A failure costs a compare-and-set, and a transition allocates one object.
 *
 * @see <a href="https://martinfowler.com/bliki/CircuitBreaker.html">Circuit Breaker</a>
 */
public final class CircuitBreaker implements Measured {
  /** The token that says: refused. */
  public static final long REFUSED = 0;

  /** Where a circuit breaker stands. */
  public enum State {
    /** Calls go through and are watched. */
    CLOSED,
    /** Calls are refused. */
    OPEN,
    /** A few calls go through as probes. */
    HALF_OPEN,
    /** Calls are refused until the application changes the state. */
    FORCED_OPEN,
    /** Calls go through, whatever becomes of them, until the application changes the state. */
    FORCED_CLOSED
  }

  /**
   * A breaker at one moment.
   *
   * @param calls calls in the window; 0 unless closed
   * @param failures of these, the failed ones
   * @param slowCalls of these, the slow ones; 0 if slowness does not count
   * @param openings how often it has opened
   * @param rejected calls refused in all
   */
  public record Stats(
      State state, int calls, int failures, int slowCalls, long openings, long rejected) {}

  private static final Logger log = LoggerFactory.getLogger(CircuitBreaker.class);

  private static final VarHandle LISTENER;
  private static final VarHandle PHASE;

  static {
    try {
      PHASE = MethodHandles.lookup().findVarHandle(CircuitBreaker.class, "phase", Phase.class);
      LISTENER =
          MethodHandles.lookup().findVarHandle(CircuitBreaker.class, "listener", Listener.class);
    } catch (ReflectiveOperationException e) {
      throw new ExceptionInInitializerError(e);
    }
  }

  private final String name;
  private final LongSupplier clock;
  private final long seed;
  private volatile Listener listener;
  /** Null if there is none. */
  private final Timer timer;
  /** Spares refusals the clock; null unless clock and timer both follow the machine's time. */
  private final Timer watch;
  private final LongAdder rejected = new LongAdder();
  private volatile Phase phase;

  /** Null until the first {@code call}. Racing callers may each create an equivalent guard. */
  private volatile Guard guard;

  /** The type of a recent failure, for the log; a name, which keeps nothing else in memory. */
  private String latestFailure = "unknown";

  CircuitBreaker(
      String name,
      CircuitBreakerOptions options,
      LongSupplier clock,
      Timer timer,
      long seed,
      Listener listener) {
    this.name = Checks.name(name);
    this.clock = Objects.requireNonNull(clock, "clock");
    this.timer = timer;
    this.watch = clock == RealTime.clock() ? timer : null;
    this.seed = seed;
    this.listener = ContainedListener.of(Objects.requireNonNull(listener, "listener"));
    Objects.requireNonNull(options, "options");
    this.phase = new Phase.Closed(0, 0, 0, clock.getAsLong(), options, clock);
  }

  /** A breaker on the machine's clock. */
  public static CircuitBreaker create(String name, CircuitBreakerOptions options) {
    return new CircuitBreaker(
        name, options, RealTime.clock(), RealTime.timer(), RealTime.seed(), Listener.none());
  }

  /** Begins a breaker with default options on the machine's clock. */
  public static Builder named(String name) {
    return new Builder(name);
  }

  /**
   * A breaker on any clock, without a timer.
   *
   * @param clock monotonic nanoseconds; should it step back all the same, nothing gets stuck
   * @param seed decides the jitter of the open times
   */
  public static CircuitBreaker create(
      String name,
      CircuitBreakerOptions options,
      LongSupplier clock,
      long seed,
      Listener listener) {
    return new CircuitBreaker(name, options, clock, null, seed, listener);
  }

  public String name() {
    return name;
  }

  /**
   * Runs {@code work} on this thread and counts its outcome, as a {@link Guard} with only this
   * breaker does. Throws the exceptions of {@code work} unchanged.
   *
   * @throws RejectedException.CircuitOpen if the breaker is open; {@code work} has not run
   * @since 0.4.0
   */
  @LowPriorityInOverloadResolution
  public <R, X extends Exception> R call(Guard.Work<R, X> work) throws X {
    return guard().call(work);
  }

  /**
   * As {@link #call(Guard.Work)}, but {@code fallback} answers after a failure or a refusal.
   *
   * @since 0.4.0
   */
  @LowPriorityInOverloadResolution
  public <R, X extends Exception> R call(Guard.Work<R, X> work, Fallback<R> fallback) throws X {
    return guard().call(work, fallback);
  }

  /**
   * As {@link #call(Guard.Work)}, for Kotlin, which cannot infer the exception type.
   *
   * @since 0.4.0
   */
  public <R> R call(Callable<R> work) throws Exception {
    return guard().call(work);
  }

  /**
   * As {@link #call(Guard.Work, Fallback)}, for Kotlin.
   *
   * @since 0.4.0
   */
  public <R> R call(Callable<R> work, Fallback<R> fallback) throws Exception {
    return guard().call(work, fallback);
  }

  private Guard guard() {
    Guard known = guard;
    if (known == null) {
      known = Guard.named(name).clock(clock).breaker(this).build();
      guard = known;
    }
    return known;
  }

  /** Asks for admission; the token, or {@link #REFUSED}. */
  public long tryAcquire() {
    Phase now = phase;
    if (now instanceof Phase.Closed closed && closed.untimedToken != Phase.Closed.TIMED) {
      return closed.untimedToken;
    }
    return now.isSurelyOpen() ? REFUSED : tryAcquire(clock.getAsLong());
  }

  /** Like {@link #tryAcquire()}, by a reading of this breaker's clock that the caller has taken. */
  public long tryAcquire(long nowNanos) {
    return phase instanceof Phase.Closed closed
        ? closed.token(0, closed.timed ? TickArithmetic.of(nowNanos) : 0)
        : tryAcquireUnlessClosed(nowNanos);
  }

  /** Like {@link #tryAcquire()}, but throws. */
  public long acquire() {
    long token = tryAcquire();
    if (token == REFUSED) {
      throw refusal();
    }
    return token;
  }

  /** The call behind {@code token} has succeeded; how long it took is seen from the token. */
  public void success(long token) {
    Phase now = phase;
    if (now instanceof Phase.Closed closed && closed.untimedToken == token) {
      long failures = closed.failures.record(false, 0);
      if (failures != CallOutcomeWindow.UNCHANGED && isReached(closed, failures)) {
        open(closed, clock.getAsLong());
      }
      return;
    }
    settle(now, token, false, now.timed ? clock.getAsLong() : 0);
  }

  /** The call behind {@code token} has failed. */
  public void failure(long token) {
    settle(phase, token, true, clock.getAsLong());
  }

  /** The call behind {@code token} says nothing about the callee: frees its place, no more. */
  public void ignore(long token) {
    Phase now = phase;
    if (now instanceof Phase.HalfOpen halfOpen && now.isOf(token)) {
      halfOpen.end(Phase.holding(token));
    }
  }

  /** Ends a failed call without counting it; returns the token for {@link #countPostponed}. */
  long postpone(long token) {
    ignore(token);
    return Phase.mirrored(token, clock.getAsLong());
  }

  /** Counts a postponed failure. To be called at most once. */
  void countPostponed(long postponed) {
    Phase now = phase;
    if (now instanceof Phase.HalfOpen halfOpen && now.isOf(postponed)) {
      settleProbe(halfOpen, true, now.options.failurePercent());
    } else {
      long nowNanos = clock.getAsLong();
      settle(now, Phase.mirrored(postponed, nowNanos), true, nowNanos);
    }
  }

  /** Settles {@code token} by a reading of this breaker's clock that the caller has taken. */
  public void settle(long token, Outcome outcome, long nowNanos) {
    if (outcome == Outcome.IGNORED) {
      ignore(token);
    } else {
      settle(phase, token, outcome == Outcome.FAILURE, nowNanos);
    }
  }

  /** Where it stands by the clock: {@code HALF_OPEN} once the open time is over, called or not. */
  public State state() {
    Phase now = phase;
    if (now instanceof Phase.Open open) {
      long nowNanos = clock.getAsLong();
      if (remainingNanos(open, nowNanos) == 0) {
        // Nobody sees a state that listeners have not been told of.
        halfOpen(open, nowNanos);
        return phase.state();
      }
    }
    return now.state();
  }

  /** Returns whether it is closed, or unused for so long that the next call would close it. */
  boolean isIdle() {
    Phase now = phase;
    if (now instanceof Phase.Open open) {
      long quietNanos = clock.getAsLong() - open.sinceNanos - open.durationNanos;
      return quietNanos > Phase.HalfOpen.OUTDATED_NANOS;
    }
    return now instanceof Phase.HalfOpen halfOpen
        ? halfOpen.isOutdated(clock.getAsLong())
        : now instanceof Phase.Closed;
  }

  /** Notes the reason of a failure that is about to be counted; null if it has none. */
  void failedWith(Throwable failure) {
    latestFailure = failure == null ? "time-out" : failure.getClass().getName();
  }

  /** Returns whether it refuses all calls now. */
  boolean isRefusing() {
    State state = state();
    return state == State.OPEN || state == State.FORCED_OPEN;
  }

  /** Refuses all calls until {@link #reset}. */
  public void forceOpen() {
    force(State.FORCED_OPEN);
  }

  /** Lets all calls through, and counts none, until {@link #reset}. */
  public void forceClosed() {
    force(State.FORCED_CLOSED);
  }

  /** Closes, with an empty window, and decides for itself again. */
  public void reset() {
    long nowNanos = clock.getAsLong();
    Phase before;
    do {
      before = phase;
    } while (!transition(
        before,
        new Phase.Closed(before.epoch + 1, 0, before.openings, nowNanos, before.options, clock),
        nowNanos));
  }

  /**
   * Changes the options while calls are running. The breaker stays in its state. A closed one keeps
   * the results so far unless the window or the meaning of slow changes; an open one stays open for
   * at most the new longest time.
   */
  public void setOptions(CircuitBreakerOptions options) {
    Objects.requireNonNull(options, "options");
    Phase before;
    long nowNanos;
    do {
      before = phase;
      nowNanos = clock.getAsLong();
    } while (!before.options.equals(options)
        && !transition(before, before.with(options, nowNanos, clock), nowNanos));
  }

  /** The options in force. */
  public CircuitBreakerOptions options() {
    return phase.options;
  }

  public Stats stats() {
    Phase now = phase;
    State state = state();
    if (now instanceof Phase.Closed closed) {
      long nowNanos = clock.getAsLong();
      long failures = closed.failures.reading(nowNanos);
      int slows = closed.slows == null ? 0 : CallOutcomeWindow.bad(closed.slows.reading(nowNanos));
      return new Stats(
          state, CallOutcomeWindow.total(failures), CallOutcomeWindow.bad(failures), slows, now.openings, rejected.sum());
    }
    return new Stats(state, 0, 0, 0, now.openings, rejected.sum());
  }

  @Override
  public List<Figure> figures() {
    return Figure.of(
        this,
        Figure.gauge("resilience.breaker.state", () -> state().ordinal(), "name", name),
        Figure.gauge("resilience.breaker.window.calls", () -> stats().calls(), "name", name),
        Figure.gauge("resilience.breaker.window.failures", () -> stats().failures(), "name", name),
        Figure.gauge("resilience.breaker.window.slow", () -> stats().slowCalls(), "name", name),
        Figure.counter("resilience.breaker.openings", () -> phase.openings, "name", name),
        Figure.counter("resilience.breaker.rejected", rejected::sum, "name", name));
  }

  @Override
  public String toString() {
    return name + " " + state();
  }

  /** Returns whether calls on the closed circuit need to know the time. */
  boolean timed() {
    return phase.timed;
  }

  /** Returns whether it is open, as far as can be said without looking at the clock. */
  boolean isSurelyOpen() {
    return phase.isSurelyOpen();
  }

  /**
   * The remaining time for which the breaker stays open; 0 if it is not open, or if this is
   * unknown.
   */
  long openForNanos() {
    return phase instanceof Phase.Open open ? remainingNanos(open, clock.getAsLong()) : 0;
  }

  RejectedException refusal() {
    rejected.increment();
    return new RejectedException.CircuitOpen(this);
  }

  private long tryAcquireUnlessClosed(long nowNanos) {
    while (true) {
      Phase now = phase;
      if (now instanceof Phase.Open open) {
        long remainingNanos = remainingNanos(open, nowNanos);
        if (remainingNanos > 0) {
          open.refused(watch, remainingNanos);
          return REFUSED;
        }
        halfOpen(open, nowNanos);
      } else if (now instanceof Phase.HalfOpen halfOpen) {
        if (halfOpen.isOutdated(nowNanos)) {
          close(halfOpen, nowNanos);
          continue;
        }
        CircuitBreakerOptions options = now.options;
        long holding =
            halfOpen.probes.take(
                options.probes(),
                TickArithmetic.of(nowNanos),
                options.probeLease().toNanos() >>> 10,
                clock);
        return holding == LeasedSlots.NONE
            ? REFUSED
            : halfOpen.probe(holding, nowNanos);
      } else if (now instanceof Phase.Forced forced) {
        return forced.state() == State.FORCED_OPEN ? REFUSED : now.token(0, 0);
      } else {
        return now.token(0, now.timed ? TickArithmetic.of(nowNanos) : 0);
      }
    }
  }

  private void settle(Phase now, long token, boolean failed, long nowNanos) {
    if (!now.isOf(token)) {
      return;
    }
    if (now instanceof Phase.Closed closed) {
      long failures = closed.failures.record(failed, nowNanos);
      if (failures == CallOutcomeWindow.UNCHANGED && closed.slows == null) {
        return;
      }
      boolean opens = isReached(closed, failures);
      if (closed.slows != null) {
        CircuitBreakerOptions options = closed.options;
        long slows = closed.slows.record(now.isSlow(token, nowNanos), nowNanos);
        opens |= CallOutcomeWindow.isReached(slows, options.slow().percent(), options.minCalls());
      }
      if (opens) {
        open(closed, clock.getAsLong());
      }
    } else if (now instanceof Phase.HalfOpen halfOpen
        && halfOpen.end(Phase.holding(token))) {
      boolean isSlow = !failed && now.slowTicks > 0 && now.isSlow(token, nowNanos);
      CircuitBreakerOptions options = now.options;
      double percent = isSlow ? options.slow().percent() : options.failurePercent();
      settleProbe(halfOpen, failed || isSlow, percent);
    }
  }

  private static boolean isReached(Phase.Closed closed, long failures) {
    CircuitBreakerOptions options = closed.options;
    return CallOutcomeWindow.isReached(failures, options.failurePercent(), options.minCalls());
  }

  private void settleProbe(Phase.HalfOpen halfOpen, boolean bad, double percent) {
    if (bad) {
      if (halfOpen.isProven(percent)) {
        open(halfOpen, clock.getAsLong());
      }
    } else if (halfOpen.successes.incrementAndGet() == halfOpen.options.probes()) {
      close(halfOpen, clock.getAsLong());
    }
  }

  private void close(Phase.HalfOpen from, long nowNanos) {
    transition(
        from,
        new Phase.Closed(from.epoch + 1, from.streak, from.openings, nowNanos, from.options, clock),
        nowNanos);
  }

  private void open(Phase from, long nowNanos) {
    Phase.Open open = Phase.Open.after(from, nowNanos, seed);
    if (!transition(from, open, nowNanos)) {
      return;
    }
    if (from instanceof Phase.Closed closed) {
      logOpened(closed, nowNanos);
    }
    if (watch != null) {
      open.watch(watch, open.durationNanos);
    }
    if (timer != null && listener != Listener.none()) {
      tellWhenHalfOpen(open, open.durationNanos);
    }
  }

  private void logOpened(Phase.Closed closed, long nowNanos) {
    long reading = closed.failures.reading(nowNanos);
    int failures = CallOutcomeWindow.bad(reading);
    log.warn(
        "circuit breaker opened name={} failures={} slow={} calls={} latest={}{}",
        name,
        failures,
        closed.slows == null ? 0 : CallOutcomeWindow.bad(closed.slows.reading(nowNanos)),
        CallOutcomeWindow.total(reading),
        failures == 0 ? "slow" : latestFailure,
        failures == 0
            ? ""
            : ". If the requests were invalid, exclude such failures with Guard.Builder.classify"
                + ", or with ignored-exceptions in Spring");
  }

  void addListener(Listener added) {
    Listener present;
    do {
      present = listener;
    } while (!LISTENER.compareAndSet(this, present, ContainedListener.plus(present, added)));
  }

  /** Listeners learn that the open time is over when it is, not with the next call. */
  private void tellWhenHalfOpen(Phase.Open open, long remainingNanos) {
    try {
      timer.schedule(
          remainingNanos,
          () -> {
            if (phase == open && state() == State.OPEN) {
              tellWhenHalfOpen(open, openForNanos());
            }
          });
    } catch (RuntimeException e) {
      // A timer that takes nothing more: then the next call tells them.
      log.debug("no timer for a circuit breaker name={}", name, e);
    }
  }

  private void halfOpen(Phase.Open open, long nowNanos) {
    transition(
        open,
        new Phase.HalfOpen(
            open.epoch + 1,
            open.streak,
            open.openings,
            open.sinceNanos + open.durationNanos,
            open.options),
        nowNanos);
  }

  private void force(State state) {
    Phase before;
    do {
      before = phase;
    } while (!transition(
        before,
        new Phase.Forced(before.epoch + 1, before.openings, state, before.options),
        clock.getAsLong()));
  }

  private boolean transition(Phase from, Phase to, long nowNanos) {
    if (!PHASE.compareAndSet(this, from, to)) {
      return false;
    }
    if (from.state() != to.state()) {
      listener.onTransition(name, from.state(), to.state(), nowNanos);
    }
    return true;
  }

  /** The remaining open time. Restarts it, no longer than before, if the clock has stepped back. */
  private long remainingNanos(Phase.Open open, long readNanos) {
    long elapsedNanos = readNanos - open.sinceNanos;
    if (elapsedNanos < 0) {
      // Read before it opened, or stepped back: the clock itself knows.
      long nowNanos = clock.getAsLong();
      elapsedNanos = nowNanos - open.sinceNanos;
      if (elapsedNanos < 0) {
        PHASE.compareAndSet(this, open, open.restartedAt(nowNanos));
        return open.durationNanos;
      }
    }
    return Math.max(0, open.durationNanos - elapsedNanos);
  }

  /** A breaker so far. Not safe for use by many threads. */
  public static final class Builder {
    private final String name;
    private CircuitBreakerOptions options = CircuitBreakerOptions.defaults();
    private LongSupplier clock = RealTime.clock();
    private Timer timer = RealTime.timer();
    private long seed = RealTime.seed();
    private Listener listener = Listener.none();
    private Listener changes = Listener.none();

    private Builder(String name) {
      this.name = Checks.name(name);
    }

    public Builder options(CircuitBreakerOptions options) {
      this.options = Objects.requireNonNull(options, "options");
      return this;
    }

    /** Another clock than the machine's; the timer stays. For tests that set the time by hand. */
    public Builder clock(LongSupplier clock) {
      this.clock = Objects.requireNonNull(clock, "clock");
      return this;
    }

    /** Another clock and timer than the machine's. */
    public Builder time(LongSupplier clock, Timer timer) {
      this.clock = Objects.requireNonNull(clock, "clock");
      this.timer = Objects.requireNonNull(timer, "timer");
      return this;
    }

    /** Decides the jitter of the open times. */
    public Builder seed(long seed) {
      this.seed = seed;
      return this;
    }

    /** Is told of transitions, at the moment at which they happen. */
    public Builder listener(Listener listener) {
      this.listener = Objects.requireNonNull(listener, "listener");
      return this;
    }

    /**
     * Sets a function that receives the former and the new state when the breaker changes. It does
     * not replace the {@link Listener}.
     *
     * @since 0.4.0
     */
    public Builder listener(BiConsumer<State, State> changes) {
      this.changes = new StateChangeListener(changes);
      return this;
    }

    public CircuitBreaker build() {
      return new CircuitBreaker(name, options, clock, timer, seed, ContainedListener.plus(listener, changes));
    }
  }
}
