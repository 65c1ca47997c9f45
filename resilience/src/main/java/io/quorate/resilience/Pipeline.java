package io.quorate.resilience;

import io.quorate.resilience.window.Latencies;
import java.lang.invoke.MethodHandles;
import java.lang.invoke.VarHandle;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.Executor;
import java.util.concurrent.atomic.LongAdder;
import java.util.function.LongSupplier;
import java.util.function.Supplier;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The parts of a guard, and the decisions that synchronous and asynchronous calls share. Parts that
 * a guard does not have are null.
 *
 * <p>Failures are judged without the wrappers that futures put around them, whoever hands them in.
 */
final class Pipeline {
  private static final Logger log = LoggerFactory.getLogger(Guard.class);

  private static final VarHandle LISTENER;

  static {
    try {
      LISTENER =
          MethodHandles.lookup().findVarHandle(Pipeline.class, "listener", Listener.class);
    } catch (ReflectiveOperationException e) {
      throw new ExceptionInInitializerError(e);
    }
  }

  /** Says: do not try again. */
  static final long GIVE_UP = -1;

  /** A timer that is later than this shows a pause of the process. */
  private static final long PAUSE_NANOS = 100_000_000;

  /** The time to handle the answers that have arrived during a pause. */
  private static final long MOMENT_NANOS = 20_000_000;

  final String name;
  final LongSupplier clock;
  final Timer timer;
  volatile Listener listener;
  final CircuitBreaker breaker;
  final Limiter limiter;
  /** The limiter if its permits need no tokens where each is sure to end once; else null. */
  final Bulkhead counter;
  /** The time that a call may wait for a permit; 0: not at all. */
  final long patienceNanos;
  final Retry retry;
  final RetryBudget budget;
  final Hedge hedge;
  final RetryBudget hedgeBudget;
  final Latencies latencies;
  final Supplier<Executor> context;
  /** Where synchronous work runs; null: on the caller's thread. */
  final Executor executor;
  /** True if work that nobody waits for any more is interrupted or cancelled. */
  final boolean interrupts;
  /**
   * The time for which the stage of such work may stay incomplete before its permit is taken back.
   */
  final long graceNanos;
  /** Null: the standard one, which never asks about results. */
  final Outcome.Classifier classifier;
  /** 0: none. */
  final long deadlineNanos;
  /** 0: none. */
  final long timeoutNanos;
  /** True if calls must know the time even without a picker and a deadline. */
  volatile boolean timed;

  final CallLatencyMeter latency;
  final LongAdder calls = new LongAdder();
  final LongAdder failures = new LongAdder();
  final LongAdder rejections = new LongAdder();
  final LongAdder retries = new LongAdder();
  final LongAdder retriesRefused = new LongAdder();
  final LongAdder hedges = new LongAdder();
  final LongAdder timeouts = new LongAdder();
  final LongAdder fallbacks = new LongAdder();

  private final Outcome.Classifier standard = Outcome.Classifier.standard();
  private final Mix randomness;
  private volatile boolean watched;
  private final boolean repeats;

  /** The quickest answer so far, as far as answers are timed. */
  private volatile long quickestNanos = Long.MAX_VALUE;

  /** The usual time until an answer or time-out, if calls wait for permits. Racy: a rough value. */
  private volatile long usualNanos;

  Pipeline(Guard.Builder parts) {
    name = parts.name;
    clock = parts.clock;
    timer = parts.timer;
    listener = ContainedListener.of(parts.listener);
    breaker = parts.builtBreaker();
    limiter = parts.limiters.isEmpty() ? null : LimiterChain.of(parts.limiters);
    counter = limiter instanceof Bulkhead bulkhead && bulkhead.onlyCounts() ? bulkhead : null;
    patienceNanos = parts.patienceNanos;
    retry = parts.retry;
    long nowNanos = clock.getAsLong();
    latency = new CallLatencyMeter(clock, nowNanos);
    budget =
        retry == null || parts.budget != null ? parts.budget : RetryBudget.defaults(nowNanos);
    hedge = parts.hedge;
    hedgeBudget = hedge == null ? null : RetryBudget.of(hedge.ratio(), 0, 10, nowNanos);
    latencies = hedge == null ? null : new Latencies(hedge.quantile(), Hedge.MIN_SAMPLES);
    context = parts.context;
    executor = parts.executor;
    interrupts = parts.interrupts;
    graceNanos = parts.graceNanos;
    classifier = parts.classifier;
    deadlineNanos = parts.deadlineNanos;
    timeoutNanos = parts.timeoutNanos;
    randomness = new Mix(parts.seed);
    watched = listener != Listener.none();
    repeats =
        retry != null && retry.maxAttempts() > 1 && retry.idempotent() && retry.only().isEmpty();
    timed =
        limiter != null
            || hedge != null
            || watched
            || timeoutNanos > 0
            || breaker != null && breaker.timed();
  }

  void addListener(Listener added) {
    Listener present;
    do {
      present = listener;
    } while (!LISTENER.compareAndSet(this, present, ContainedListener.plus(present, added)));
    timed = true;
    watched = true;
    if (breaker != null) {
      breaker.addListener(added);
    }
  }

  /** The targets tried before the first attempt of a call: none. */
  <T> Tried<T> noneTried() {
    return repeats && budget.isLeft() ? Tried.noneOfSeveral() : Tried.none();
  }

  /** The outcome of a finished attempt. A classifier that throws makes it a failure. */
  Outcome outcomeOf(Object result, Throwable thrown) {
    Throwable failure = thrown == null ? null : Failures.unwrapped(thrown);
    if (Guard.isNobodyWaiting(failure)) {
      // An interrupt by the time-out of a guard further out is not the caller's wish.
      return Interrupter.isLate() ? Outcome.FAILURE : Outcome.IGNORED;
    }
    if (classifier == null) {
      return standard.of(result, failure);
    }
    if (failure instanceof BadResultException) {
      return Outcome.FAILURE;
    }
    try {
      return classifier.of(result, failure);
    } catch (RuntimeException | Error e) {
      if (failure != null) {
        Failures.keep(failure, e);
      }
      return Outcome.FAILURE;
    }
  }

  /**
   * The pause before attempt {@code next}, or {@link #GIVE_UP}. Takes it out of the budget.
   *
   * @param thrown by the last attempt; a {@link BadResultException} for a result that counts as
   *     failed
   * @param isRefusedByTarget whether the target of a picker refused it, so that another may not
   * @param remainingNanos until the deadline
   */
  long delayBefore(
      int next,
      Throwable thrown,
      Outcome outcome,
      boolean isRefusedByTarget,
      long nowNanos,
      long remainingNanos) {
    if (retry == null || next > retry.maxAttempts()) {
      return GIVE_UP;
    }
    Throwable failure = Failures.unwrapped(thrown);
    try {
      if (!isRefusedByTarget && !isRetryable(failure, outcome)) {
        return GIVE_UP;
      }
      long delayNanos = retry.delayNanos(next, failure, randomness.nextUnit());
      if (delayNanos >= remainingNanos) {
        return GIVE_UP;
      }
      if (budget.tryWithdraw(nowNanos, clock)) {
        return delayNanos;
      }
      retriesRefused.increment();
      listener.onRetryRefused(name, next, failure);
    } catch (RuntimeException e) {
      // A predicate or back-off of the user's has thrown: the call fails with its own failure.
      Failures.keep(failure, e);
    }
    return GIVE_UP;
  }

  private boolean isRetryable(Throwable failure, Outcome outcome) {
    if (failure instanceof RejectedException || Guard.isNobodyWaiting(failure)) {
      return false;
    }
    return retry.isWorth(failure, outcome)
        && (retry.idempotent() || !retry.mayHaveTakenEffect().test(failure));
  }

  /**
   * The outcome that a failure has for breaker, limit and balancer. A deadline that no answer
   * could have met is the fault of the caller.
   */
  Outcome outcomeForCallee(Outcome outcome, Throwable thrown) {
    if (outcome != Outcome.FAILURE || thrown == null) {
      return outcome;
    }
    Throwable failure = Failures.unwrapped(thrown);
    boolean isCallersFault =
        failure instanceof TimedOutException late
            && late.isDeadline()
            && quickestNanos < Long.MAX_VALUE
            && late.nanos < quickestNanos;
    return isCallersFault ? Outcome.IGNORED : outcome;
  }

  /**
   * The outcome that an attempt has for the breaker if it is no failure. A probe whose nested call
   * is refused by the same breaker counts as a success: outer calls may hold all probe slots, so
   * that no call would ever reach the service and close the breaker.
   */
  Outcome outcomeForBreaker(Outcome outcome, Throwable thrown) {
    boolean isOwnRefusal =
        thrown != null
            && Failures.unwrapped(thrown) instanceof RejectedException.CircuitOpen refusal
            && refusal.isOf(breaker);
    return isOwnRefusal ? Outcome.SUCCESS : outcome;
  }

  /**
   * Reports a failed attempt to the breaker. A call with retries counts once, when it has failed:
   * the service works if a repeated call succeeds. When a replica with many calls restarts, only
   * the first failures count.
   *
   * @return the token for {@link #countFailure} if the call fails; {@link CircuitBreaker#REFUSED}
   *     if nothing is left to count
   */
  long reportFailure(long admission, Picker<?> picker, long pick, Throwable thrown) {
    if (isSuspect(picker, pick)) {
      breaker.ignore(admission);
      return CircuitBreaker.REFUSED;
    }
    breaker.failedWith(thrown == null ? null : Failures.unwrapped(thrown));
    if (retry == null) {
      breaker.failure(admission);
      return CircuitBreaker.REFUSED;
    }
    return breaker.postpone(admission);
  }

  /** Counts the last attempt of a failed call, by the token from {@link #reportFailure}. */
  void countFailure(long uncounted) {
    if (uncounted != CircuitBreaker.REFUSED) {
      breaker.countPostponed(uncounted);
    }
  }

  private boolean isSuspect(Picker<?> picker, long pick) {
    try {
      return picker != null && picker.isSuspect(pick);
    } catch (RuntimeException | Error e) {
      log.warn("picker failed to judge a pick guard={}", name, e);
      return false;
    }
  }

  /** Notes that attempt {@code number} follows after {@code delayNanos}. */
  void retrying(int number, long delayNanos, Throwable thrown) {
    retries.increment();
    listener.onRetry(name, number, delayNanos, Failures.unwrapped(thrown));
    BadResultException.discard(thrown);
  }

  /** Pays back what was taken out for attempt {@code number}, which will not be made. */
  void refund(int number) {
    if (number > 1 && budget != null) {
      budget.refund();
    }
  }

  /** Asks for a permit that is sure to end once, by {@link #endOwnPermit}. */
  long ownPermit(long nowNanos) {
    if (counter != null) {
      return counter.enter() ? Limiter.UNIT : 0;
    }
    return limiter.tryAcquire(nowNanos);
  }

  void endOwnPermit(long permit, boolean started, Outcome outcome, long nowNanos) {
    if (counter != null) {
      counter.leave(nowNanos);
    } else {
      endPermit(permit, started, outcome, nowNanos);
    }
  }

  /** The work behind {@code permit} has ended, or was never started. */
  void endPermit(long permit, boolean started, Outcome outcome, long nowNanos) {
    try {
      if (started) {
        limiter.release(permit, outcome, nowNanos);
      } else {
        limiter.giveBack(permit, nowNanos);
      }
    } catch (RuntimeException | Error e) {
      // A limiter of the user's: the call has its result, whatever becomes of the permit.
      log.warn("limiter failed to return a permit guard={}", name, e);
    }
  }

  void giveBack(long permit, long nowNanos) {
    endPermit(permit, false, Outcome.IGNORED, nowNanos);
  }

  /** The attempt behind {@code pick} has ended. */
  <T> void endPick(Picker<T> picker, long pick, Verdict verdict, long nowNanos) {
    try {
      picker.ended(pick, verdict, nowNanos);
    } catch (RuntimeException | Error e) {
      // A picker of the user's: the call has its result all the same.
      log.warn("picker failed to release a pick guard={}", name, e);
    }
  }

  /** The attempt behind {@code pick} is given up; whether that ends the pick. */
  <T> boolean abandonPick(Picker<T> picker, long pick, Outcome outcome, long nowNanos) {
    try {
      return picker.abandoned(pick, outcome, nowNanos);
    } catch (RuntimeException | Error e) {
      log.warn("picker failed to release a pick guard={}", name, e);
      return true;
    }
  }

  /**
   * Schedules a time-out. If the timer runs late, this process was paused, by its garbage collector
   * for example. Answers that arrived during the pause are then handled first; otherwise each pause
   * would look like a failure of the service.
   *
   * @return cancels the time-out
   */
  Runnable scheduleTimeout(long nanos, Runnable onTimeout) {
    long dueNanos = clock.getAsLong() + nanos;
    return timer.schedule(
        nanos,
        () -> {
          if (clock.getAsLong() - dueNanos < PAUSE_NANOS) {
            onTimeout.run();
          } else {
            afterMoment(onTimeout);
          }
        });
  }

  private void afterMoment(Runnable onTimeout) {
    try {
      timer.schedule(MOMENT_NANOS, onTimeout);
    } catch (RuntimeException e) {
      // A timer that takes nothing more.
      onTimeout.run();
    }
  }

  /**
   * The longest wait for a permit. It leaves time for the attempt: under overload every call waits
   * for as long as it may, so all permits would go to calls that are about to time out.
   */
  long longestWaitNanos(long remainingNanos) {
    long reservedNanos = Math.min(3 * usualNanos, remainingNanos / 4 * 3);
    return Math.max(0, Math.min(patienceNanos, remainingNanos - reservedNanos));
  }

  /** The time after which an attempt is hedged. */
  long hedgeDelayNanos() {
    return Math.max(
        hedge.floor().toNanos(),
        latencies.isReady() ? latencies.quantileNanos() : hedge.first().toNanos());
  }

  /** Reports the end of an attempt to those that only watch; {@code thrown} may be null. */
  void attempted(Outcome outcome, long latencyNanos, Throwable thrown) {
    if (outcome == Outcome.SUCCESS && latencyNanos < quickestNanos) {
      quickestNanos = latencyNanos;
    }
    if (patienceNanos > 0 && (outcome == Outcome.SUCCESS || thrown instanceof TimedOutException)) {
      long usual = usualNanos;
      // Bounded, so that a rare long call does not shorten the wait of quick ones.
      usualNanos = usual + (Math.min(latencyNanos, 4 * usual + 1_000_000) - usual) / 32;
    }
    if (outcome == Outcome.SUCCESS && latencies != null) {
      latencies.record(latencyNanos);
    }
    if (watched) {
      Throwable failure = thrown == null ? null : Failures.unwrapped(thrown);
      listener.onAttempt(name, outcome, latencyNanos, failure);
    }
  }

  RejectedException rejected(RejectedException rejection) {
    rejections.increment();
    listener.onRejected(name, rejection);
    return rejection;
  }

  RejectedException rejectedUnlessNull(RejectedException rejection) {
    return rejection == null ? null : rejected(rejection);
  }

  /** A first attempt is sent: pays into the budgets. */
  void deposit() {
    if (budget != null) {
      budget.deposit();
    }
    if (hedgeBudget != null) {
      hedgeBudget.deposit();
    }
  }

  List<Figure> figures() {
    List<Figure> figures = new ArrayList<>();
    figures.add(count("calls", calls));
    figures.add(count("failures", failures));
    figures.add(count("rejections", rejections));
    figures.add(count("timeouts", timeouts));
    figures.add(count("fallbacks", fallbacks));
    figures.addAll(latency.figures(name));
    if (retry != null) {
      figures.add(count("retries", retries));
      figures.add(count("retries.refused", retriesRefused));
      figures.add(
          Figure.gauge(
              "resilience.guard.retry.budget", () -> budget.stats().balance(), "name", name));
    }
    if (hedge != null) {
      figures.add(count("hedges", hedges));
    }
    if (breaker != null) {
      figures.addAll(breaker.figures());
    }
    if (limiter != null) {
      for (Limiter part : LimiterChain.parts(limiter)) {
        figures.addAll(part instanceof Measured measured ? measured.figures() : List.of());
      }
    }
    return figures;
  }

  private Figure count(String what, LongAdder adder) {
    return Figure.counter("resilience.guard." + what, adder::sum, "name", name);
  }

  /** Returns whether an attempt may be retried that the classifier calls good. */
  boolean retriesAnyOutcome() {
    return retry != null && retry.only().isPresent();
  }

  /** Like {@link #rejected}, of attempt {@code number}, which is not made for this. */
  RejectedException refused(RejectedException rejection, int number) {
    refund(number);
    return rejected(rejection);
  }

  RejectedException refusedBy(long permit) {
    return new RejectedException.LimitExceeded(LimiterChain.refuser(limiter, permit));
  }

  /**
   * Adds {@code failure} to the bounded list of a call's earlier failures. The list keeps the first
   * failures, the latest, and at least one that may have taken effect, if there was any.
   */
  List<Throwable> remember(List<Throwable> earlier, Throwable failure) {
    List<Throwable> kept = earlier.isEmpty() ? new ArrayList<>(2) : earlier;
    if (kept.size() == Failures.MAX_KEPT) {
      int last = kept.size() - 1;
      boolean isNeeded = mayHaveTakenEffect(kept.get(last)) && !mayHaveTakenEffect(failure);
      kept.remove(isNeeded ? last - 1 : last);
    }
    kept.add(failure);
    return kept;
  }

  /**
   * The failure to report to the caller after {@code attempts}, of which {@code earlier} and {@code
   * last} have failed: the last failure, unless that one has had no effect and an earlier one may
   * have had. What was sent is never reported as not sent.
   */
  Throwable lastWord(Throwable last, List<Throwable> earlier, int attempts) {
    Throwable told = last;
    if (!earlier.isEmpty() && !mayHaveTakenEffect(last)) {
      told = last instanceof RejectedException ? earlier.get(earlier.size() - 1) : last;
      for (Throwable each : earlier) {
        told = mayHaveTakenEffect(each) ? each : told;
      }
    }
    for (Throwable kept : earlier) {
      Failures.keep(told, kept);
    }
    Failures.keep(told, last);
    Throwable failure = Failures.unwrapped(told);
    // An invalid request says nothing about the service, but its call has failed.
    if ((classifier == null && failure instanceof IllegalArgumentException)
        || (!(failure instanceof RejectedException)
            && outcomeOf(null, failure) == Outcome.FAILURE)) {
      failures.increment();
    }
    if (attempts > 1) {
      Failures.markGaveUp(told, name, attempts);
    }
    return told;
  }

  private boolean mayHaveTakenEffect(Throwable thrown) {
    Throwable failure = Failures.unwrapped(thrown);
    if (failure instanceof RejectedException) {
      return false;
    }
    try {
      return retry == null
          ? Retry.mayHaveBeenSent(failure)
          : retry.mayHaveTakenEffect().test(failure);
    } catch (RuntimeException e) {
      // A predicate of the user's that does not know: then it may have.
      return true;
    }
  }
}
