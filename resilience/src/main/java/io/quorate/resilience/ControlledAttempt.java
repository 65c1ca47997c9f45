package io.quorate.resilience;

import io.quorate.resilience.judge.AttemptControl;
import java.util.concurrent.Callable;
import java.util.concurrent.CompletionStage;

/** The decisions that the work has made about its attempt, synchronous or not. Thread-safe. */
abstract class ControlledAttempt implements Attempt, AttemptControl {
  final Pipeline p;

  /** The attempt of the guard around this one; null if there is none. Set before the work runs. */
  private ControlledAttempt outer;

  private volatile boolean isLast;
  private volatile boolean isAnswered;

  ControlledAttempt(Pipeline p) {
    this.p = p;
  }

  /** Returns blocking work without a target whose attempts are part of {@code outer}. */
  static Object blockingWithin(Attempt outer, Object work) {
    if (work instanceof Guard.Work<?, ?> || !(work instanceof Guard.AttemptWork<?, ?> looking)) {
      return work;
    }
    Guard.AttemptWork<?, Exception> linked = attempt -> looking.call(link(attempt, outer));
    return linked;
  }

  /** Returns asynchronous work without a target whose attempts are part of {@code outer}. */
  @SuppressWarnings("unchecked") // The stage is passed on unchanged.
  static Object asyncWithin(Attempt outer, Object work) {
    Guard.AsyncWork<Object> linked =
        attempt -> ((Guard.AsyncWork<Object>) work).call(link(attempt, outer));
    return linked;
  }

  private static Attempt link(Attempt attempt, Attempt outer) {
    ControlledAttempt outermost = (ControlledAttempt) attempt;
    while (outermost.outer != null) {
      outermost = outermost.outer;
    }
    outermost.outer = (ControlledAttempt) outer;
    return attempt;
  }

  abstract boolean isOwnLimitOver();

  abstract boolean tryEndOwnLimit();

  @Override
  public final boolean isAbandoned() {
    return isOwnLimitOver() || (outer != null && outer.isAbandoned());
  }

  @Override
  public final boolean tryEndTimeLimit() {
    return tryEndOwnLimit() && (outer == null || outer.tryEndTimeLimit());
  }

  @Override
  public final boolean isFailure(Object result, Throwable thrown) {
    return p.outcomeForCallee(p.outcomeOf(result, thrown), thrown) == Outcome.FAILURE
        || (outer != null && outer.isFailure(result, thrown));
  }

  @Override
  public final void forbidRetry() {
    for (ControlledAttempt each = this; each != null; each = each.outer) {
      each.isLast = true;
    }
  }

  @Override
  public final void countAsAnswered() {
    forbidRetry();
    for (ControlledAttempt each = this; each != null; each = each.outer) {
      each.isAnswered = true;
    }
  }

  /** A synchronous attempt is under its time limit already. */
  @Override
  public <R> CompletionStage<R> startBlocking(Callable<CompletionStage<R>> start) throws Exception {
    return start.call();
  }

  final boolean isLast() {
    return isLast;
  }

  final boolean isAnswered() {
    return isAnswered;
  }
}
