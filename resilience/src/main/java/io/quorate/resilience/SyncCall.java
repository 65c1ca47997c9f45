package io.quorate.resilience;

import io.quorate.resilience.judge.DiscardedResultCloser;
import java.util.List;
import java.util.concurrent.CancellationException;

/**
 * Runs a call on the caller's thread. A successful first attempt allocates nothing, unless it is
 * bounded in time or asks for its {@link Attempt}.
 */
final class SyncCall {
  /** Carries what a picker or limiter of the user's has thrown: no attempt was made. */
  private static final class BrokenPart extends RuntimeException {
    BrokenPart(Throwable cause) {
      super(null, cause, false, false);
    }
  }

  /** Carries the failure of an attempt that the breaker counts unless another attempt is sent. */
  private static final class Uncounted extends RuntimeException {
    final long admission;

    Uncounted(Throwable cause, long admission) {
      super(null, cause, false, false);
      this.admission = admission;
    }
  }

  /** Carries the refusal of a picker's target, as opposed to one of this guard. */
  private static final class RefusedByTarget extends RuntimeException {
    RefusedByTarget(Throwable cause) {
      super(null, cause, false, false);
    }
  }

  /** The work of one call, with its latest attempt, on which the work may have left decisions. */
  private static final class TrackedWork<R> implements Guard.AttemptWork<R, Exception> {
    private final Guard.AttemptWork<R, ?> work;
    private ControlledAttempt latest;

    TrackedWork(Guard.AttemptWork<R, ?> work) {
      this.work = work;
    }

    @Override
    public R call(Attempt attempt) throws Exception {
      latest = (ControlledAttempt) attempt;
      return work.call(attempt);
    }

    static boolean forbidsRetry(Object work) {
      return work instanceof TrackedWork<?> own && own.latest != null && own.latest.isLast();
    }

    static boolean hasAnswered(Object work) {
      return work instanceof TrackedWork<?> own && own.latest != null && own.latest.isAnswered();
    }
  }

  private SyncCall() {}

  /**
   * Runs {@code work}, one of the functional interfaces of {@link Guard}.
   *
   * @param picker null for work without a target
   * @throws BadResultException in place of a result that counts as failed
   */
  static <T, R> R run(Pipeline p, Deadline within, Picker<T> picker, Object work) {
    int weight = p.latency.nextWeight();
    return weight == 0
        ? runUntimed(p, within, picker, work)
        : runTimed(p, within, picker, work, weight);
  }

  private static <T, R> R runTimed(
      Pipeline p, Deadline within, Picker<T> picker, Object work, int weight) {
    long beganNanos = p.clock.getAsLong();
    p.latency.begin(beganNanos);
    try {
      return runUntimed(p, within, picker, work);
    } finally {
      p.latency.end(beganNanos, weight);
    }
  }

  private static <T, R> R runUntimed(Pipeline p, Deadline within, Picker<T> picker, Object work) {
    p.calls.increment();
    boolean bounded = p.deadlineNanos > 0 || within != Deadline.none();
    boolean timed = p.timed || bounded || picker != null;
    long nowNanos = timed ? p.clock.getAsLong() : 0;
    long endNanos = 0;
    if (bounded) {
      long own = p.deadlineNanos > 0 ? p.deadlineNanos : Long.MAX_VALUE;
      long remainingNanos = Math.min(own, within.remainingNanos());
      if (remainingNanos == 0) {
        throw p.rejected(new RejectedException.DeadlineExceeded(p.name));
      }
      endNanos = nowNanos + remainingNanos;
    }
    Object tracked = picker != null || work instanceof Guard.Work<?, ?> ? work : tracked(work);
    return attempts(p, timed, bounded, endNanos, picker, tracked, nowNanos);
  }

  private static Object tracked(Object work) {
    return new TrackedWork<>((Guard.AttemptWork<?, ?>) work);
  }

  /** Keep this under 325 bytes of bytecode: beyond that, the JIT compiler does not inline it. */
  private static <T, R> R attempts(
      Pipeline p,
      boolean timed,
      boolean bounded,
      long endNanos,
      Picker<T> picker,
      Object work,
      long startNanos) {
    long nowNanos = startNanos;
    Tried<T> tried = p.noneTried();
    List<Throwable> earlier = List.of();
    long uncounted = CircuitBreaker.REFUSED;
    for (int number = 1; ; number++) {
      long giveUps = p.retry == null ? 0 : ExhaustedRetryTracker.count();
      T target = null;
      Throwable thrown;
      try {
        long held = 0;
        if (p.patienceNanos > 0) {
          held = awaitPermit(p, bounded ? endNanos - nowNanos : Long.MAX_VALUE, number);
          nowNanos = p.clock.getAsLong();
        }
        long pick = Picker.NONE;
        if (picker != null) {
          pick = pick(p, picker, tried, nowNanos, held, number);
          target = picker.target(pick);
        }
        long untilDeadline = bounded ? endNanos - nowNanos : Long.MAX_VALUE;
        return attempt(
            p, timed, untilDeadline, picker, pick, target, work, number, nowNanos, held);
      } catch (Uncounted failure) {
        thrown = failure.getCause();
        uncounted = failure.admission;
      } catch (Throwable failure) {
        thrown = failure;
        uncounted = isRefusal(failure) ? uncounted : CircuitBreaker.REFUSED;
      }
      if (!goesOn(p, bounded, endNanos, number, thrown, giveUps, work)) {
        p.countFailure(uncounted);
        throw Failures.<RuntimeException>sneak(lastWord(p, thrown, earlier, number));
      }
      earlier = p.remember(earlier, unpacked(thrown));
      if (picker != null) {
        tried = tried.count() == 0 ? Tried.empty() : tried;
        tried.add(target);
      }
      nowNanos = timed ? p.clock.getAsLong() : 0;
    }
  }

  private static Throwable unpacked(Throwable thrown) {
    return thrown instanceof RefusedByTarget ? thrown.getCause() : thrown;
  }

  private static boolean isRefusal(Throwable thrown) {
    return Failures.unwrapped(unpacked(thrown)) instanceof RejectedException;
  }

  private static Throwable lastWord(
      Pipeline p, Throwable thrown, List<Throwable> earlier, int number) {
    if (thrown instanceof BrokenPart) {
      return thrown.getCause();
    }
    int attempts = isRefusal(thrown) && !(thrown instanceof RefusedByTarget) ? number - 1 : number;
    Throwable told = p.lastWord(unpacked(thrown), earlier, attempts);
    if (told != thrown) {
      BadResultException.discard(thrown);
    }
    if (attempts > 1) {
      ExhaustedRetryTracker.add(Failures.unwrapped(told));
    }
    return told;
  }

  /** Returns whether another attempt follows attempt {@code number}; then it is time for it. */
  private static boolean goesOn(
      Pipeline p,
      boolean bounded,
      long endNanos,
      int number,
      Throwable packed,
      long giveUps,
      Object work) {
    Throwable thrown = unpacked(packed);
    Throwable failure = Failures.unwrapped(thrown);
    if (thrown instanceof BrokenPart) {
      p.failures.increment();
      return false;
    }
    Outcome outcome = p.outcomeOf(null, thrown);
    // An interrupted caller wants to end, not to try again.
    boolean mayRetry =
        p.retry != null
            && !TrackedWork.forbidsRetry(work)
            && !Thread.currentThread().isInterrupted()
            && !ExhaustedRetryTracker.areWithin(failure, giveUps);
    if (mayRetry) {
      long nowNanos = p.clock.getAsLong();
      long remainingNanos = bounded ? endNanos - nowNanos : Long.MAX_VALUE;
      long delayNanos =
          p.delayBefore(number + 1, thrown, outcome, packed != thrown, nowNanos, remainingNanos);
      if (delayNanos != Pipeline.GIVE_UP && slept(p, number + 1, delayNanos, thrown)) {
        return true;
      }
    }
    return false;
  }

  /** Waits before the next attempt; false if interrupted, with the interrupt flag set again. */
  private static boolean slept(Pipeline p, int next, long delayNanos, Throwable thrown) {
    p.retrying(next, delayNanos, thrown);
    if (delayNanos == 0) {
      return true;
    }
    try {
      p.timer.sleep(delayNanos);
      return true;
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      p.refund(next);
      Failures.keep(thrown, e);
      return false;
    }
  }

  /** Waits for the permits of an attempt before anything else is taken for it. */
  private static long awaitPermit(Pipeline p, long remainingNanos, int number) {
    if (p.breaker != null && p.breaker.isRefusing()) {
      throw p.refused(p.breaker.refusal(), number);
    }
    long longestNanos = p.longestWaitNanos(remainingNanos);
    PermitWait wait = PermitWait.begin(p.limiter, longestNanos, p.clock, p.timer);
    try {
      p.timer.await(wait);
    } catch (InterruptedException e) {
      wait.abandon();
      p.refund(number);
      throw interrupted("a permit of guard " + p.name);
    }
    if (wait.isCompletedExceptionally()) {
      throw new BrokenPart(Failures.of(wait));
    }
    long token = wait.join();
    if (token <= 0) {
      throw p.refused(p.refusedBy(token), number);
    }
    return token;
  }

  /** The caller was interrupted while it waited, and keeps the flag. */
  static CancellationException interrupted(String awaited) {
    Thread.currentThread().interrupt();
    return new CancellationException("interrupted while waiting for " + awaited);
  }

  private static <T> long pick(
      Pipeline p, Picker<T> picker, Tried<T> tried, long nowNanos, long held, int number) {
    long pick = Picker.NONE;
    try {
      pick = picker.pick(Picker.NO_KEY, tried, nowNanos);
    } catch (RuntimeException | Error e) {
      throw new BrokenPart(e);
    } finally {
      if (pick == Picker.NONE && held > 0) {
        p.giveBack(held, nowNanos);
      }
    }
    if (pick == Picker.NONE) {
      throw p.refused(new RejectedException.NoTarget(p.name), number);
    }
    picker.awaited(pick);
    return pick;
  }

  /** One attempt: whatever was taken is given back, whoever throws what. */
  private static <T, R> R attempt(
      Pipeline p,
      boolean timed,
      long untilDeadline,
      Picker<T> picker,
      long pick,
      T target,
      Object work,
      int number,
      long nowNanos,
      long held)
      throws Exception {
    long admission = CircuitBreaker.REFUSED;
    long permit = held;
    boolean started = false;
    Outcome outcome = Outcome.IGNORED;
    Throwable failure = null;
    try {
      if (untilDeadline <= 0) {
        throw p.refused(new RejectedException.DeadlineExceeded(p.name), number);
      }
      if (p.breaker != null) {
        admission = timed ? p.breaker.tryAcquire(nowNanos) : p.breaker.tryAcquire();
        if (admission == CircuitBreaker.REFUSED) {
          throw p.refused(p.breaker.refusal(), number);
        }
      }
      if (p.limiter != null && held == 0) {
        permit = p.ownPermit(nowNanos);
        if (permit <= 0) {
          throw p.refused(p.refusedBy(permit), number);
        }
      }
      started = true;
      if (number == 1 && p.budget != null) {
        p.budget.deposit();
      }
      R result = invokeBounded(p, untilDeadline, work, picker != null, target, number);
      outcome = p.outcomeOf(result, null);
      if (outcome == Outcome.FAILURE) {
        throw new BadResultException(p.name, result);
      }
      return result;
    } catch (Throwable thrown) {
      if (!started && !(thrown instanceof RejectedException)) {
        throw new BrokenPart(thrown);
      }
      failure = thrown;
      outcome =
          started && !TrackedWork.hasAnswered(work) ? p.outcomeOf(null, thrown) : Outcome.IGNORED;
      if (started && picker != null && isRefusal(thrown)) {
        throw new RefusedByTarget(thrown);
      }
      throw thrown;
    } finally {
      long endNanos = timed ? p.clock.getAsLong() : 0;
      Outcome forCallee = p.outcomeForCallee(outcome, failure);
      if (held > 0) {
        p.endPermit(held, started, forCallee, endNanos);
      } else if (permit > 0) {
        p.endOwnPermit(permit, started, forCallee, endNanos);
      }
      long uncounted = CircuitBreaker.REFUSED;
      if (admission != CircuitBreaker.REFUSED) {
        if (forCallee == Outcome.FAILURE) {
          uncounted = p.reportFailure(admission, picker, pick, failure);
        } else {
          Outcome forBreaker =
              failure == null ? forCallee : p.outcomeForBreaker(forCallee, failure);
          settle(p.breaker, admission, forBreaker, timed, endNanos);
        }
      }
      if (picker != null) {
        Verdict verdict = started ? Verdict.of(forCallee, failure) : Verdict.CANCELLED;
        p.endPick(picker, pick, verdict, endNanos);
      }
      if (started && timed) {
        p.attempted(outcome, endNanos - nowNanos, failure);
      }
      if (uncounted != CircuitBreaker.REFUSED) {
        throw new Uncounted(failure, uncounted);
      }
    }
  }

  private static void settle(
      CircuitBreaker breaker, long admission, Outcome outcome, boolean timed, long nowNanos) {
    if (timed) {
      breaker.settle(admission, outcome, nowNanos);
    } else if (outcome == Outcome.SUCCESS) {
      breaker.success(admission);
    } else {
      breaker.ignore(admission);
    }
  }

  static <T, R> R invokeBounded(
      Pipeline p, long untilDeadline, Object work, boolean targeted, T target, int number)
      throws Exception {
    if (untilDeadline == Long.MAX_VALUE && p.timeoutNanos == 0) {
      return invoke(p, Long.MAX_VALUE, work, targeted, target, number, null);
    }
    boolean byDeadline = p.timeoutNanos == 0 || untilDeadline <= p.timeoutNanos;
    long nanos = byDeadline ? untilDeadline : p.timeoutNanos;
    Interrupter interrupter = new Interrupter(p, nanos);
    R result = null;
    Throwable failure = null;
    try {
      result = invoke(p, nanos, work, targeted, target, number, interrupter);
    } catch (Throwable thrown) {
      failure = thrown;
    }
    if (interrupter.stop()) {
      p.timeouts.increment();
      if (p.interrupts) {
        DiscardedResultCloser.close(result);
      }
      TimedOutException timedOut = new TimedOutException(p.name, byDeadline, nanos);
      if (failure != null) {
        Failures.keep(timedOut, failure);
      }
      throw timedOut;
    }
    if (failure != null) {
      throw Failures.<RuntimeException>sneak(failure);
    }
    return result;
  }

  /** Most work does not look at its attempt: then none is made, nor the clock read for it. */
  private static <T, R> R invoke(
      Pipeline p,
      long nanos,
      Object work,
      boolean targeted,
      T target,
      int number,
      Interrupter interrupter)
      throws Exception {
    boolean looks =
        !(targeted ? work instanceof Guard.TargetWork<?, ?, ?> : work instanceof Guard.Work<?, ?>);
    Attempt attempt = looks ? new SyncAttempt(p, number, nanos, interrupter) : null;
    return invoke(work, targeted, target, attempt);
  }

  /**
   * Runs blocking work of any of the guard's types. Asks first for the type that it mostly is: a
   * type test that fails goes through all interfaces of the object, each time.
   *
   * @param targeted whether the work was handed in together with a picker
   */
  @SuppressWarnings("unchecked") // Guard hands in work of these types only
  static <T, R> R invoke(Object work, boolean targeted, T target, Attempt attempt)
      throws Exception {
    if (targeted) {
      return work instanceof Guard.TargetWork<?, ?, ?> plain
          ? ((Guard.TargetWork<T, R, Exception>) plain).call(target)
          : ((Guard.TargetAttemptWork<T, R, Exception>) work).call(target, attempt);
    }
    return work instanceof Guard.Work<?, ?> plain
        ? ((Guard.Work<R, Exception>) plain).call()
        : ((Guard.AttemptWork<R, Exception>) work).call(attempt);
  }

  static long threadId() {
    return Thread.currentThread().threadId();
  }

  /** The attempt as a synchronous callee sees it; it is never hedged. */
  private static final class SyncAttempt extends ControlledAttempt {
    private final int number;
    private final Deadline deadline;

    /** Null if the attempt has no time limit. */
    private final Interrupter interrupter;

    SyncAttempt(Pipeline p, int number, long nanos, Interrupter interrupter) {
      super(p);
      this.number = number;
      this.deadline = Deadline.afterNanos(nanos, p.clock);
      this.interrupter = interrupter;
    }

    @Override
    public int number() {
      return number;
    }

    @Override
    public Deadline deadline() {
      return deadline;
    }

    @Override
    boolean isOwnLimitOver() {
      return interrupter != null && interrupter.isTimeUp();
    }

    @Override
    boolean tryEndOwnLimit() {
      return interrupter == null || interrupter.tryDisarm();
    }

    @Override
    public boolean isHedge() {
      return false;
    }

    @Override
    public long remainingNanos() {
      return deadline.remainingNanos();
    }

    @Override
    public boolean isCancelled() {
      return deadline.isPassed();
    }

    @Override
    public void onCancel(Guard.Action<?> action) {
      if (interrupter != null) {
        interrupter.onTimeout(action);
      }
    }
  }
}
