package io.quorate.resilience;

import io.quorate.resilience.judge.DiscardedResultCloser;
import io.quorate.resilience.judge.JudgedCall;
import java.lang.invoke.MethodHandles;
import java.lang.invoke.VarHandle;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicReference;

/**
 * An asynchronous call that did not end with its first step. A call whose first attempt is complete
 * when the work returns needs none.
 *
 * <p>Whoever launches attempts holds the turn, and only one does: {@code state} is how many
 * attempts are out, and whether somebody has the turn. The last attempt to fail takes it to decide
 * on a retry; the hedge timer takes it if it is free. If all attempts fail while somebody launches
 * one, it is that one who goes on, in a loop: stages that fail at once, however many, need no
 * stack.
 */
final class AsyncCall<T, R> extends CallResult<R> implements JudgedCall {
  private static final int TURN = 1 << 30;
  private static final VarHandle UNCOUNTED;

  static {
    try {
      UNCOUNTED = MethodHandles.lookup().findVarHandle(AsyncCall.class, "uncounted", long.class);
    } catch (ReflectiveOperationException e) {
      throw new ExceptionInInitializerError(e);
    }
  }

  /**
   * An attempt that has failed.
   *
   * @param givenUp whether a guard further in has retried it in vain, or the work forbids a retry
   */
  private record Failed(Throwable failure, Outcome outcome, boolean givenUp, Failed next) {}

  private final Picker<T> picker;
  private final Object work;
  private final boolean bounded;
  private final long endNanos;
  private final AtomicInteger state = new AtomicInteger(TURN);
  private final AtomicReference<Failed> failed = new AtomicReference<>();
  /** Attempts whose work has not ended, whatever became of the attempt. */
  private final AtomicInteger working = new AtomicInteger();
  /** Completes when the call is over and no work of it goes on. */
  private final CompletableFuture<Void> idle = new CompletableFuture<>();
  /** True if the budget has paid for an attempt that has not been sent. */
  private final AtomicBoolean paid = new AtomicBoolean();

  private final long beginThreadId = SyncCall.threadId();
  private final long beginCount;

  // Written only by the one who has the turn.
  private Tried<T> tried;
  private int attempts;
  private int hedges;
  /** The attempt whose work was over when it returned; null once that has been judged. */
  private AsyncAttempt<T, R> starting;
  private List<Throwable> earlier = List.of();
  /** The attempts that may be out: the latest, and through it those it was sent beside. */
  private volatile AsyncAttempt<T, R> latest;
  private volatile Runnable cancelWait = () -> {};
  private volatile Runnable cancelHedge = () -> {};
  /** True if a call further out holds permits until this one's work has ended. */
  private volatile boolean counted;
  private volatile boolean gaveUp;
  /** The result for the caller, which a second attempt may return too; null before. */
  private volatile Object winner;
  /** {@link AsyncAttempt#uncounted} of the last attempt that was sent and is settled. */
  private volatile long uncounted;

  private AsyncCall(
      Pipeline p,
      Picker<T> picker,
      Object work,
      Fallback<R> fallback,
      Executor context,
      boolean bounded,
      long endNanos,
      long beginCount) {
    super(p, fallback, context);
    this.picker = picker;
    this.work = work;
    this.bounded = bounded;
    this.endNanos = endNanos;
    this.beginCount = beginCount;
    this.tried = p.noneTried();
  }

  /** Makes the first attempt. */
  static <T, R> CompletableFuture<R> start(
      Pipeline p, Deadline within, Picker<T> picker, Object work, Fallback<R> fallback) {
    p.calls.increment();
    long nowNanos = p.clock.getAsLong();
    int weight = p.latency.nextWeight();
    if (weight > 0) {
      p.latency.begin(nowNanos);
    }
    long own = p.deadlineNanos > 0 ? p.deadlineNanos : Long.MAX_VALUE;
    long remainingNanos = Math.min(own, within.remainingNanos());
    boolean bounded = remainingNanos != Long.MAX_VALUE;
    long endNanos = bounded ? nowNanos + remainingNanos : 0;
    boolean waits = p.patienceNanos > 0;
    AsyncAttempt<T, R> first =
        new AsyncAttempt<>(
            p, picker, 1, false, nowNanos, bounded ? endNanos - nowNanos : Long.MAX_VALUE);
    Executor context = null;
    Throwable none;
    try {
      context = p.context == null ? null : p.context.get();
      boolean later = waits && remainingNanos > 0;
      none = later ? null : p.rejectedUnlessNull(first.admit(p.noneTried(), 0));
    } catch (RuntimeException | Error e) {
      // A picker, limiter or context of the user's has thrown; nothing is held.
      p.failures.increment();
      none = e;
    }
    if (none != null && fallback == null) {
      p.latency.end(nowNanos, weight);
      return CompletableFuture.failedFuture(none);
    }
    if (none == null && !waits) {
      p.deposit();
      CompletableFuture<R> future = first.invoke(work);
      if (succeeded(p, future)) {
        first.endAtOnce(p.clock.getAsLong());
        p.latency.end(nowNanos, weight);
        return future;
      }
    }
    AsyncCall<T, R> call =
        new AsyncCall<>(
            p, picker, work, fallback, context, bounded, endNanos, first.giveUps);
    call.observe(
        (result, failure) -> {
          p.latency.end(nowNanos, weight);
          if (call.lateness(result, failure) != null) {
            p.failures.increment();
          }
          return call.stopped(result, failure);
        });
    if (none != null) {
      call.fail(none);
    } else if (waits) {
      call.safely(call::resume);
    } else {
      call.attempts = 1;
      call.safely(
          () -> {
            call.launched(first);
            call.go();
          });
    }
    return call;
  }

  /** Returns whether {@code future} has its good result, and no work behind it goes on. */
  private static boolean succeeded(Pipeline p, CompletableFuture<?> future) {
    return future.isDone()
        && !future.isCompletedExceptionally()
        && !(future instanceof AsyncCall<?, ?> inner && inner.working.get() > 0)
        && p.outcomeOf(future.getNow(null), null) == Outcome.SUCCESS;
  }

  /** Goes on for as long as it has the turn and attempts fail at once. */
  private void go() {
    while (!gaveTurn()) {
      if (isDone()) {
        return;
      }
      Failed last = failed.getAndSet(null);
      if (last == null) {
        // Nothing is out and nothing has failed: an attempt has ended the call.
        return;
      }
      remember(last.next);
      long nowNanos = p.clock.getAsLong();
      long remainingNanos = bounded ? endNanos - nowNanos : Long.MAX_VALUE;
      int next = attempts + 1;
      boolean isRefusedByTarget = picker != null && last.failure instanceof RejectedException;
      long delayNanos =
          last.givenUp
              ? Pipeline.GIVE_UP
              : p.delayBefore(
                  next, last.failure, last.outcome, isRefusedByTarget, nowNanos, remainingNanos);
      if (delayNanos == Pipeline.GIVE_UP) {
        giveUp(last.failure);
        return;
      }
      earlier = p.remember(earlier, last.failure);
      paid.set(true);
      p.retrying(next, delayNanos, last.failure);
      if (delayNanos > 0) {
        waitFor(p.timer.schedule(delayNanos, () -> inContext(this::resume)));
        return;
      }
      if (!proceed()) {
        return;
      }
    }
  }

  private void waitFor(Runnable cancel) {
    cancelWait = cancel;
    if (isDone()) {
      cancel.run();
    }
  }

  /** The wait before an attempt is over. */
  private void resume() {
    if (!isDone() && proceed()) {
      go();
    }
  }

  /** Makes the next attempt, or waits for its permit; false if the turn is kept for later. */
  private boolean proceed() {
    if (p.patienceNanos == 0) {
      return launch(false, 0);
    }
    if (p.breaker != null && p.breaker.isRefusing()) {
      refuse(p.breaker.refusal());
      return false;
    }
    long nowNanos = p.clock.getAsLong();
    long remainingNanos = bounded ? endNanos - nowNanos : Long.MAX_VALUE;
    long longestNanos = p.longestWaitNanos(remainingNanos);
    PermitWait wait = PermitWait.begin(p.limiter, longestNanos, p.clock, p.timer);
    if (wait.isDone()) {
      return admitted(wait);
    }
    waitFor(wait::abandon);
    // Handed over: a permit comes free on the thread of another call, which has its own to do.
    wait.handle(
        (token, none) ->
            wait.isCancelled()
                ? null
                : p.timer.schedule(0, () -> inContext(() -> goOnAfter(wait))));
    return false;
  }

  private void goOnAfter(PermitWait wait) {
    if (admitted(wait)) {
      go();
    }
  }

  /** The wait for a permit is over; whether there is an attempt now. */
  private boolean admitted(PermitWait wait) {
    if (!wait.claim()) {
      return false;
    }
    if (wait.isCompletedExceptionally()) {
      throw Failures.<RuntimeException>sneak(Failures.of(wait));
    }
    long token = wait.join();
    if (token <= 0) {
      refuse(p.refusedBy(token));
      return false;
    }
    return launch(false, token);
  }

  /** An attempt has been out for long. */
  private void hedge() {
    int now;
    do {
      now = state.get();
      if ((now & TURN) != 0 || now == 0) {
        return;
      }
    } while (!state.compareAndSet(now, now | TURN));
    boolean mayHedge = !isDone() && hedges < p.hedge.maxHedges();
    if (mayHedge && p.hedgeBudget.tryWithdraw(p.clock.getAsLong(), p.clock)) {
      int before = hedges;
      launch(true, 0);
      if (hedges == before) {
        p.hedgeBudget.refund();
      }
    }
    go();
  }

  /**
   * Makes another attempt; false if it was refused and that has ended the call.
   *
   * @param held a permit that has been waited for, or 0
   */
  private boolean launch(boolean hedge, long held) {
    long nowNanos = p.clock.getAsLong();
    long untilDeadline = bounded ? endNanos - nowNanos : Long.MAX_VALUE;
    AsyncAttempt<T, R> attempt =
        new AsyncAttempt<>(p, picker, attempts + 1, hedge, nowNanos, untilDeadline);
    RejectedException rejection = attempt.admit(tried, held);
    if (rejection != null) {
      if (hedge) {
        // The attempts that are out may still succeed: not to hedge is no failure.
        return true;
      }
      refuse(rejection);
      return false;
    }
    attempts++;
    if (attempts == 1) {
      p.deposit();
    }
    if (hedge) {
      hedges++;
      p.hedges.increment();
      p.listener.onHedge(p.name, attempts);
      attempt.previous = latest;
    } else {
      paid.set(false);
    }
    attempt.invoke(work);
    launched(attempt);
    return true;
  }

  /** There is no further attempt, which ends the call. */
  private void refuse(RejectedException rejection) {
    p.rejected(rejection);
    giveUp(rejection);
  }

  /** Waits for an attempt whose work has been started. */
  private void launched(AsyncAttempt<T, R> attempt) {
    state.incrementAndGet();
    working.incrementAndGet();
    latest = attempt;
    if (picker != null) {
      tried = tried.count() == 0 ? Tried.empty() : tried;
      tried.add(attempt.target);
    }
    if (isCounted() && attempt.future instanceof AsyncCall<?, ?> inner) {
      inner.count();
    }
    starting = attempt.future.isDone() ? attempt : null;
    // Not whenComplete: that would wrap each failure in an exception nobody sees.
    attempt.future.handle((result, failure) -> completed(attempt, result, failure));
    starting = null;
    if (!attempt.future.isDone()) {
      startTimers(attempt);
    }
    if (isDone()) {
      handle(this::stopped);
    }
  }

  private boolean isCounted() {
    return counted || p.limiter != null && LimiterChain.counts(p.limiter);
  }

  /** A call further out counts what is running: its permit waits for this call's work. */
  private void count() {
    counted = true;
    for (AsyncAttempt<T, R> each = latest; each != null; each = each.previous) {
      if (each.future instanceof AsyncCall<?, ?> inner) {
        inner.count();
      }
    }
  }

  private void startTimers(AsyncAttempt<T, R> attempt) {
    attempt.startTimer(() -> timedOut(attempt));
    if (p.hedge != null && hedges < p.hedge.maxHedges()) {
      cancelHedge.run();
      cancelHedge = p.timer.schedule(p.hedgeDelayNanos(), () -> inContext(this::hedge));
    }
  }

  private Void completed(AsyncAttempt<T, R> attempt, R result, Throwable thrown) {
    if (!attempt.trySettle()) {
      // Timed out, or abandoned: it has been reported, and now its work has ended too.
      if (attempt.ownsResult() && result != winner) {
        DiscardedResultCloser.close(result);
      }
      endWithWork(attempt, p.clock.getAsLong());
      return null;
    }
    Outcome outcome =
        thrown != null && attempt.isAnswered() ? Outcome.IGNORED : p.outcomeOf(result, thrown);
    Throwable failure =
        thrown == null && outcome == Outcome.FAILURE
            ? new BadResultException(p.name, result)
            : thrown == null ? null : Failures.unwrapped(thrown);
    long nowNanos = p.clock.getAsLong();
    attempt.report(outcome, nowNanos, failure);
    if (outcome == Outcome.FAILURE || !(failure instanceof RejectedException)) {
      supersede(attempt);
    }
    endWithWork(attempt, nowNanos);
    if (failure == null) {
      Object before = winner;
      winner = result;
      if (attempts > 1) {
        // Before others are told: what they count must not run on behind the answer.
        stopOthers(null);
      }
      if (!answer(result) && attempt.ownsResult() && result != before) {
        DiscardedResultCloser.close(result);
      }
    } else if (outcome == Outcome.SUCCESS && !p.retriesAnyOutcome()) {
      fail(failure);
    } else {
      failed(failure, outcome, attempt.isLast() || wasGivenUp(attempt, failure));
    }
    return null;
  }

  /** Makes {@code attempt} the one by which the breaker counts this call. */
  private void supersede(AsyncAttempt<T, R> attempt) {
    if (uncounted != attempt.uncounted) {
      uncounted = attempt.uncounted;
    }
  }

  /** Lets the breaker count the failure of the last attempt, since no other attempt follows. */
  private void countFailure() {
    if (uncounted != CircuitBreaker.REFUSED) {
      p.countFailure((long) UNCOUNTED.getAndSet(this, CircuitBreaker.REFUSED));
    }
  }

  /** Returns whether a guard further in has retried {@code failure} within {@code attempt}. */
  private boolean wasGivenUp(AsyncAttempt<T, R> attempt, Throwable failure) {
    if (p.retry == null) {
      return false;
    }
    if (attempt.future instanceof AsyncCall<?, ?> inner) {
      return inner.gaveUp;
    }
    if (attempt.future instanceof BlockingWork<?, ?> work) {
      return work.gaveUp();
    }
    return attempt == starting
        ? ExhaustedRetryTracker.areWithin(failure, attempt.giveUps)
        : ExhaustedRetryTracker.areTelling(failure, attempt.giveUps);
  }

  /** The stage is complete; the work behind it may be a call whose own attempts go on. */
  private void endWithWork(AsyncAttempt<T, R> attempt, long nowNanos) {
    if (attempt.future instanceof AsyncCall<?, ?> inner && inner.working.get() > 0) {
      inner.idle.handle((none, never) -> ended(attempt, p.clock.getAsLong()));
    } else {
      ended(attempt, nowNanos);
    }
  }

  private Void ended(AsyncAttempt<T, R> attempt, long nowNanos) {
    if (attempt.end(nowNanos) && working.decrementAndGet() == 0 && isDone()) {
      idle.complete(null);
    }
    return null;
  }

  private void timedOut(AsyncAttempt<T, R> attempt) {
    if (!attempt.tryExpire() || !attempt.trySettle()) {
      return;
    }
    p.timeouts.increment();
    boolean byDeadline = bounded && attempt.startNanos + attempt.allowedNanos - endNanos >= 0;
    Throwable failure = new TimedOutException(p.name, byDeadline, attempt.allowedNanos);
    Outcome outcome = p.outcomeOf(null, failure);
    attempt.reportAbandoned(outcome, p.clock.getAsLong(), failure);
    supersede(attempt);
    attempt.stop(counted, () -> ended(attempt, p.clock.getAsLong()));
    failed(failure, outcome, attempt.isLast());
  }

  /** An attempt has failed; the last one that is out takes the turn, unless somebody has it. */
  private void failed(Throwable failure, Outcome outcome, boolean givenUp) {
    failed.getAndUpdate(before -> new Failed(failure, outcome, givenUp, before));
    int before = state.getAndUpdate(now -> now == 1 ? TURN : now - 1);
    if (before == 1) {
      inContext(this::go);
    }
    if (isDone()) {
      discardFailed();
    }
  }

  /** Closes the bad results of attempts that another attempt, or the caller, has overtaken. */
  private void discardFailed() {
    for (Failed each = failed.getAndSet(null); each != null; each = each.next) {
      BadResultException.discardUnless(each.failure, winner);
    }
  }

  @Override
  public int ownDependents() {
    return 1;
  }

  /** Gives the turn back, unless nothing is out and it is needed again at once. */
  private boolean gaveTurn() {
    int before = state.getAndUpdate(now -> now == TURN ? TURN : now & ~TURN);
    return before != TURN;
  }

  private void remember(Failed last) {
    for (Failed each = last; each != null; each = each.next) {
      earlier = p.remember(earlier, each.failure);
      BadResultException.discard(each.failure);
    }
  }

  private void giveUp(Throwable last) {
    countFailure();
    gaveUp = attempts > 1;
    Throwable told = p.lastWord(last, earlier, attempts);
    if (told != last) {
      BadResultException.discard(last);
    }
    if (gaveUp) {
      ExhaustedRetryTracker.tell(Failures.unwrapped(told), beginThreadId, beginCount, () -> fail(told));
    } else {
      fail(told);
    }
  }

  /** The call has ended, or was ended from outside: what is out is stopped. */
  private Void stopped(R result, Throwable failure) {
    cancelWait.run();
    cancelHedge.run();
    if (paid.compareAndSet(true, false)) {
      p.refund(attempts + 1);
    }
    stopOthers(lateness(result, failure));
    discardFailed();
    countFailure();
    if (working.get() == 0) {
      idle.complete(null);
    }
    return null;
  }

  /**
   * Gives up the attempts that are out.
   *
   * @param lateness null unless they have taken too long
   */
  private void stopOthers(Throwable lateness) {
    Outcome outcome = lateness == null ? Outcome.IGNORED : p.outcomeOf(null, lateness);
    for (AsyncAttempt<T, R> each = latest; each != null; each = each.previous) {
      AsyncAttempt<T, R> attempt = each;
      if (attempt.trySettle()) {
        if (lateness != null) {
          p.timeouts.increment();
        }
        attempt.reportAbandoned(outcome, p.clock.getAsLong(), lateness);
        supersede(attempt);
        attempt.stop(counted, () -> ended(attempt, p.clock.getAsLong()));
      }
    }
  }
}
