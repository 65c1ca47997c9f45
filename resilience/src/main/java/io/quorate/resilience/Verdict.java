package io.quorate.resilience;

import io.quorate.resilience.judge.TimeoutClassifier;
import java.util.concurrent.CompletableFuture;

/**
 * The classification of one attempt. Guards, balancers, canaries and deployments all act on it. It
 * refines the {@link Outcome} of a classifier by the kind of failure.
 *
 * <p>{@link Outcome#SUCCESS} becomes {@link #ANSWERED}. {@link Outcome#FAILURE} becomes {@link
 * #TIMED_OUT} for a timeout, and otherwise {@link #FAILED}. {@link Outcome#IGNORED} becomes {@link
 * #REFUSED} for a {@link RejectedException}, {@link #CANCELLED} for a cancellation or a timeout,
 * and otherwise {@link #INVALID}.
 *
 * <p>Breakers count only answers, failures and timeouts. By default, guards retry failures and
 * timeouts, and a refusal only if it came from the replica of a balancer. Balancers, canaries and
 * deployments count refusals against the replica or version too.
 */
public enum Verdict {
  /** The target answered as it should. */
  ANSWERED(Outcome.SUCCESS),
  /** The request was at fault, so the attempt says nothing about the target. */
  INVALID(Outcome.IGNORED),
  /** The target did not accept the request. Another target may. */
  REFUSED(Outcome.IGNORED),
  /** The target did not answer in time. Load may be the cause. */
  TIMED_OUT(Outcome.FAILURE),
  /** The target failed. */
  FAILED(Outcome.FAILURE),
  /** The attempt was not sent, or its caller stopped waiting before the time was up. */
  CANCELLED(Outcome.IGNORED);

  private final Outcome outcome;

  Verdict(Outcome outcome) {
    this.outcome = outcome;
  }

  /** The outcome for breakers and limits. */
  public Outcome outcome() {
    return outcome;
  }

  /** Returns whether the attempt counts against its target in a comparison with other targets. */
  public boolean isAgainstTarget() {
    return this == REFUSED || outcome == Outcome.FAILURE;
  }

  /** The verdict on an attempt of which only the outcome is known. */
  public static Verdict of(Outcome outcome) {
    return outcome == Outcome.IGNORED ? CANCELLED : of(outcome, null);
  }

  /**
   * The verdict on a completed call. The future of a {@link Guard} carries the verdict of that
   * guard, even if a fallback has answered. Other futures are judged as a default guard would.
   *
   * @throws IllegalArgumentException if the call is not complete
   */
  public static Verdict of(CompletableFuture<?> call) {
    if (!call.isDone()) {
      throw new IllegalArgumentException("call must be complete, was " + call);
    }
    if (call instanceof CallResult<?> guarded && guarded.failure() != null) {
      Throwable failure = guarded.failure();
      Pipeline p = guarded.p;
      return of(p.outcomeForCallee(p.outcomeOf(null, failure), failure), failure);
    }
    if (!call.isCompletedExceptionally()) {
      return ANSWERED;
    }
    Throwable failure = Failures.of(call);
    return of(Outcome.Classifier.standard().of(null, failure), failure);
  }

  /** The verdict on an attempt that was sent; {@code thrown} is null if the attempt returned. */
  static Verdict of(Outcome outcome, Throwable thrown) {
    if (outcome == Outcome.SUCCESS) {
      return ANSWERED;
    }
    Throwable failure = thrown == null ? null : Failures.unwrapped(thrown);
    if (outcome == Outcome.FAILURE) {
      return TimeoutClassifier.isTimeout(failure) ? TIMED_OUT : FAILED;
    }
    if (failure instanceof RejectedException) {
      return REFUSED;
    }
    return Guard.isNobodyWaiting(failure) || TimeoutClassifier.isTimeout(failure)
        ? CANCELLED
        : INVALID;
  }
}
