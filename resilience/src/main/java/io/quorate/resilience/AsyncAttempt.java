package io.quorate.resilience;

import io.quorate.resilience.judge.DiscardedResultCloser;
import io.quorate.resilience.judge.JudgedCall;
import java.lang.invoke.MethodHandles;
import java.lang.invoke.VarHandle;
import java.util.concurrent.Callable;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;

/**
 * One attempt of an asynchronous call, with the permits it holds.
 *
 * <p>It is settled once: by its stage, by its timeout, or because nobody waits for it any more,
 * whichever comes first. Breaker and picker are told then. It ends once, when its work has ended,
 * and not before: only then is the permit of the limit given back.
 *
 * <p>The work can end while another thread is still reporting a timeout to the picker. Each of the
 * two threads sets its bit in {@code progress}, and the second thread ends the pick.
 */
final class AsyncAttempt<T, R> extends ControlledAttempt {
  /** The work has ended. */
  private static final int ENDED = 1;

  /** The attempt was abandoned, and the picker awaits the end of its work. */
  private static final int PICK_GOES_ON = 2;

  /** The work has ended the time limit. Of this bit and the next, the one set first counts. */
  private static final int LIMIT_ENDED = 4;

  /** The timer has fired. */
  private static final int LIMIT_EXPIRED = 8;

  private static final VarHandle SETTLED;
  private static final VarHandle PROGRESS;
  private static final VarHandle ACTION;

  static {
    try {
      MethodHandles.Lookup lookup = MethodHandles.lookup();
      SETTLED = lookup.findVarHandle(AsyncAttempt.class, "settled", boolean.class);
      PROGRESS = lookup.findVarHandle(AsyncAttempt.class, "progress", int.class);
      ACTION = lookup.findVarHandle(AsyncAttempt.class, "action", Guard.Action.class);
    } catch (ReflectiveOperationException e) {
      throw new ExceptionInInitializerError(e);
    }
  }

  private final Picker<T> picker;
  private final int number;
  private final boolean hedge;
  final long startNanos;
  /** Nanoseconds from the start; {@code Long.MAX_VALUE} if it may take for ever. */
  final long allowedNanos;
  /** Calls that had given up before; those since may be part of this attempt. */
  final long giveUps;

  /** The attempt that was out when this hedge was sent; else null. */
  AsyncAttempt<T, R> previous;

  T target;
  CompletableFuture<R> future;
  private long pick;
  private long admission;
  /** The token of a failure that the breaker counts if the call fails; else {@code REFUSED}. */
  long uncounted;
  private long permit;
  private Outcome outcome = Outcome.IGNORED;
  /** Why the attempt was given up if its time was up; else null. */
  private Throwable lateness;
  private volatile Runnable cancelTimer = () -> {};
  /** The action that the work has registered for its cancellation; null if none. */
  private volatile Guard.Action<?> action;
  private volatile boolean settled;
  /** The bits from {@link #ENDED} to {@link #LIMIT_EXPIRED}, which are never cleared. */
  private volatile int progress;
  /** True if other callers waited for the stage when the attempt was stopped. */
  private volatile boolean wasShared;
  /** Bounds the start of the work; null unless that may block and has a time limit. */
  private volatile Interrupter interrupter;

  AsyncAttempt(
      Pipeline p, Picker<T> picker, int number, boolean hedge, long startNanos, long untilDeadline) {
    super(p);
    this.picker = picker;
    this.number = number;
    this.hedge = hedge;
    this.startNanos = startNanos;
    this.allowedNanos =
        p.timeoutNanos > 0 ? Math.min(p.timeoutNanos, untilDeadline) : untilDeadline;
    this.giveUps = p.retry == null ? 0 : ExhaustedRetryTracker.count();
  }

  /**
   * Takes what the attempt needs; the refusal, or null. A hedge to a target that has been tried
   * already is refused as well: {@code NoTarget}.
   *
   * @param held a permit that has been waited for; 0 if there is none yet
   */
  RejectedException admit(Tried<T> tried, long held) {
    permit = held;
    boolean admitted = false;
    boolean picked = false;
    try {
      if (allowedNanos <= 0) {
        return new RejectedException.DeadlineExceeded(p.name);
      }
      if (picker != null) {
        pick = picker.pick(Picker.NO_KEY, tried, startNanos);
        if (pick == Picker.NONE) {
          return new RejectedException.NoTarget(p.name);
        }
        picked = true;
        picker.awaited(pick);
        target = picker.target(pick);
        if (hedge && tried.contains(target)) {
          return new RejectedException.NoTarget(p.name);
        }
      }
      RejectedException rejection = admitByBreakerAndLimit();
      admitted = rejection == null;
      return rejection;
    } finally {
      if (!admitted) {
        if (picked) {
          p.endPick(picker, pick, Verdict.CANCELLED, startNanos);
        }
        if (held > 0) {
          p.giveBack(held, startNanos);
        }
      }
    }
  }

  private RejectedException admitByBreakerAndLimit() {
    if (p.breaker != null) {
      admission = p.breaker.tryAcquire(startNanos);
      if (admission == CircuitBreaker.REFUSED) {
        return p.breaker.refusal();
      }
    }
    boolean admitted = p.limiter == null || permit > 0;
    try {
      if (!admitted) {
        permit = p.limiter.tryAcquire(startNanos);
        admitted = permit > 0;
      }
      return admitted ? null : p.refusedBy(permit);
    } finally {
      if (!admitted && p.breaker != null) {
        p.breaker.ignore(admission);
      }
    }
  }

  /** Starts the work. Whatever that does, the result is a future. */
  @SuppressWarnings("unchecked") // Guard hands in work of these types only
  CompletableFuture<R> invoke(Object work) {
    try {
      CompletionStage<R> stage =
          picker == null
              ? ((Guard.AsyncWork<R>) work).call(this)
              : ((Guard.AsyncTargetWork<T, R>) work).call(target, this);
      future =
          stage == null
              ? CompletableFuture.failedFuture(
                  new NullPointerException("the work of guard " + p.name + " returned no stage"))
              : stage.toCompletableFuture();
    } catch (Throwable thrown) {
      future = CompletableFuture.failedFuture(thrown);
    }
    return future;
  }

  /** Runs blocking work on the calling thread, which is interrupted when its time is up. */
  <V, U> U runHere(Object work, boolean targeted, V target) throws Exception {
    if (allowedNanos == Long.MAX_VALUE) {
      return SyncCall.invoke(work, targeted, target, this);
    }
    long untilDeadline = allowedNanos == p.timeoutNanos ? Long.MAX_VALUE : remainingNanos();
    Object linked = targeted ? work : blockingWithin(this, work);
    return SyncCall.invokeBounded(p, untilDeadline, linked, targeted, target, number);
  }

  @Override
  public <V> CompletionStage<V> startBlocking(Callable<CompletionStage<V>> start) {
    Interrupter limit =
        allowedNanos == Long.MAX_VALUE ? null : new Interrupter(p, remainingNanos());
    if (limit != null) {
      interrupter = limit;
    }
    CompletableFuture<V> stage;
    try {
      stage = start.call().toCompletableFuture();
    } catch (Throwable thrown) {
      stage = CompletableFuture.failedFuture(thrown);
    }
    // An incomplete stage is left to the timer, which has no time left and stops the work.
    if (limit == null || !limit.stop() || !stage.isDone()) {
      return stage;
    }
    p.timeouts.increment();
    TimedOutException late =
        new TimedOutException(p.name, allowedNanos != p.timeoutNanos, allowedNanos);
    if (stage.isCompletedExceptionally()) {
      Failures.keep(late, Failures.of(stage));
    } else if (p.interrupts) {
      DiscardedResultCloser.close(stage.join());
    }
    return CompletableFuture.failedFuture(late);
  }

  @Override
  boolean isOwnLimitOver() {
    Interrupter limit = interrupter;
    return settled || limit != null && limit.isTimeUp();
  }

  @Override
  boolean tryEndOwnLimit() {
    Interrupter limit = interrupter;
    return (limit == null || limit.tryDisarm())
        && (mark(LIMIT_ENDED) & (LIMIT_ENDED | LIMIT_EXPIRED)) != LIMIT_EXPIRED
        && !settled;
  }

  /** Notes that the timer has fired; false if the work has ended the time limit before. */
  boolean tryExpire() {
    return (mark(LIMIT_EXPIRED) & LIMIT_ENDED) == 0;
  }

  /** Bounds the attempt. */
  void startTimer(Runnable onTimeout) {
    if (allowedNanos != Long.MAX_VALUE) {
      Runnable cancelTimeout = p.scheduleTimeout(remainingNanos(), onTimeout);
      cancelTimer = cancelTimeout;
      if (settled) {
        // The field may already hold the timer of the grace period, which must keep running.
        cancelTimeout.run();
      }
    }
  }

  /** True for the one who may say how the attempt has ended. */
  boolean trySettle() {
    return SETTLED.compareAndSet(this, false, true);
  }

  /**
   * Settles and ends it at once, for work that was done well when its call returned: no timer runs,
   * and no other thread has a part in it yet.
   */
  void endAtOnce(long nowNanos) {
    SETTLED.setRelease(this, true);
    PROGRESS.setRelease(this, ENDED);
    if (p.breaker != null) {
      p.breaker.settle(admission, Outcome.SUCCESS, nowNanos);
    }
    p.attempted(Outcome.SUCCESS, nowNanos - startNanos, null);
    if (picker != null) {
      p.endPick(picker, pick, Verdict.ANSWERED, nowNanos);
    }
    if (p.limiter != null) {
      p.endPermit(permit, true, Outcome.SUCCESS, nowNanos);
    }
  }

  /** Tells breaker and picker of an answer; by the one who has settled it. */
  void report(Outcome outcome, long nowNanos, Throwable failure) {
    judge(outcome, nowNanos, failure);
    if (picker != null) {
      p.endPick(picker, pick, Verdict.of(this.outcome, failure), nowNanos);
    }
  }

  /**
   * The same of an attempt without an answer, whose work may go on.
   *
   * @param lateness null if the caller has cancelled the call, or has another answer
   */
  void reportAbandoned(Outcome outcome, long nowNanos, Throwable lateness) {
    this.lateness = lateness;
    judge(outcome, nowNanos, lateness);
    if (picker != null
        && !p.abandonPick(picker, pick, this.outcome, nowNanos)
        && (mark(PICK_GOES_ON) & ENDED) != 0) {
      p.endPick(picker, pick, Verdict.CANCELLED, nowNanos);
    }
  }

  /** Sets a bit of {@link #progress}, and returns the bits that were set before. */
  private int mark(int bit) {
    return (int) PROGRESS.getAndBitwiseOr(this, bit);
  }

  private void judge(Outcome outcome, long nowNanos, Throwable failure) {
    Outcome forCallee = p.outcomeForCallee(outcome, failure);
    this.outcome = forCallee;
    cancelTimer.run();
    if (p.breaker != null) {
      if (forCallee == Outcome.FAILURE) {
        uncounted = p.reportFailure(admission, picker, pick, failure);
      } else {
        p.breaker.settle(admission, p.outcomeForBreaker(forCallee, failure), nowNanos);
      }
    }
    p.attempted(outcome, nowNanos - startNanos, failure);
  }

  /** The work has ended: what it held is free. False if that is known already. */
  boolean end(long nowNanos) {
    int before = mark(ENDED);
    if ((before & ENDED) != 0) {
      return false;
    }
    cancelTimer.run();
    if ((before & PICK_GOES_ON) != 0) {
      p.endPick(picker, pick, Verdict.CANCELLED, nowNanos);
    }
    if (p.limiter != null) {
      p.endPermit(permit, true, outcome, nowNanos);
    }
    return true;
  }

  /**
   * Asks the work to stop, since no caller waits for it any more.
   *
   * <p>A stage that others wait for is left to them. Cancelling a plain future does not stop
   * anything and would hide when the work ends; if somebody counts what is running, it is cancelled
   * only after a grace.
   *
   * @param counted whether an outer call counts it
   * @param givenUp run if it has not ended after the grace
   */
  void stop(boolean counted, Runnable givenUp) {
    wasShared = isShared();
    Guard.Action<?> asked = (Guard.Action<?>) ACTION.getAndSet(this, null);
    if (asked != null && !future.isDone()) {
      p.timer.executor().execute(() -> Interrupter.runContained(asked, p.name));
    }
    if (future.isDone() || !p.interrupts && !isCounted(counted)) {
      return;
    }
    Class<?> type = future.getClass();
    boolean isPlain = type == CompletableFuture.class || type == CallStage.class;
    boolean saysWhenItEnds = isPlain || isShared();
    if (isCounted(counted) && (saysWhenItEnds || !p.interrupts)) {
      awaitEnd(givenUp);
    } else {
      cancelUnlessShared();
    }
  }

  private boolean isCounted(boolean counted) {
    return counted
        || (progress & PICK_GOES_ON) != 0
        || p.limiter != null && LimiterChain.counts(p.limiter);
  }

  private void awaitEnd(Runnable givenUp) {
    try {
      cancelTimer =
          p.timer.schedule(
              p.graceNanos,
              () -> {
                cancelUnlessShared();
                givenUp.run();
              });
      if ((progress & ENDED) != 0) {
        cancelTimer.run();
      }
    } catch (RuntimeException e) {
      // A timer that takes nothing more: without it nobody would ever give up.
      cancelUnlessShared();
      givenUp.run();
    }
  }

  private void cancelUnlessShared() {
    if (!p.interrupts || isShared()) {
      return;
    }
    if (lateness != null && future instanceof JudgedCall) {
      future.completeExceptionally(lateness);
    } else {
      future.cancel(true);
    }
  }

  /** Returns whether a result that this call does not need has no other use either. */
  boolean ownsResult() {
    return p.interrupts && !wasShared;
  }

  /** Returns whether the work is being stopped because its time is up. */
  boolean isLate() {
    return lateness != null;
  }

  /** Returns whether other callers wait for the stage as well. */
  private boolean isShared() {
    int own = future instanceof JudgedCall call ? 1 + call.ownDependents() : 1;
    return future.getNumberOfDependents() > own;
  }

  @Override
  public void onCancel(Guard.Action<?> asked) {
    Guard.Action<?> before;
    Guard.Action<?> all;
    do {
      before = action;
      all = before == null ? asked : Interrupter.both(before, asked, p.name);
    } while (!ACTION.compareAndSet(this, before, all));
    if (settled && (future == null || !future.isDone())) {
      Guard.Action<?> missed = (Guard.Action<?>) ACTION.getAndSet(this, null);
      if (missed != null) {
        Interrupter.runContained(missed, p.name);
      }
    }
  }

  @Override
  public int number() {
    return number;
  }

  @Override
  public boolean isHedge() {
    return hedge;
  }

  @Override
  public long remainingNanos() {
    return allowedNanos == Long.MAX_VALUE
        ? Long.MAX_VALUE
        : Math.max(0, allowedNanos - (p.clock.getAsLong() - startNanos));
  }

  @Override
  public Deadline deadline() {
    return Deadline.afterNanos(remainingNanos(), p.clock);
  }

  @Override
  public boolean isCancelled() {
    return settled;
  }
}
